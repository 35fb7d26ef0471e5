"""What ads say and look like, and how many were shown on which day."""

from pathlib import Path

import sqlalchemy as sa
from alembic import op

from ppcfetch.domains.domain_name import DomainName

revision = "0008"
down_revision = "0007"


def upgrade() -> None:
    script = Path(__file__).with_name("0008_what_ads_say.sql").read_text(encoding="utf-8")
    connection = op.get_bind()
    connection.exec_driver_sql(script, execution_options={"no_parameters": True})
    foreign = sa.text("SELECT domain FROM domains WHERE strpos(domain, 'xn--') > 0")
    titles = [
        {"name": name, "title": DomainName(name).title} for name in connection.scalars(foreign)
    ]
    if titles:
        connection.execute(
            sa.text("UPDATE domains SET title = :title WHERE domain = :name"), titles
        )
