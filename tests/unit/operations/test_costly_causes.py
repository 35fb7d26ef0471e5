"""A costly cause of an alarm runs once an hour, unless it finds a problem."""

from ppcfetch.operations.alarms.problem import AlarmProblem, hourly_while_healthy


def test_a_problem_is_found_within_an_hour_and_its_end_at_once():
    now, results = [0], [None, AlarmProblem("full"), AlarmProblem("fuller"), None]
    cause = hourly_while_healthy(lambda: results.pop(0), lambda: False, clock=lambda: now[0])

    def look_at(second):
        now[0] = second
        return cause()

    seen = [look_at(second) for second in (0, 3599, 3600, 3601, 3602, 3603)]

    assert seen == [None, None, AlarmProblem("full"), AlarmProblem("fuller"), None, None]
