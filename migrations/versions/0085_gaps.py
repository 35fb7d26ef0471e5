"""Record what each check has missed, and the time that its result describes."""

from pathlib import Path

from alembic import op

revision = "0085"
down_revision = "0084"


def upgrade() -> None:
    script = Path(__file__).with_suffix(".sql").read_text(encoding="utf-8")
    op.get_bind().exec_driver_sql(script, execution_options={"no_parameters": True})
