"""The stream: at most one message a job, and the names under which workers receive.

Start at `stream`.
"""
