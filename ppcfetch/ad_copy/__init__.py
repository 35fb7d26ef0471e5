"""Detect price changes, new offers and new messages in the text of a domain's ads.

- A *phrase* is a headline part, a sentence or a further title of an ad.
- Phrases with the same meaning or terms ("Only $80", "Tents $80") share a *topic* ID.
- An *offer* is a phrase that promises a buyer something ("20% off"). An *ad message* only addresses
  the reader ("Sleep Better Outdoors").
- A *copy change* is any news about a phrase or offer: it appears, ends, or has a new amount, as in
  a cut from $80 to $60. It is stored in the column `events.move`.
- A *version* is one ad's text over a range of days, and a *sighting* is one phrase in a version.
- A *wording* is an offer's text without its amount: "Tents $60" shares it with "Tents $80".

Suppose that ad A says "Tents From $80 | Oakly" until 9 March, and ad B says "Oakly | Tents From
$60" from 10 March. The copy change is a `price_cut` on 10 March. Other outcomes are possible:

- If A keeps running, it is `also_advertised`. Once A stops, it is *restated* as a cut.
- If a third such ad says $50, the direction is *disputed*, and no direction is claimed.
- If B was read from a single picture, the cut is *unconfirmed* (†) until a second picture shows it.
  If the picture was read as $30, which looks like $80, the result is only `perhaps_changed`.

Some words have a special meaning in this package:

- `level`: the evidence level, from 1 (a proven direction) to 3 (only a new ad), as in the API.
- `launch`: the first showing of an offer or an ad message.
- `change`: on its own, a copy change from an old amount to a new one.
- `event`: a copy change with its day and its ads (`CopyEvent`), whether or not it is stored yet.
- `evidence`: the ads that show the old or the new amount.
- `suspect`: an amount that may have been misread.

The rules use no SQL. `detector` runs them, and `evidence_levels` has the central rule for prices.
`postgres` loads their input and stores copy changes as events.

After changing a rule, raise `postgres.rules_upgrade.REVISION` so that stored phrases are parsed
again, and compare replays from before and after the change (see CONTRIBUTING.md). What users are
promised is in web/help/guides/news.md.
"""
