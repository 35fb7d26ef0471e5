"""Mark the first release that keeps to a database's only country."""

from pathlib import Path

from alembic import op

revision = "0073"
down_revision = "0072"


def upgrade() -> None:
    script = Path(__file__).with_suffix(".sql").read_text(encoding="utf-8")
    op.get_bind().exec_driver_sql(script, execution_options={"no_parameters": True})
