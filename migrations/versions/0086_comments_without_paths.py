"""Take the paths of source files out of the comments on tables and columns."""

from pathlib import Path

from alembic import op

revision = "0086"
down_revision = "0085"


def upgrade() -> None:
    script = Path(__file__).with_suffix(".sql").read_text(encoding="utf-8")
    op.get_bind().exec_driver_sql(script, execution_options={"no_parameters": True})
