"""A provider's plan, and jobs that wait for a person's consent."""

from pathlib import Path

from alembic import op

revision = "0035"
down_revision = "0034"


def upgrade() -> None:
    script = Path(__file__).with_name("0035_plans_and_consent.sql").read_text(encoding="utf-8")
    op.get_bind().exec_driver_sql(script, execution_options={"no_parameters": True})
