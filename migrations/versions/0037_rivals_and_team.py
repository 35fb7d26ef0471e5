"""Clients and rivals, colleagues, and lists that are open to the team."""

from pathlib import Path

from alembic import op

revision = "0037"
down_revision = "0036"


def upgrade() -> None:
    script = Path(__file__).with_name("0037_rivals_and_team.sql").read_text(encoding="utf-8")
    op.get_bind().exec_driver_sql(script, execution_options={"no_parameters": True})
