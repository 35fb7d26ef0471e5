"""A costly cause of an alarm runs once an hour, unless it finds a problem."""

from ppcfetch.operations.alarms.problem import Problem, hourly_while_well


def test_a_problem_is_found_within_an_hour_and_its_end_at_once():
    now, results = [0], [None, Problem("full"), Problem("fuller"), None]
    cause = hourly_while_well(lambda: results.pop(0), lambda: False, clock=lambda: now[0])

    def look_at(second):
        now[0] = second
        return cause()

    seen = [look_at(second) for second in (0, 3599, 3600, 3601, 3602, 3603)]

    assert seen == [None, None, Problem("full"), Problem("fuller"), None, None]
