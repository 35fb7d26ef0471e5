"""Lists of domains: the pages, and the forms that change them."""

from collections.abc import Callable, Mapping
from typing import Any

from flask import Blueprint

from web.lists import changes, new, review, show

blueprint = Blueprint("lists", __name__)

_PAGES: Mapping[str, Callable[..., Any]] = {
    "/lists": show.index,
    "/lists/new": new.new,
    "/lists/<int:list_id>": show.show,
    "/lists/<int:list_id>/progress": show.progress,
    "/lists/<int:list_id>/review": review.review,
    "/lists/<int:list_id>/domains.<any(csv, jsonl):file_format>": show.download,
}
_FORMS: Mapping[str, Callable[..., Any]] = {
    "/lists": new.create,
    "/lists/preview": new.preview,
    "/lists/<int:list_id>/add": new.add,
    "/lists/<int:list_id>/remove": changes.remove,
    "/lists/<int:list_id>/change": changes.change,
    "/lists/<int:list_id>/delete": changes.delete,
    "/lists/<int:list_id>/check": changes.check,
    "/lists/<int:list_id>/cancel": changes.cancel,
    "/lists/<int:list_id>/watch": changes.watch,
    "/lists/<int:list_id>/verdicts": review.judge,
}

for _address, _view in _PAGES.items():
    blueprint.add_url_rule(_address, view_func=_view)
for _address, _view in _FORMS.items():
    blueprint.add_url_rule(_address, view_func=_view, methods=["POST"])
