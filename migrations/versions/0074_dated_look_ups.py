"""Date the look-ups of countries and platforms, and remember hosts of previews that fail."""

from pathlib import Path

from alembic import op

revision = "0074"
down_revision = "0073"


def upgrade() -> None:
    script = Path(__file__).with_suffix(".sql").read_text(encoding="utf-8")
    op.get_bind().exec_driver_sql(script, execution_options={"no_parameters": True})
