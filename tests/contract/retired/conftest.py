from tests.contract.web.conftest import *  # noqa: F403 - the site
