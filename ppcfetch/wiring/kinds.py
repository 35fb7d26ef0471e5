"""The hooks that the generic job queue calls for each kind of job, such as when a job ends."""

from ppcfetch.fetching.refresh.postgres import ends
from ppcfetch.queue.postgres.kinds import HooksByKind
from ppcfetch.reporting.messages.delivery import MessageJobs
from ppcfetch.reporting.messages.due import MESSAGE

KINDS: HooksByKind = {**ends.JOB_HOOKS, MESSAGE: MessageJobs()}
