"""Store the secrets of the URLs from which spreadsheets load the tables for a list's clients."""

from pathlib import Path

from alembic import op

revision = "0093"
down_revision = "0092"


def upgrade() -> None:
    script = Path(__file__).with_suffix(".sql").read_text(encoding="utf-8")
    op.get_bind().exec_driver_sql(script, execution_options={"no_parameters": True})
