"""Store whether a domain's count of running ads is a minimum."""

from pathlib import Path

from alembic import op

revision = "0088"
down_revision = "0087"


def upgrade() -> None:
    script = Path(__file__).with_suffix(".sql").read_text(encoding="utf-8")
    op.get_bind().exec_driver_sql(script, execution_options={"no_parameters": True})
