"""Indexes for misspelled domains and a person's verdicts, and quiet ads in summaries."""

from pathlib import Path

from alembic import op

revision = "0042"
down_revision = "0041"


def upgrade() -> None:
    script = Path(__file__).with_name("0042_fewer_reads.sql").read_text(encoding="utf-8")
    op.get_bind().exec_driver_sql(script, execution_options={"no_parameters": True})
