"""Keep domains that have left a list, or have become clients, out of the list's reports."""

from pathlib import Path

from alembic import op

revision = "0087"
down_revision = "0086"


def upgrade() -> None:
    script = Path(__file__).with_suffix(".sql").read_text(encoding="utf-8")
    op.get_bind().exec_driver_sql(script, execution_options={"no_parameters": True})
