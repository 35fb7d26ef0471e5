"""Send users their news by e-mail or webhook. Start reading at `delivery`.

- A *notification* ("message" in older names) is one e-mail or webhook call, such as Monday's digest
  of what a user's rivals advertise.
- A *notice* is a notification's content, stored before it is rendered as text, HTML or JSON.
- A subscription's *rhythm* is how often it is notified: at once, daily or weekly.
"""
