"""Check pages with axe."""

from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import Page

_RUN = """async (rules) => {
  const found = await axe.run({ resultTypes: ["violations"], ...(rules && { runOnly: rules }) });
  return found.violations.flatMap(({ id, nodes }) =>
    nodes.map((node) => `${id}: ${node.html}: ${node.failureSummary}`));
}"""
OF_APPEARANCE = ["color-contrast", "link-in-text-block", "scrollable-region-focusable"]
"""The rules whose result can change while the same elements are shown."""


def load_axe(page: Page) -> None:
    """Put axe into every page that this window opens from now on. Use it if most are checked."""
    page.add_init_script(Axe().axe_script)


def violations(page: Page, rules: list[str] | None = None) -> list[str]:
    """Return what breaks these rules, or any. Sending axe's whole report would take longer."""
    if not page.evaluate("'axe' in window"):
        page.evaluate(Axe().axe_script)
    return page.evaluate(_RUN, rules)
