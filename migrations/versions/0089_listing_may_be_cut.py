"""Record that a domain's first listing may have been cut at a round hundred."""

from pathlib import Path

from alembic import op

revision = "0089"
down_revision = "0088"


def upgrade() -> None:
    script = Path(__file__).with_suffix(".sql").read_text(encoding="utf-8")
    op.get_bind().exec_driver_sql(script, execution_options={"no_parameters": True})
