"""What is said of an account does not contradict itself."""

from datetime import UTC, datetime, timedelta

from ppcfetch.verdicts.rule import AccountRecord
from ppcfetch.verdicts.words import verdict_reasons


def test_a_newcomer_of_nine_months_is_not_called_new():
    began = datetime(2026, 1, 1, tzinfo=UTC)
    record = AccountRecord(
        share=0.1,
        first_shown=began,
        last_shown=began + timedelta(days=275),
        established_since=began - timedelta(days=400),
    )

    assert list(verdict_reasons(record)) == [
        "began after an established advertiser",
        "ran 10% of the ads, for about 9 months",
    ]
