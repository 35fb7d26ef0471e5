# Alerts for Prometheus. Each names the line of docs/alarms.md that says what to do.
# "page" is for a person who is on duty, "ticket" for the next working day.
groups:
  - name: ppcfetch
    rules:
      - alert: PpcfetchNoMetrics
        expr: absent(ppcfetch_server_works)
        for: 2m
        labels: {severity: page}
        annotations:
          summary: The site gives no metrics
          runbook: docs/alarms.md#no-metrics
      - alert: PpcfetchServerBroken
        expr: ppcfetch_server_works == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "The {{ $labels.server }} does not answer or refuses writes"
          runbook: docs/alarms.md#server-broken
      - alert: PpcfetchAlarm
        expr: ppcfetch_alarm == 1
        labels: {severity: page}
        annotations:
          summary: "The alarm {{ $labels.alarm }} is on"
          runbook: docs/alarms.md#alarms
      - alert: PpcfetchPersonWaits
        expr: >
          ppcfetch_oldest_waiting_seconds{pool="interactive"} > 30
          unless on (pool) ppcfetch_pool_paused == 1
          unless on (pool) ppcfetch_pool_paced == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Somebody has waited {{ $value | humanizeDuration }} for a check to start"
          runbook: docs/alarms.md#person-waits
      - alert: PpcfetchStandstill
        expr: >
          (ppcfetch_jobs_waiting > 0 and on (pool) ppcfetch_last_page_age_seconds > 60)
          unless on (pool) ppcfetch_pool_paused == 1
          unless on (pool) ppcfetch_pool_paced == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Jobs of the pool {{ $labels.pool }} wait, and no page is saved"
          runbook: docs/alarms.md#standstill
      - alert: PpcfetchMessagesOverdue
        expr: >
          ppcfetch_messages_overdue > 0
          unless on (pool) ppcfetch_pool_paused == 1
          unless on () ppcfetch_server_works{server="database"} == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "No worker renews or recovers {{ $value }} messages of the pool {{ $labels.pool }}"
          runbook: docs/alarms.md#messages-overdue
      - alert: PpcfetchWorkersMissing
        # As many as in most of the last hour are expected.
        expr: ppcfetch_workers_alive < quantile_over_time(0.5, ppcfetch_workers_alive[1h])
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Only {{ $value }} workers of the pool {{ $labels.pool }} are alive"
          runbook: docs/alarms.md#workers-missing
      - alert: PpcfetchLeasesLost
        expr: rate(ppcfetch_leases_lost_total[5m]) > 0.1
        labels: {severity: page}
        annotations:
          summary: "Workers of the pool {{ $labels.pool }} lose their leases"
          runbook: docs/alarms.md#leases-lost
      - alert: PpcfetchWorkersCrash
        # One crash frees the jobs of all its threads, so count the periods with any recovery.
        expr: changes(ppcfetch_jobs_recovered_total[6h:5m]) >= 3
        labels: {severity: ticket}
        annotations:
          summary: "Workers of the pool {{ $labels.pool }} keep dying or falling silent"
          runbook: docs/alarms.md#workers-crash
      - alert: PpcfetchJobsDie
        expr: delta(ppcfetch_dead_letters[30m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "Jobs of the pool {{ $labels.pool }} failed for good"
          runbook: docs/alarms.md#jobs-die
      - alert: PpcfetchArchiveRefuses
        expr: >
          sum(rate(ppcfetch_archive_requests_total{outcome!="answered"}[5m]))
          / sum(rate(ppcfetch_archive_requests_total[5m])) > 0.2
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to the archive fail"
          runbook: docs/alarms.md#archive-refuses
      - alert: PpcfetchArchiveUnreadable
        expr: rate(ppcfetch_archive_requests_total{outcome="unreadable"}[5m]) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: The archive sends answers that this release cannot read
          runbook: docs/alarms.md#archive-unreadable
      - alert: PpcfetchPagesSlow
        expr: histogram_quantile(0.95, rate(ppcfetch_http_request_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "One in twenty pages takes longer than {{ $value | humanizeDuration }}"
          runbook: docs/alarms.md#pages-slow
      - alert: PpcfetchBacklog
        expr: >
          (ppcfetch_oldest_waiting_seconds{pool="bulk"} > 86400
          or on (pool) ppcfetch_jobs_waiting{pool="bulk"}
          / on (pool) sum by (pool) (rate(ppcfetch_jobs_finished_total[1h])) > 86400)
          unless on (pool) ppcfetch_pool_paused == 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: The bulk pool has more work than it can do in a day
          runbook: docs/alarms.md#backlog
