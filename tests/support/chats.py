"""What each chat service accepts, by its documentation. Each function returns the text it shows."""

import json


def slack(body):
    sent = json.loads(body)
    texts = [block["text"] for block in sent["blocks"]]
    assert sent["text"]
    assert len(texts) <= 50
    assert all(1 <= len(one["text"]) <= 3000 for one in texts)
    assert all(one["type"] == "plain_text" for one in texts[:-1])
    return "\n".join(one["text"] for one in texts)


def teams(body):
    sent = json.loads(body)
    (attachment,) = sent["attachments"]
    assert sent["type"] == "message"
    assert attachment["contentType"] == "application/vnd.microsoft.card.adaptive"
    assert attachment["contentUrl"] is None
    assert len(body) <= 28 * 1024
    card = attachment["content"]
    runs = [run["text"] for block in card["body"] for run in block["inlines"]]
    return "\n".join([*runs, *(f"{one['title']} {one['url']}" for one in card["actions"])])


def discord(body):
    sent = json.loads(body)
    assert 1 <= len(sent["content"]) <= 2000
    assert sent["allowed_mentions"] == {"parse": []}
    return sent["content"]


def google_chat(body):
    sent = json.loads(body)
    assert set(sent) == {"text"}  # it refuses unknown fields
    assert len(body) <= 32_000
    return sent["text"]


def mattermost(body):
    text = json.loads(body)["text"]
    assert 1 <= len(text) <= 16_383
    return text


CHATS = {
    "/services/T01/B02/canary": slack,
    "/workflows/canary#teams": teams,
    "/api/webhooks/123456789012345678/canary": discord,
    "/v1/spaces/AAA/messages?key=k&token=canary": google_chat,
    f"/hooks/canary{'x' * 20}": mattermost,
}
"""By what follows the host in an address of theirs."""
