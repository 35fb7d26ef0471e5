"""Date the withdrawal of a claim, and erase hidden names from drafts and from cut texts."""

from pathlib import Path

from alembic import op

revision = "0072"
down_revision = "0071"


def upgrade() -> None:
    script = Path(__file__).with_suffix(".sql").read_text(encoding="utf-8")
    op.get_bind().exec_driver_sql(script, execution_options={"no_parameters": True})
