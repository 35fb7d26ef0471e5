"""Store who pays for the running ads, and count every domain again."""

from pathlib import Path

from alembic import op

revision = "0068"
down_revision = "0067"


def upgrade() -> None:
    script = Path(__file__).with_suffix(".sql").read_text(encoding="utf-8")
    op.get_bind().exec_driver_sql(script, execution_options={"no_parameters": True})
