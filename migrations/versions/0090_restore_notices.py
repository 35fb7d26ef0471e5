"""Store which users have yet to dismiss the notice of a restore."""

from pathlib import Path

from alembic import op

revision = "0090"
down_revision = "0089"


def upgrade() -> None:
    script = Path(__file__).with_suffix(".sql").read_text(encoding="utf-8")
    op.get_bind().exec_driver_sql(script, execution_options={"no_parameters": True})
