"""Compare what people get through each door with the model."""

import csv
import re
from io import StringIO
from itertools import chain

from lxml import html

from tests.contract.over_time.year import doors
from tests.contract.over_time.year.alert import SUSPECT
from tests.contract.over_time.year.doors import expect
from tests.contract.over_time.year.installation import BEGINNING, DAY
from tests.contract.over_time.year.model import (
    ADVERTISERS,
    BRAND,
    DOMAINS,
    RECENT,
    wording_of,
)

KEPT_DAYS = 60
"""How long checks and jobs are kept."""
WORDS = {
    "own": "Own account",
    "partner": "Partner",
    "other": "Somebody else",
    "unknown": "Not reviewed",
}
_NEW_WORDING = "has a new message:|added a variant:|was first seen using|changed “.*” to"
_ARRIVAL = (
    r"New advertiser|Advertiser is back|Somebody else(?!.* (?:has (?:\d|shown)|was last seen with))"
    r"|(?=.*(?:began to run \d+ ads? for|again, after))"
)
_WARNING = re.compile(
    r".*?(?:Takedown|had ads removed):|Somebody else(?!.* was last seen with).*?"
    rf"(?P<other>{'|'.join(ADVERTISERS.values())})(?:,| has \d)"
)
_FINDING = re.compile(
    rf"({'|'.join((*ADVERTISERS.values(), *DOMAINS))})(?:,? .*?, and)? (?:uses|has) “"
)


def _table(response):
    return {row["domain"]: row for row in csv.DictReader(StringIO(response.text.lstrip("\ufeff")))}


def _numbers(row, *names):
    return tuple(None if row.get(name) in {None, ""} else int(row[name]) for name in names)


def _names(advertisers):
    return {one["name"] for one in advertisers}


def judge_domain(model, who, person, name):
    """Its page and the API."""
    domain = model.domains[name]
    if not (domain.checks and domain.ads):
        return
    active, new, ads = domain.figures()
    page = html.fromstring(person.get(f"/domains/{name}?shown=all&all=payers").text)
    options = {one.get("value"): one.text for one in page.xpath("//*[@id='shown']/option")}
    shown = [int(re.search(r"\((\d+)\)", options[one])[1]) for one in ("active", "new")]
    paying = len(page.xpath("//*[@data-keep='payers']//a[contains(@href, 'shown=active')]"))
    expect("the page has the figures", [*shown, paying], [active, new, len(domain.paying())])
    answer = person.get(f"/api/v1/domains/{name}").json
    expect("the API has the figures", _numbers(answer, "active", "new", "ads"), (active, new, ads))
    warned = {one["advertiser"] for one in answer["advertisers"] if one["account"] == "other"}
    expect(
        "nobody silences a warning", warned & domain.paying(), model.paying_as("other", who, name)
    )


def judge_list(model, who, person, list_id, *, running):
    """Its table, its file and the API. Rows of running checks may still show the check before."""
    kept = model.lists[list_id]
    paths = (f"/lists/{list_id}", f"/lists/{list_id}/domains.csv", f"/api/v1/lists/{list_id}")
    page, file, answer = responses = list(map(person.get, paths))
    status = 200 if kept.is_visible_to(who) else 404
    expect("a list is seen if own or shared", {one.status_code for one in responses}, {status})
    if page.status_code != 200:
        return
    expect("a list has its owner", answer.json["is_own"], kept.owner == who)
    table = {
        row[0].text_content().split()[0]: row
        for row in html.fromstring(page.text).xpath(
            "//table[contains(@class, 'sorted')]/tbody/tr[th]"
        )
    }
    lines, rows = _table(file), {row["domain"]: row for row in answer.json["rows"]}
    expect("a list has its domains", [set(table), set(lines), set(rows)], [set(kept.domains)] * 3)
    expect("table and file have one order", list(table), list(lines))
    for name in set(kept.domains) - set(running):
        figures, unreviewed = model.domains[name].figures(), model.paying_as("unknown", who, name)
        role = "rival" if name in kept.rivals else "client"
        for row in (lines[name], rows[name]):
            expect("a list has the roles", row["role"], role)
            expect("a list has the figures", _numbers(row, "active", "ads"), figures[::2])
            expect("a list counts new ads", _numbers(row, "new"), figures[1:2])
            expect("a list counts the unreviewed", int(row.get("unreviewed") or 0), len(unreviewed))
        named = set(filter(None, lines[name].get("unreviewed_advertisers", "").split("; ")))
        expect("the file names the unreviewed", named, unreviewed)
        asked = table[name].xpath("td/a[contains(@href, '/review?')]/bdi/text()")
        is_asked = bool(named.intersection(asked))
        expect("the table asks about clients only", is_asked, bool(named) and role == "client")
        is_warning = bool(model.paying_as("other", who, name))
        expect("nobody silences a warning", bool(lines[name]["active_of_other"]), is_warning)


def judge_watchlist(model, who, person):
    """The feed, the API and History, for the last week."""
    first = model.today - RECENT + 1
    since, moment = f"{BEGINNING + first * DAY:%F}", model.moment_before(first)
    watched = model.follows(who)
    lines = _table(person.get(f"/watch.csv?since={since}"))
    expect("the file has every domain", set(lines), set(watched))
    entries = doors.read_feed(person)
    events, _ = doors.read_api(person, f"/api/v1/news?since={since}")
    known = [one for one in events if one["known_at"] >= since]
    for name in watched:
        wanted = _wanted(model, who, name, moment)
        own = [line for key, said in entries.items() if f"/{name}/fetches/" in key for line in said]
        expect("the feed tells each piece of news once", _told(own), wanted)
        told = _told([one["sentence"] for one in known if one["domain"] == name])
        for found, due in zip(told, wanted, strict=True):
            expect("the API misses no news", set(due) - set(found), set())
    for name in watched.keys() & {BRAND}:
        _judge_period(
            model.domains[name], first, lines[name], doors.read_history(person, name, since)
        )


def _judge_period(domain, first, line, history):
    """Since a day, the file and History count the ads that began since, as the page does."""
    if domain.checks:
        new = sum(ad.first >= first for ad in domain.checks[-1].ads.values())
        expect("the file counts the new ads of a period", int(line["new"] or 0), new)
        expect("History has something to say of them", bool(history) or not new, wanted=True)
    _judge_order("History", history)


def judge_unread(model, who, person):
    """The inbox has what became known since it was marked as read, and nothing else."""
    rows = doors.read_inbox(person)
    _judge_order("the inbox", rows[:1] + sorted(rows[1:], key=_is_warning, reverse=True))
    rows = [row for row in rows if not _FINDING.match(row)]
    news = [_wanted(model, who, name, model.seen[who]) for name in model.follows(who)]
    wanted = tuple(sorted(one for own in news for one in own[kind]) for kind in range(5))
    expect("the inbox has each piece of news once", _told(rows), wanted)


def judge_warnings(model, who, person, product):
    """The inbox, the feed, the file, the API and a notification name the same warnings."""
    after, moment = product.position(days_ago=RECENT), model.moment_before(model.today - RECENT + 1)
    events, _ = doors.read_api(person, f"/api/v1/news?after={after}")
    told = {
        "the inbox": [
            (name, row)
            for row in doors.read_inbox(person, f"/?after={after}")
            for name in DOMAINS
            if name in row
        ],
        "the feed": [
            (name, line)
            for key, lines in doors.read_feed(person).items()
            for line in lines
            for name in DOMAINS
            if f"/{name}/fetches/" in key
        ],
        "the file": [
            (name, sentence)
            for name, row in _table(person.get(f"/watch.csv?after={after}")).items()
            for sentence in (row["what_is_new"], *row["also_new"].split(" | "))
        ],
        "the API": [(one["domain"], one["sentence"]) for one in events if one["is_warning"]],
    }
    wanted = _warnings(model, who, moment)
    for door, sentences in told.items():
        found = ((name, _WARNING.match(one)) for name, one in sentences if name in DOMAINS)
        named = {(name, one["other"] or "Takedown") for name, one in found if one}
        expect(f"{door} names every warning", named, wanted)
    named = set()
    for one in product.test_notification(person).data:
        payers = (*one["new_advertisers"], *one["others_with_new_ads"])
        names = [payer["name"] for payer in payers if payer["account"] == "other"]
        names += ["Takedown"] * bool(one["lost_ads"])
        named |= {(one["domain"], name) for name in names if one["domain"] in DOMAINS}
    expect("a notification names every warning", named, wanted)


def judge_findings(model, who, person, product):
    """The same doors name all suspects of a brand alert that is less than a week old."""
    events, _ = doors.read_api(person, "/api/v1/news?after=0")
    row = _table(person.get("/watch.csv?after=0"))[BRAND]
    told = {
        "the inbox": doors.read_inbox(person, "/?after=0"),
        "the feed": chain(*doors.read_feed(person).values()),
        "the file": (row["what_is_new"], *row["also_new"].split(" | ")),
        "the API": [one["sentence"] for one in events if one["is_warning"]],
    }
    wanted = {name for name in model.alerts[who].shown() if model.review(who, name) in SUSPECT}
    for door, sentences in told.items():
        named = {found[1] for found in map(_FINDING.search, sentences) if found}
        expect(f"{door} names every finding", named, wanted)
    named = {
        one["name"] for one in product.test_notification(person).findings if "rival" not in one
    }
    expect("a notification names every finding", named, wanted)


def _warnings(model, who, moment):
    """Return each domain with each advertiser that is somebody else and has news, or a takedown."""
    found = set()
    for name in model.follows(who).keys() & set(DOMAINS):
        for before, check in model.domains[name].since(moment):
            new = check.new_since(before, model.warning_ads(who, name))
            payers = check.came | {ad.advertiser for ad in new}
            found |= {(name, one) for one in payers if model.account(who, name, one) == "other"}
            found |= {(name, "Takedown")} if check.lost else set()
    return found


def _is_warning(sentence):
    return bool(
        re.search(
            "Somebody else(?!.* was last seen)|Takedown:|ads removed:|Brand used| (?:uses|has) “",
            sentence,
        )
    )


def _judge_order(door, sentences):
    warnings = list(map(_is_warning, sentences))
    expect(f"{door} has a warning first", warnings, sorted(warnings, reverse=True))


def _wanted(model, who, name, moment):
    domain = model.domains[name]
    _, came, gone, _ = domain.news(moment)
    checks = [check for _, check in domain.since(moment)]
    returns = [check.returned for check in checks if check.returned is not None]
    for advertiser in chain(*returns):
        if model.account(who, name, advertiser) != "other":
            came.remove(advertiser)
    losses = sorted(check.lost for check in checks if check.lost)
    return came, gone, ["are back"] * len(returns), sorted(domain.new_wordings(moment)), losses


def _told(sentences):
    """Return who became active, who went quiet, returns, numbers of wordings, and lost ads."""
    names = "|".join(ADVERTISERS.values())
    patterns = (
        rf"^(?:{_ARRIVAL}).*?\b({names})",
        rf"^(?:Gone quiet|(?=.* was last seen with an ad)).*?\b({names})",
        r"are back",
        rf" (?:{_NEW_WORDING}) “.*? offer number (\d+)",
        r"(?:Takedown|had ads removed):\D*(\d+) ad",
    )
    text = "\n".join(sentences)
    came, gone, back, *numbers = (re.findall(one, text, re.MULTILINE) for one in patterns)
    return sorted(came), sorted(gone), back, *(sorted(map(int, found)) for found in numbers)


def judge_alert(model, who, person):
    shown = model.alerts[who].shown()
    for review in {"unknown", *(model.review(who, name) for name in shown)}:
        wanted = {name: len(shown[name].ads) for name in shown if model.review(who, name) == review}
        answer = person.get(f"/api/v1/brands/{BRAND}/findings?review={review}").json["findings"]
        expect("an alert finds each ad once", {one["name"]: one["ads"] for one in answer}, wanted)
        page = html.fromstring(person.get(f"/brands/{BRAND}?review={review}").text)
        named = page.xpath("//bdi[@class='suspect']/text()")
        expect("the page has each finding once", sorted(named), sorted(wanted))


def judge_report(model, path, visitor):
    """What a client reads: the chosen domains, with the verdicts that count for the author."""
    link, response = model.links.get(path), visitor.get(path)
    is_open = link is not None and link.who not in model.disabled
    expect("a link lasts as promised", response.status_code, 200 if is_open else 404)
    cells = {one.strip() for one in html.fromstring(response.text).xpath("//th//text()")}
    named = {name for name in DOMAINS if name in response.text or _brand_of(name) in cells}
    expect("a report names the chosen domains", named, model.named_by(link) if is_open else set())
    for row in html.fromstring(response.text).xpath("//*[@id='payers']//tbody/tr"):
        account = model.account(link.who, link.client, row.findtext(".//bdi"))
        expect("a report has its author's verdicts", row[1].text_content().strip(), WORDS[account])


def _brand_of(name):
    return name.partition(".")[0].title()


def statements(model, people, visitor):
    """Return what people read about who pays: reports, headlines, figures and lists."""

    def read(browser, path, parts):
        return [one.text_content() for one in html.fromstring(browser.get(path).text).xpath(parts)]

    report = "//article/*[not(@id='basis')]"
    headline = "//*[@id='running' or @class='warn' or @data-keep='payers'] | //*[@id='latest']//p"
    ada = visitor if "ada" in model.disabled else people["ada"]
    return [
        *(read(visitor, path, report) for path in model.links),
        *(read(browser, f"/domains/{BRAND}?all=payers", headline) for browser in (ada, visitor)),
        *(ada.get(f"/lists/{key}/domains.csv").text for key in _seen_by(model, "ada")[:1]),
    ]


def _seen_by(model, who):
    lists = () if who in model.disabled else model.lists.items()
    return [key for key, one in lists if one.is_visible_to(who)]


def judge_command(model, product):
    for row in product.show(DOMAINS):
        if (domain := model.domains[row["domain"]]).day is not None:
            expect("show has the figures", _numbers(row, "active", "new", "ads"), domain.figures())


def _tells_of_ended_wording(model, followed, text):
    """The model does not say when one has to be told, only that its ad must have gone quiet."""
    told = set(map(int, re.findall(r"stopped using “.*? offer number (\d+)", text)))
    checks = (check for name in followed for check in model.domains[name].checks)
    quiet = (ad for check in checks for ad in check.ads.values() if ad.last <= check.day - RECENT)
    return bool(told) and told <= set(map(wording_of, quiet))


def _tells_of_late_watches(model, subscription, text):
    """The model does not say when they have to be told, only that none was checked lately."""
    told = set(re.findall(r"\w+\.example", " ".join(re.findall(r"Not checked .*?\. ", text))))
    checks = ((name, model.domains[name].checks) for name in model.followed_by(subscription))
    late = {name for name, own in checks if not own or model.today - own[-1].day >= 2}
    return bool(told) and told <= late


def _judge_mentions(model, subscription, mentions):
    """The model does not say when one has to be told, only to whom, and that once is enough."""
    edited = [one for one in model.lists.values() if one.is_edited_by(subscription.who)]
    for mention in mentions:
        key = client, rival, _ad = mention["brand"], mention["rival"], mention["creative_id"]
        assert any(
            rival in one.rivals and client in one.domains.keys() - one.rivals for one in edited
        )
        assert key not in subscription.mentions, "each mention is told once"
        subscription.mentions.add(key)


def _without_mentioned(model, subscription, findings, heard):
    """A rival's ad is told as a mention instead, if the list found it before the alert did."""
    mentioned = {int(ad.removeprefix("CR")) for _client, _rival, ad in subscription.mentions}
    return {
        name: ads
        for name, ads in findings.items()
        if name in heard or mentioned.isdisjoint(model.alerts[subscription.who].findings[name].ads)
    }


def _wordings_in(data, due):
    """Return the wordings that a webhook lists, and the other due ones if it counts just those."""
    listed = {int(said["text"].split()[-1]) for said in data["new_wordings"]}
    return listed | due if len(due - listed) == data["more_wordings"] else listed


def judge_message(model, subscription, received):
    """What a subscription got when its time came: all that it had not been told, and no more."""
    followed, wanted = model.followed_by(subscription), {}
    for name, since in followed.items():
        domain, told = model.domains[name], subscription.told
        first_check = domain.checks[0].moment if domain.checks else 0
        standing = set()
        if subscription.is_first or max(since, first_check) > told:
            standing = model.paying_as("other", subscription.who, name)
            if not model.is_rival_for(subscription.who, name):
                standing |= model.paying_as("unknown", subscription.who, name)
        new, came, gone, lost = domain.news(told, model.warning_ads(subscription.who, name))
        news = (new, set(came), set(gone), lost, standing, domain.new_wordings(told))
        if any(news) or (domain.failing or 0) > told:
            wanted[name] = news
    findings = model.findings_for(subscription)
    every = [one for message in received for one in message.get("findings", ())]
    heard = [(one["name"], one["ads"]) for one in every if "rival" not in one]
    _judge_mentions(model, subscription, [one for one in every if "rival" in one])
    findings = _without_mentioned(model, subscription, findings, dict(heard))
    expect("each finding is told once", sorted(heard), sorted(findings.items()))
    has_alert = subscription.list_id is None and subscription.who in model.alerts
    is_sent = wanted or every or (subscription.even_if_nothing and (followed or has_alert))
    texts = [message["text"] for message in received]
    is_sent = is_sent or _tells_of_ended_wording(model, followed, str(received))
    is_sent = is_sent or _tells_of_late_watches(model, subscription, "\n".join(texts))
    expect(f"a message is sent when there is news, {texts}", len(texts), int(bool(is_sent)))
    for message in received:
        found = {
            one["domain"]: (
                one["new_ads"],
                _names(one["new_advertisers"]),
                _names(one["gone_quiet"]),
                one["lost_ads"],
                _names(one["standing"]),
                _wordings_in(one, model.domains[one["domain"]].new_wordings(subscription.told)),
            )
            for one in message["domains"]
        }
        # The model knows no ended wordings, which may be all that is said of a domain.
        ended = {one["domain"] for one in message["domains"] if one["ended_wordings"]}
        found = {
            name: news
            for name, news in found.items()
            if any(news) or name in wanted or name not in ended
        }
        expect("each piece of news is told once", found, wanted)
        for one in message["domains"]:
            for payer in one["new_advertisers"]:
                account = model.account(subscription.who, one["domain"], payer["name"])
                expect("nobody silences a warning", payer["account"], account)
                assert one["is_warning"] or account != "other", "somebody else is a warning"
            assert one["is_warning"] or not one["lost_ads"], "a takedown is a warning"
        if any(model.domains[name].failing for name in followed):
            claims_all = "We checked the " in message["text"]
            expect("what cannot be read is not called checked", claims_all, wanted=False)
