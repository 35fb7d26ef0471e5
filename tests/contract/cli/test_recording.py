"""`archive record` and `archive read` against the emulator as each source, and playback."""

import json
from base64 import b64encode
from dataclasses import dataclass
from importlib.metadata import version
from pathlib import Path

import pytest

from fixtures.emulator.behaviour import Behaviour
from fixtures.emulator.server import EmulatorServer
from ppcfetch.archive.advice import Advice
from ppcfetch.errors import PpcFetchError
from tests.contract.cli.commands_rig import Commands
from tests.support.archives.emulated import advertiser_of, running_emulator, truth
from tests.support.archives.sources import (
    KEY,
    PROVIDERS,
    REAL_SOURCES,
    billed,
    environment_for,
    set_plan,
)
from tests.support.servers import proxies

DOMAIN, SMALL = "ads-150.example", "ads-3.example"
FAILURES = [
    ("google", "captcha_redirect", 302, Advice.BLOCKED),
    ("serpapi", "renamed_ads", 200, Advice.UNREADABLE),
    ("searchapi", "quoted_request", 400, Advice.UNREADABLE),
    ("serpapi", "quoted_request", 400, Advice.UNREADABLE),
    ("searchapi", "renamed_ads", 200, Advice.UNREADABLE),
    ("google", "wrong_shape", 200, Advice.UNREADABLE),
    ("google", "html_429", 429, Advice.BLOCKED),
    ("google", "empty_object", 200, Advice.BLOCKED),
    ("google", "unknown_encoding", 200, Advice.UNREADABLE),
    ("google", "huge_json", 200, Advice.UNREADABLE),
    ("google", "cut_gzip", 200, Advice.UNAVAILABLE),
    ("google", "truncated_json", 200, Advice.UNAVAILABLE),
    ("google", "reset", None, Advice.UNREACHED),
    *((source, "captcha_redirect", 302, Advice.UNAVAILABLE) for source in PROVIDERS),
    *((source, "closed_account", 403, Advice.KEY) for source in PROVIDERS),
    *((source, "hourly_limit", 429, Advice.HOURLY) for source in PROVIDERS),
]


@dataclass
class Recorder:
    commands: Commands
    emulator: EmulatorServer
    file: Path

    def use(self, source, **behaviour):
        self.commands.settings = environment_for(source, self.emulator.url)
        self.commands.settings["PPCFETCH_ARCHIVE_REQUESTS_PER_SECOND"] = "10000"
        kind = "searches" if source == "google" else "providers"
        self.emulator.calls.behave(kind, Behaviour(**behaviour))

    def record(self, domain, *options):
        """Return what the command says, and the recording."""
        result = self.commands.run("archive", "record", domain, str(self.file), *options)
        assert result.exit_code == 0, result.exception
        return result.stderr, json.loads(self.file.read_text())

    def read(self, content=None):
        return self.commands.run("archive", "read", "-", content=content or self.file.read_bytes())

    def serve(self, recording):
        self.emulator.calls.behave_well()
        self.emulator.calls.serve_recording(json.dumps(recording).encode())


@pytest.fixture(scope="module")
def emulator():
    with running_emulator() as server:
        yield server


@pytest.fixture
def recorder(commands, emulator, tmp_path):
    emulator.calls.behave_well()
    emulator.calls.clear()
    emulator.providers.clear_cache()
    set_plan(emulator, key=KEY)
    made = Recorder(commands, emulator, tmp_path / "recording.json")
    made.use("google")
    return made


@pytest.mark.proof
@pytest.mark.parametrize("case", FAILURES, ids=lambda case: "-".join(case[:2]))
def test_a_failure_is_recorded_read_and_replayed(recorder, case):
    source, fault, status, advice = case
    recorder.use(source, fault=fault, after_calls=1)

    said, recording = recorder.record(DOMAIN)
    written, read = recorder.file.read_text(), recorder.read()
    recorder.serve(recording)
    _, replayed = recorder.record(DOMAIN)

    assert (recording["source"], recording["release"]) == (source, version("ppcfetch"))
    first, second = (exchange["response"] for exchange in recording["exchanges"][:2])
    assert first["headers"]["content-type"].startswith("application/json")
    assert (second and second["status"]) == status
    ads = truth(recorder.emulator, DOMAIN)
    names = {ad[field] for ad in ads for field in ("name", "advertiser", "creative")} - {None}
    assert [text for text in (KEY, "127.0.0.1", "q=EgT", *names) if text in written] == []
    assert (read.exit_code, len(read.stdout.splitlines())) == (1, 100)
    assert advice.sentence in said
    assert advice.sentence in read.stderr
    assert replayed["failure"].partition(":")[0] == recording["failure"].partition(":")[0]
    assert len(replayed["exchanges"]) == len(recording["exchanges"])


@pytest.mark.quick_cases("serpapi")
@pytest.mark.parametrize("source", REAL_SOURCES)
def test_a_recording_and_a_bare_response_give_the_same_ads(recorder, source):
    recorder.use(source)

    said, recording = recorder.record(SMALL)
    [exchange] = recording["exchanges"]
    whole, bare = recorder.read(), recorder.read(exchange["response"]["body"].encode())

    assert said.startswith("This sends at most 20 requests to ")
    assert ("may cost 20 searches" in said) == (source != "google")
    assert (whole.exit_code, len(whole.stdout.splitlines())) == (0, 3)
    assert (
        bare.stdout == whole.stdout == recorder.read(json.dumps(recording).encode("utf-16")).stdout
    )


@pytest.mark.soak
def test_only_an_option_allows_a_twenty_first_request(recorder):
    recorder.use("searchapi")

    said, cut = recorder.record("ads-2050.example")
    searches = billed(recorder.emulator)
    _, whole = recorder.record("ads-2050.example", "--max-requests", "22")
    recorder.serve(cut)
    _, beyond = recorder.record("ads-2050.example", "--max-requests", "21")

    assert (len(cut["exchanges"]), searches, cut["failure"]) == (20, 20, None)
    assert "stops before the check's end" in said
    assert (len(whole["exchanges"]), whole["is_cut_short"]) == (22, False)
    assert "the recording has no response" in beyond["exchanges"][-1]["response"]["body"]


@pytest.mark.proof
@pytest.mark.parametrize("source", REAL_SOURCES)
def test_an_advertiser_is_replayed_under_its_new_id(recorder, source):
    recorder.use(source)
    advertiser = advertiser_of("solo-3.example")

    _, recording = recorder.record(advertiser)
    recorder.serve(recording)
    recorder.record(recording["domain"])

    assert advertiser not in json.dumps(recording)
    assert len(recorder.read().stdout.splitlines()) == 3


@pytest.mark.quick_cases("False")
@pytest.mark.parametrize("is_json", [False, True])
def test_nothing_tells_who_has_recorded(recorder, is_json):
    recorder.use("serpapi")
    _, recording = recorder.record(SMALL)
    login = b64encode(f"{proxies.USER}:{proxies.PASSWORD}".encode()).decode()
    told = [KEY, proxies.USER, proxies.PASSWORD, login, "cookie-value", "ann@agency.example"]
    told += ["203.0.113.7", "2001:db8::7", "2001:db8:1:2:3:4:5:6", "2001%3Adb8%3A%3A7"]
    words = "\n".join(["Unusual traffic at 12:30:45", *told])
    page = f"<p>{words} /sorry?q=coded<input value='coded'><script>coded</script><!--coded-->"
    error = json.dumps({"error": words, "account_id": "coded", "search_metadata": {"id": "coded"}})
    recording["exchanges"][0]["response"] = {
        "status": 520,
        "headers": {"set-cookie": "id=cookie-value", "x-user": "coded", "location": "/s?q=coded"},
        "body": error if is_json else page,
    }
    recorder.serve(recording)

    with proxies.running(proxies.socks) as [proxy]:
        recorder.commands.settings["PPCFETCH_PROXIES"] = proxy.address("socks5")
        _, redacted = recorder.record(SMALL)

    written, response = recorder.file.read_text(), redacted["exchanges"][0]["response"]
    assert [text for text in (*told, "coded", "db8", "agency") if text in written] == []
    kept = json.loads(response["body"])["error"] if is_json else response["body"]
    assert "Unusual traffic at 12:30:45" + "\n***" * len(told) in kept
    assert (response["status"], response["headers"]["set-cookie"]) == (520, "***")


def test_a_file_that_cannot_be_written_costs_no_request(recorder):
    result = recorder.commands.run("archive", "record", SMALL, str(recorder.file / "below"))

    assert "no such file or directory" in str(result.exception)
    assert recorder.emulator.calls.requests()["total"] == 0


def test_a_blocked_verification_leaves_a_recording_and_no_empty_file(recorder):
    recorder.use("google", fault="captcha_redirect")
    folder = recorder.file.parent / "saved"

    recorder.commands.run("archive", "verify", "--save", str(folder))

    [file] = folder.iterdir()
    assert "status 302: the archive redirects us" in recorder.read(file.read_bytes()).stderr


def test_what_cannot_be_read_is_refused_with_the_reason(recorder):
    _, recording = recorder.record(SMALL)
    files = {
        "cut or damaged": json.dumps(recording)[:-9],
        "use a newer release": json.dumps(recording | {"ppcfetch_recording": 2}),
        "source is none of": json.dumps(recording | {"source": "other"}),
        "missing required field `request`": json.dumps(recording | {"exchanges": [{}]}),
        "not a recording, nor a page of ads": '{"name": "a package"}',
        "Invalid API key": '{"error": "Invalid API key."}',
        "a web page instead of data": "<html>Sorry</html>",
    }

    for reason, content in files.items():
        error = recorder.read(content.encode()).exception
        assert isinstance(error, PpcFetchError)
        assert reason in str(error)


@pytest.mark.proof
def test_only_a_recording_is_replaced_and_nothing_is_requested_otherwise(recorder):
    recorder.record(DOMAIN, "--max-requests", "1")
    assert recorder.record(SMALL)[1]["domain"] == SMALL
    requests = recorder.emulator.calls.requests()["total"]
    (theirs := recorder.file.with_name("recording.json")).write_text("{}")

    for command in (["record", SMALL, theirs], ["verify", "--save", theirs.parent]):
        result = recorder.commands.run("archive", *map(str, command))
        assert "is not a recording" in str(result.exception)

    assert (theirs.read_text(), recorder.emulator.calls.requests()["total"]) == ("{}", requests)


@pytest.mark.proof
def test_saved_responses_replace_only_those_of_an_earlier_verification(recorder):
    folder = recorder.file.parent / "saved"
    verify = ["archive", "verify", "--save", str(folder)]
    assert [recorder.commands.run(*verify).exit_code for _ in range(2)] == [0, 0]
    (folder / "recording.json").unlink()
    (theirs := min(folder.iterdir())).write_text("mine")

    assert f"{theirs}: file exists" in str(recorder.commands.run(*verify).exception)
    assert theirs.read_text() == "mine"
