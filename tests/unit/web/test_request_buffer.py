"""A request is the same in whatever pieces it arrives."""

import pytest

from web.http.request_buffer import MAX_HEAD_BYTES, RequestBuffer, RequestRefused

POST = b"POST /a HTTP/1.1\r\nhost: x\r\n"
CHUNKED = POST + b"Transfer-Encoding: chunked\r\n\r\n"
PLAIN = POST + b"content-length: 5\r\n\r\nhello"
GET = b"GET / HTTP/1.0\r\n\r\n"


@pytest.mark.parametrize(
    ("sent", "passed_on"),
    [
        (PLAIN, PLAIN),
        (CHUNKED + b"2\r\nhe\r\n3;x=y\r\nllo\r\n0\r\nSum: 1\r\n\r\n", PLAIN),
        (b"\r\n" + GET, GET),
        (POST + b"Content-Length: 6\r\n\r\n", POST + b"content-length: 6\r\n\r\n"),
        (CHUNKED + b"9\r\n123456", POST + b"content-length: 6\r\n\r\n"),
    ],
)
def test_a_request_is_passed_on_with_its_last_byte(sent, passed_on):
    for size in range(1, len(sent) + 1):
        buffer = RequestBuffer(max_body_bytes=5)
        *early, last = [buffer.add(sent[at : at + size]) for at in range(0, len(sent), size)]
        assert (any(early), last) == (False, passed_on)


REFUSED = {
    "two lengths": (POST + b"Content-Length: 4\r\nTransfer-Encoding: chunked\r\n\r\n", 400),
    "no number": (POST + b"Content-Length: -1\r\n\r\n", 400),
    "no chunk": (CHUNKED + b"xyz\r\n", 400),
    "another coding": (POST + b"Transfer-Encoding: gzip\r\n\r\n", 501),
    "a long head": (POST + b"X: " + b"x" * MAX_HEAD_BYTES, 431),
    "empty lines": (b"\r\n" * MAX_HEAD_BYTES, 431),
}


@pytest.mark.parametrize(("sent", "status"), REFUSED.values(), ids=REFUSED)
def test_what_is_no_request_gets_a_response(sent, status):
    with pytest.raises(RequestRefused) as refused:
        RequestBuffer(5).add(sent)

    assert refused.value.response.startswith(b"HTTP/1.1 %d " % status)
