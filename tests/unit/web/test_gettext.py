"""The site's `gettext` renders what Jinja's own does."""

import pytest
from flask import Flask
from jinja2 import Environment

from ppcfetch.formatting import TRANSLATIONS
from web.rendering import template_globals


@pytest.mark.parametrize(
    "source",
    [
        '{{ _("<b>100%%</b>") }}',
        '{{ _("<b>%(name)s</b>", name=text) }}',
        "{% trans name=text %}<b>{{ name }}</b> 5%{% endtrans %}",
    ],
)
def test_sentences_give_the_same_html(source):
    template_globals.install(app := Flask(__name__))
    usual = Environment(autoescape=True, extensions=["jinja2.ext.i18n"])
    usual.install_gettext_translations(TRANSLATIONS, newstyle=True)

    ours, theirs = (one.from_string(source).render(text="<i>%s") for one in (app.jinja_env, usual))

    assert ours == theirs
    assert "<i>" not in ours
