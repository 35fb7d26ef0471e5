"""Store by which lock the death of a worker can be noticed."""

from pathlib import Path

from alembic import op

revision = "0070"
down_revision = "0069"


def upgrade() -> None:
    script = Path(__file__).with_suffix(".sql").read_text(encoding="utf-8")
    op.get_bind().exec_driver_sql(script, execution_options={"no_parameters": True})
