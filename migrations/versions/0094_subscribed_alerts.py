"""Store which brand alerts a subscription relies on, so that it can report their pause."""

from pathlib import Path

from alembic import op

revision = "0094"
down_revision = "0093"


def upgrade() -> None:
    script = Path(__file__).with_suffix(".sql").read_text(encoding="utf-8")
    op.get_bind().exec_driver_sql(script, execution_options={"no_parameters": True})
