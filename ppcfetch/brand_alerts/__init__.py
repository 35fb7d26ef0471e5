"""Brand alerts: find who else uses a brand name, in ads or as their own name. Start at `alerts`.

- An *alert* is one user's standing search for a domain's *brand words*: "Oak" for `oak.example`.
- A *suspect* is an advertiser or a *look-alike* domain (`oak-outlet.example`) that uses such a
  word.
- A *finding* is a suspect's entry in an alert, its *review* is how the user classified it (say, as
  a partner), and its *case* is the page that shows its ads.
- A *mention* is a rival's ads that name a client of the same domain list: "Cheaper Than Oak".
"""
