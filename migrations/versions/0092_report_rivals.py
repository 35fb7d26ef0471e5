"""Store the rivals that a client's reports name once for all editors of the list."""

from pathlib import Path

from alembic import op

revision = "0092"
down_revision = "0091"


def upgrade() -> None:
    script = Path(__file__).with_suffix(".sql").read_text(encoding="utf-8")
    op.get_bind().exec_driver_sql(script, execution_options={"no_parameters": True})
