"""Send users their news by e-mail or webhook. Start reading at `delivery`.

- A *notification* is one e-mail or webhook call, such as Monday's digest of what a user's rivals
  advertise. Its job kind and the site's URLs use the word `message`.
- A *notice* is a notification's content, stored before it is rendered as text, HTML or JSON.
- A subscription's *frequency* (the column `rhythm`) is daily, weekly or "at once": soon after a
  check has found news. A daily or weekly notification is a *digest*.
- Each event has a serial number, its *position*. A subscription has reported the news up to the
  position `told_position` and the time `told_until`.
"""
