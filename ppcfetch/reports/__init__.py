"""Client reports, which compare one domain of a list (the client) with its rivals over a period.

An author composes a report in a form, and shares it by a secret link. Start at `competitor_report`.

- The *report options* say what a report covers, such as "Oak against Elm, in July".
- A *chapter* is the part of a report about one domain.
- A *row* is one piece of news about a rival, such as a price cut. The author can untick its
  checkbox to leave it out. The *lead* is the row that opens the report.
- A *dependency* is the key of a fact that part of a shared report relies on, such as
  `event:12`. `ppcfetch.reports.dependencies` lists all kinds.
- A *legacy link* is a row of `reports` that has none in `report_pages`. Its report is rebuilt on
  each visit, and must not gain content that its author never saw.
"""
