"""The news of a notification as JSON, for the programs behind webhooks."""

from collections.abc import Mapping, Sequence
from typing import Any

from ppcfetch.brands.news import BrandNews
from ppcfetch.catalogue.payers import Payer
from ppcfetch.following.news import DomainNews
from ppcfetch.following.news_words import is_warning, said
from ppcfetch.messages.notice import MAX_NAMES
from ppcfetch.words import plain


def domain_data(news: DomainNews) -> Mapping[str, Any]:
    """Return the facts about one domain."""
    return {
        "domain": news.domain.name,
        "advertiser_id": news.domain.advertiser_id,
        "is_warning": is_warning(news),
        "checked_at": news.checked_at and news.checked_at.isoformat(),
        "new_ads": news.new,
        "active_ads": news.active,
        "new_advertisers": _advertisers(news.newcomers),
        "new_wordings": [
            {
                "text": said(one.same),
                "replaces": one.replaced and said(one.replaced),
                "ads": len(one.same.ads),
            }
            for one in news.wordings[:MAX_NAMES]
        ],
        "more_wordings": len(news.wordings[MAX_NAMES:]),
        "returned": [
            one.advertiser_id for one in news.newcomers if one.advertiser_id in news.away_since
        ],
        "others_with_new_ads": _advertisers(news.strangers),
        "lost_ads": news.lost,
        "read_ads": news.read_ads,
        "standing": _advertisers(news.standing[:MAX_NAMES]),
        "more_standing": len(news.standing[MAX_NAMES:]),
        "gone_quiet": _advertisers(news.gone),
        "unreadable_since": news.failing_since and news.failing_since.isoformat(),
    }


def finding_data(news: BrandNews) -> Mapping[str, Any]:
    """Return the facts about one finding of a brand alert."""
    advertiser = news.target.advertiser_id
    return {
        "brand": news.domain.name,
        "advertiser_id": advertiser,
        "domain": None if advertiser else news.target.name,
        "is_warning": True,
        "name": news.name,
        "review": news.review.value,
        "word": news.word,
        "ads": news.ads,
        "new_ads": news.new_ads,
        "creative_id": news.quote and news.quote.creative_id,
        "quote": news.quote and news.quote.text,
    }


def _advertisers(found: Sequence[Payer]) -> list[dict[str, Any]]:
    return [
        {
            "id": one.advertiser_id,
            "name": plain(one.name) or None,
            "account": one.verdict or "unknown",
            "active_ads": one.figures.active,
        }
        for one in found
    ]
