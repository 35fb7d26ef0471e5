"""Count a domain's running ads by day, and detect big changes in their number.

- An ad is *running* from its first showing until three days after its last, because the archive
  lags: last shown on 10 May, it runs until 13 May. Users see this daily *count*.
- A day's *level* is the number of ads without those three extra days. The rules compare levels.
- A *volume change* is a launch, new format, cutback, stop or return: "Oak launched 25 video ads".
  It is stored in the column `events.act`.
- A *fall* is a cutback or a stop.

Start at `counts`. `rules` detects volume changes, and `recount` computes their displayed figures.
`comparison` compares a period with the previous one, and `comparison_sentences` describes the
result. `minimums` decides which counts are shown as "at least", and `known_until` how far a
claim that nothing happened may reach.
"""
