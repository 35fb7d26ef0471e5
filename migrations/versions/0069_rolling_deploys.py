"""Record the oldest release that may use the schema, and which rules have counted a domain."""

from pathlib import Path

from alembic import op

revision = "0069"
down_revision = "0068"


def upgrade() -> None:
    script = Path(__file__).with_suffix(".sql").read_text(encoding="utf-8")
    op.get_bind().exec_driver_sql(script, execution_options={"no_parameters": True})
