"""Explain a job's status and what happens next, for `ppcfetch explain` and the web console."""

from ppcfetch.operations.explain.reading import explain_job, explain_jobs
from ppcfetch.operations.explain.reasons import explain, format_utc_time
from ppcfetch.operations.explain.situation import Explanation, Situation

__all__ = ["Explanation", "Situation", "explain", "explain_job", "explain_jobs", "format_utc_time"]
