"""Random requests, made from the API's own documentation, cause no undocumented answer."""

from typing import TYPE_CHECKING, Any

import pytest
from hypothesis import HealthCheck, given, settings

from tests.support.routes import KEY, store_examples
from tests.support.site import Site
from tests.support.tiers import sample
from web.api import OPERATIONS

if TYPE_CHECKING:
    from schemathesis import Case

pytestmark = [pytest.mark.proof, pytest.mark.timeout(600)]

EXAMPLES = sample(8, soak=50)
CASES = [
    *((one.name, "positive") for one in OPERATIONS),
    *((one.name, "negative") for one in OPERATIONS if one.request_models),
]
"""Requests as documented, and wrong ones where something can be wrong."""
HEADERS = {"Authorization": f"Bearer {KEY}", "Accept-Encoding": "identity"}


@pytest.mark.ci_cases("get_domain-positive", "get_news-negative")
@pytest.mark.parametrize(("name", "mode"), CASES)
def test_every_answer_is_as_documented(site: Site, name: str, mode: str) -> None:
    import schemathesis  # takes a second, which all other runs can save
    from schemathesis import GenerationMode
    from schemathesis.checks import positive_data_acceptance

    store_examples(site)
    app = site.variant().app
    next(iter(app.extensions["limiter"])).enabled = False
    schema = schemathesis.openapi.from_wsgi("/api/v1/openapi.json", app)
    operation = schema.find_operation_by_id(name)

    @settings(
        max_examples=EXAMPLES,
        deadline=None,
        derandomize=True,
        suppress_health_check=list(HealthCheck),
    )
    @given(case=operation.as_strategy(generation_mode=GenerationMode(mode)))
    def check(case: Case[Any]) -> None:
        # Not every text is a domain.
        case.call_and_validate(headers=HEADERS, excluded_checks=[positive_data_acceptance])

    check()
