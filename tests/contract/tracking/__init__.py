"""Events, lists, watches and brand alerts."""
