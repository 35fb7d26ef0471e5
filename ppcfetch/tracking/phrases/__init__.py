"""Detect price changes, new offers and new messages in the text of a domain's ads.

- A *phrase* is a headline part, a sentence or a further title of an ad.
- Phrases with the same meaning or terms ("Only $80", "Tents $80") share a *topic* ID.
- An *offer* is a phrase that promises a buyer something ("20% off"). An *ad message* only addresses
  the reader ("Sleep Better Outdoors").
- A *move* is a change to a phrase or offer, such as a cut from $80 to $60.

The rules use no SQL; start at `levels`. `postgres` loads their input and stores moves as events.
"""
