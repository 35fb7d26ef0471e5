"""When advertisers became active, ads that are lost, and checks that watches pay for."""

from pathlib import Path

from alembic import op

revision = "0033"
down_revision = "0032"


def upgrade() -> None:
    script = Path(__file__).with_name("0033_becoming_active.sql").read_text(encoding="utf-8")
    op.get_bind().exec_driver_sql(script, execution_options={"no_parameters": True})
