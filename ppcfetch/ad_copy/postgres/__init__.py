"""Store the phrases of ads, detect copy changes such as price cuts, and store those as events.

Suppose that ad A says "Tents From $80 | Oakly" until 9 March, and ad B says "Oakly | Tents From
$60" from 10 March. The cut is found in three steps:

1. Storing B's text in `ad_content` fires a trigger, which puts the ad into `wording_queue`.
2. A worker's background thread calls `wording_queue.process_wording_queue`, and
   `phrase_store.record_words` stores a *version* of B: the ad's text over a range of days.
   `Phrasebook` recognises the phrases, and `text.prices.terms.read_terms` finds the price.
3. Once the older ads are read, `write_copy_changes` runs `OfferChangeDetector`, which finds A among
   the ads that `stored_history` has loaded for B. `evidence_levels.strongest_claim` decides what
   the two ads prove. The result is stored as an event, which gets its position in the news at
   commit.

The cut is then ranked and sent like other news. `news.sentences.copy_changes` writes its sentence.

The tables now hold:

- `phrases`: "Oakly", "Tents From $80" and "Tents From $60", and whole headlines for news to quote.
- `phrase_keys`: simplified forms that find a phrase when it is misread, truncated or reworded.
- `ad_versions`: one row for A and one for B. Editing an ad would add another row.
- `sightings`: the topics (IDs of equivalent phrases) that each version shows. It also has keys that
  A and B share, such as one for "Tents From #", so the rules find A without reading every ad.
- `events`: a `price_cut` on 10 March. The same cut for boots would join the cut's *family* and
  share its news row. A return to $80 would continue the cut's *story*.
- `offer_ads`: the days on which each ad showed its offer.
- `offer_runs`: those days joined across all ads, for lists and reports: $80 to 9 March, $60 since.
- `phrase_rules`: the revision of the rules that has processed the domain.
"""
