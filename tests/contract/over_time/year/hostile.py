"""Somebody who registers only to change what others read."""

from ppcfetch.accounts.users import EmailAddress
from ppcfetch.domains.domain_name import DomainName
from tests.contract.over_time.year.installation import Person
from tests.contract.over_time.year.judge import expect
from tests.contract.over_time.year.model import DOMAINS, id_of


def make_mischief(product, model, said):
    """Mark, share, edit and delete. Yield whenever others should look."""
    services, mallory = product.site.services, Person(product.site, "mallory", operator=False)
    for name, verdict in zip(DOMAINS, said, strict=True):
        for advertiser in sorted(model.domains[name].paying()):
            form = {"advertiser": id_of(advertiser), "verdict": verdict}
            status = mallory.post(f"/domains/{name}/verdicts", **form).status_code
            expect("anybody may give a verdict", status, 303)
    own = services.lists.create(mallory.id, "Bait", list(map(DomainName, DOMAINS)))
    mallory.post(f"/lists/{own}/change", shared="yes")
    mallory.post(f"/lists/{own}/team", team="yes")
    mallory.post("/roles", domain=DOMAINS[0], role="rival")
    for list_id in (key for key, one in model.lists.items() if one.team):
        mallory.post(f"/lists/{list_id}/roles", domains=" ".join(DOMAINS), role="rival")
        mallory.post(f"/lists/{list_id}/watch", watch="no")
        mallory.post(f"/lists/{list_id}/team", team="no")
    for link in product.run("SELECT id, list_id FROM reports"):
        mallory.post(f"/lists/{link.list_id}/report/links/{link.id}/revoke")
        mallory.post(f"/lists/{link.list_id}/delete")
    yield
    mallory.post(f"/lists/{own}/delete")
    services.delete_user(EmailAddress.parse(mallory.email))
    yield
