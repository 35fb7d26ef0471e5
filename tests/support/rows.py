"""Insert rows directly, for tables of examples that need no check to have run."""

from sqlalchemy import column, table


def insert(rig, name, /, **values):
    """Insert one row into the table `name`."""
    with rig.engine.begin() as connection:
        connection.execute(table(name, *map(column, values)).insert().values(values))


def insert_ad(rig, domain, advertiser_id, creative_id, **values):
    """Insert a text ad, unless `values` gives another format."""
    key = {"domain": domain, "advertiser_id": advertiser_id, "creative_id": creative_id}
    defaults = {"format": 1, "preview_kind": 0, "first_fetch_id": 1, "last_fetch_id": 1}
    insert(rig, "ads", **key | defaults | values)


def insert_verdict(rig, domain, advertiser_id, verdict):
    """Insert an operator's verdict, which applies to every viewer."""
    key = {"domain": domain, "advertiser_id": advertiser_id}
    insert(rig, "verdicts", **key, verdict=verdict, set_by=0, by_operator=True)
