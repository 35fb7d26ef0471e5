"""Lists, watches, verdicts and news over days and months, on a clock that the tests move."""
