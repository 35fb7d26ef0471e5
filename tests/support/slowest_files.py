"""Print the test files that took longest, from the JUnit reports in a folder."""

import sys
from collections import Counter
from pathlib import Path

from lxml import etree

SHOWN = 15


def describe_report(report):
    """Yield the lines about one run. The seconds are summed over its parallel processes."""
    seconds = Counter()
    for case in etree.parse(report).iter("testcase"):
        seconds[case.get("classname")] += float(case.get("time"))
    yield f"{seconds.total():5.0f} s  in the tests of make {report.stem}, of which"
    for module, own in seconds.most_common(SHOWN):
        yield f"{own:11.0f} s  {module}"
    if others := len(seconds) - min(len(seconds), SHOWN):
        rest = seconds.total() - sum(own for _module, own in seconds.most_common(SHOWN))
        yield f"{rest:11.0f} s  {others} other files"


if __name__ == "__main__":
    for path in sorted(Path(sys.argv[1]).glob("*.xml")):
        sys.stdout.writelines(f"{line}\n" for line in describe_report(path))
