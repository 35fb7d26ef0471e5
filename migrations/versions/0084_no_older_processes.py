"""Refuse processes older than 0.17.0, and drop what only they needed."""

from pathlib import Path

from alembic import op

revision = "0084"
down_revision = "0083"


def upgrade() -> None:
    script = Path(__file__).with_suffix(".sql").read_text(encoding="utf-8")
    op.get_bind().exec_driver_sql(script, execution_options={"no_parameters": True})
