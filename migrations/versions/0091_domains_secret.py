"""Store the secret of the URL from which a spreadsheet loads a list's table of domains."""

from pathlib import Path

from alembic import op

revision = "0091"
down_revision = "0090"


def upgrade() -> None:
    script = Path(__file__).with_suffix(".sql").read_text(encoding="utf-8")
    op.get_bind().exec_driver_sql(script, execution_options={"no_parameters": True})
