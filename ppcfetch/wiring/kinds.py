"""The hooks that the generic job queue calls for each kind of job, such as when a job ends."""

from ppcfetch.checks.lifecycle.postgres import ends
from ppcfetch.notifications.delivery import NotificationJobs
from ppcfetch.notifications.due import MESSAGE
from ppcfetch.queue.postgres.kinds import HooksByKind

KINDS: HooksByKind = {**ends.JOB_HOOKS, MESSAGE: NotificationJobs()}
