"""Tools for operators: status, diagnostics, alarms, metrics, job control and data retention.

The CLI, the workers and the web console (`/ops`) share this code. Start reading at `status`.
"""
