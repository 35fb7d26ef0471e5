"""Clients and rivals, offers, colleagues, and lists that are open to the team."""

from pathlib import Path

from alembic import op
from sqlalchemy import text

from ppcfetch.text.prices.terms import read_terms

revision = "0037"
down_revision = "0036"

_HEADLINES = text("""
SELECT id, headline FROM events JOIN ad_content USING (domain, advertiser_id)
WHERE kind IN ('wording_new', 'wording_changed') AND creative_id = creative_ids[1]
""")
_MARK = text("UPDATE events SET is_offer = true WHERE id = ANY(CAST(:ids AS bigint[]))")


def upgrade() -> None:
    script = Path(__file__).with_name("0037_rivals_and_team.sql").read_text(encoding="utf-8")
    connection = op.get_bind()
    connection.exec_driver_sql(script, execution_options={"no_parameters": True})
    events = connection.execute(_HEADLINES)
    offers = [event.id for event in events if event.headline and read_terms(event.headline)]
    connection.execute(_MARK, {"ids": offers})
