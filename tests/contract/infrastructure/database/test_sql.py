"""SQL in template strings: a value stays a value, whatever its text."""

from datetime import UTC, datetime, timedelta
from enum import StrEnum

import pytest
from hypothesis import example, given
from hypothesis import strategies as st
from sqlalchemy import exc

from ppcfetch.infrastructure.database.engine import make_engine
from ppcfetch.infrastructure.database.sql import fragment_text, join_sql, render_sql, run_sql

SPECIAL = ["'", '"', "\\", "%", "%s", "%(text)s", "{", "}", "{text}", ":text", "$1", "$$"]
SPECIAL += ["--", "/*", "*/", ";", "\n", "E'", "NULL", ","]
CHARACTERS = st.characters(codec="utf-8", exclude_characters="\0")
TEXTS = st.lists(st.sampled_from(SPECIAL) | st.text(CHARACTERS, max_size=3), max_size=8).map(
    "".join
)


@pytest.fixture(scope="module", params=[False, True], ids=["writing", "reading"])
def engine(request, databases):
    url = databases.empty()
    engine = make_engine(url, application="test", pool_size=1, read_only=request.param)
    yield engine
    engine.dispose()
    databases.drop(url)


@pytest.fixture
def connection(engine):
    with engine.connect() as connection:
        yield connection


def echo(text):
    fragment = t"CAST({text} AS text)"
    return t"SELECT {fragment}, '100%' || {text}, CAST({[text, text]} AS text[]), 7 % 4"


@pytest.mark.proof
@given(text=TEXTS, plan_once=st.booleans())
@example(text="'; DROP TABLE users; --", plan_once=False)
def test_no_text_in_a_value_changes_a_statement(engine, text, plan_once):
    with engine.connect() as connection:
        row = run_sql(connection, echo(text), plan_once=plan_once).one()

    assert render_sql(echo(text))[0] == render_sql(echo("plain"))[0]
    assert tuple(row) == (text, f"100%{text}", [text, text], 3)


@pytest.mark.proof
@given(text=TEXTS)
def test_constants_and_names_arrive_as_they_are(engine, text):
    member = StrEnum("Kind", {"ONLY": text}).ONLY
    name = f"n{text[:12]}"  # PostgreSQL keeps 63 bytes of a name
    statement = t"SELECT {text:literal} AS {name:identifier}, {member} AS kind, {1} AS number"

    with engine.connect() as connection:
        row = run_sql(connection, statement).mappings().one()

    assert dict(row) == {name: text, "kind": text, "number": 1}
    assert list(render_sql(statement)[1].values()) == [1]


def test_a_statement_without_values_may_contain_percent_signs_and_colons(connection):
    assert run_sql(connection, t"SELECT '%s :name %'::text").scalar() == "%s :name %"


def test_a_string_is_a_value_even_if_it_looks_like_sql(connection):
    column = "now()"

    assert run_sql(connection, t"SELECT {column}").scalar() == "now()"


def test_constants_keep_their_types(connection):
    age, negative = timedelta(days=30), -1
    row = run_sql(connection, t"SELECT {age:literal}, 1-{negative:literal}, {True:literal}").one()

    assert tuple(row) == (age, 2, True)


def test_one_value_may_be_selected_and_grouped_by(connection):
    size = 5
    bucket = t"n / {size}"
    statement = t"SELECT {bucket} FROM generate_series(0, 9) n GROUP BY {bucket} ORDER BY 1"

    assert run_sql(connection, statement).scalars().all() == [0, 1]


def test_fragments_may_use_one_name_for_different_values(connection):
    columns = join_sql(t", ", [t"{value}" for value in (1, True, 2, 1, 1.0)])

    row = run_sql(connection, t"SELECT {columns}").one()

    assert [repr(value) for value in row] == ["1", "True", "2", "1", "1.0"]


def test_a_string_may_stand_for_a_time_or_for_json(connection):
    time, json = "2027-01-08T12:00Z", '{"ads": 3}'
    statement = t"SELECT CAST({time} AS timestamptz), CAST({json} AS jsonb)"

    assert tuple(run_sql(connection, statement).one()) == (
        datetime(2027, 1, 8, 12, tzinfo=UTC),
        {"ads": 3},
    )


@pytest.mark.proof
def test_an_error_does_not_quote_the_values(connection):
    secret = "hunter2"

    with pytest.raises(exc.ProgrammingError) as caught:
        run_sql(connection, t"SELECT {secret} FROM no_such_table")

    assert secret not in str(caught.value)


@pytest.mark.parametrize(
    "statement",
    [
        t"SELECT interval '{30} days'",
        t"SELECT interval '{30:literal} days'",
        t"SELECT 'it''s {t'now()'}'",
        t"SELECT E'it\\'s {30}'",
        t'SELECT 1 AS "{30}"',
        t"DO $$ BEGIN PERFORM {30}; END $$",
        t"DO $body$ BEGIN PERFORM $$ $$, {30}; END $body$",
        t"SELECT 1 -- {30}\n",
        t"SELECT /* {30} */ 1",
        t"SELECT {t"'{30}'"}",
    ],
)
def test_an_interpolation_inside_quotes_or_a_comment_is_refused(statement):
    with pytest.raises(ValueError, match="an interpolation is inside a quote or comment"):
        render_sql(statement)


@pytest.mark.parametrize("fragment", [t"'", t'"', t"$$", t"1 -- one", t"/*"])
def test_a_fragment_cannot_quote_or_comment_out_what_follows_it(fragment):
    with pytest.raises(ValueError, match="is not closed"):
        render_sql(t"SELECT {fragment} {30}")


def test_a_quote_in_a_comment_opens_no_string(connection):
    statement = t"""
        SELECT -- the user's number
            {30}, '--', {31} /* the other's */
    """

    assert tuple(run_sql(connection, statement).one()) == (30, "--", 31)


@pytest.mark.parametrize("statement", [t"SELECT {30!r}", t"SELECT {30:d}"])
def test_the_formats_of_f_strings_are_refused(statement):
    with pytest.raises(ValueError, match="cannot format"):
        render_sql(statement)


def test_only_a_fragment_without_parameters_becomes_text():
    assert fragment_text(t"id = {t'%(job)s'} LIMIT {5:literal}") == "id = %(job)s LIMIT 5"
    with pytest.raises(ValueError, match="with parameters"):
        fragment_text(t"LIMIT {5}")
