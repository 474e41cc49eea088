# Prometheus alerting rules for mesoctl. Load them with `rule_files` (see docs/operate/monitoring.md).
# Each cluster needs its own scrape jobs.
groups:
  - name: mesoctl
    rules:
      - alert: MesoctlNoLeader
        expr: sum by (job) (mesoctl_master_is_leader) == 0 or absent(mesoctl_master_is_leader)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The cluster has no leader: start masters until there is a quorum. `mesoctl master list` shows which are missing."
          description: Tasks keep running, but nothing can be launched or changed until a leader is elected.

      - alert: MesoctlQuorumAtRisk
        expr: >
          mesoctl_master_voters_connected < mesoctl_master_voters
          and mesoctl_master_voters_connected - floor(mesoctl_master_voters / 2) <= 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "One more master failure will break the quorum: start the masters that `mesoctl master list` shows as silent."
          description: "{{ $value }} masters are up, which is the minimum for a quorum."

      - alert: MesoctlMasterMissing
        expr: mesoctl_master_voters_connected < mesoctl_master_voters
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "A master is down: restart it, or run `mesoctl master remove` if it is permanently lost."
          description: "{{ $value }} masters are up."

      - alert: MesoctlLeaderNotAnnounced
        expr: mesoctl_master_zookeeper_announced == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "The leader {{ $labels.instance }} is not announced in ZooKeeper: its log gives the cause."
          description: Tasks keep running. Frameworks and tools that use ZooKeeper may not find the leader.

      - alert: MesoctlAgentsUnreachable
        expr: sum by (job) (mesoctl_master_agents{state=~"disconnected|unreachable"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Agents are not connected: see `mesoctl agent list --filter state!=active`. Restart them, or run `mesoctl agent gone` for permanently lost ones."
          description: "{{ $value }} agents are disconnected or unreachable, so the state of their tasks is unknown."

      - alert: MesoctlAgentFull
        expr: mesoctl_agent_full == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The agent {{ $labels.instance }} accepts no tasks: free the exhausted host resource that its log names."

      - alert: MesoctlRoleStarved
        expr: >
          mesoctl_master_role_allocated + mesoctl_master_role_offered < mesoctl_master_role_guarantee
          and on (job, instance, role) mesoctl_master_role_fair_share_ratio > 0
          unless mesoctl_master_role_consumed >= mesoctl_master_role_guarantee
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The role {{ $labels.role }} has demand, but its quota guarantee is not met: `mesoctl why role` gives the cause."
          description: "The role is allocated or offered {{ $value }} of {{ $labels.resource }}, less than its guarantee."

      - alert: MesoctlFrameworkStarved
        expr: mesoctl_master_framework_waiting == 1 and mesoctl_master_framework_tasks == 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The framework {{ $labels.framework }} has no resources and gets no offers: `mesoctl why framework` gives the cause."

      - alert: MesoctlFrameworkDisconnected
        expr: mesoctl_master_framework_connected == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The scheduler of {{ $labels.framework }} is disconnected: restart it before its failover timeout expires and its tasks are killed."

      - alert: MesoctlTasksFail
        expr: >
          sum by (job) (increase(mesoctl_master_tasks_ended_total{state=~"failed|lost|error|dropped"}[15m])) > 10
          and sum by (job) (rate(mesoctl_master_tasks_ended_total{state=~"failed|lost|error|dropped"}[15m]))
          > 3 * sum by (job) (rate(mesoctl_master_tasks_ended_total{state=~"failed|lost|error|dropped"}[1d] offset 15m))
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The task failure rate is unusually high: `mesoctl top` shows the causes, and `mesoctl task list` shows failed tasks first."
          description: '{{ $value | printf "%.0f" }} tasks failed in 15 minutes, over three times the rate of the previous day.'

      - alert: MesoctlDiskFillsUp
        expr: >
          mesoctl_work_dir_used_ratio > 0.95
          or (mesoctl_work_dir_used_ratio > 0.7 and predict_linear(mesoctl_work_dir_free_bytes[6h], 86400) < 0)
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within a day: free disk space, or drain the agent with `mesoctl agent drain`."
          description: "{{ $value | humanizePercentage }} of the disk of its work directory is used. A master whose disk is full exits."

      - alert: MesoctlSlowCommits
        expr: histogram_quantile(0.99, sum by (job, le) (rate(mesoctl_master_registry_commit_seconds_bucket[10m]))) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Registry writes are slow: move the work directories of the masters to faster or dedicated disks."
          description: "The 99th percentile of registry write latency is {{ $value | humanizeDuration }}."

      - alert: MesoctlSnapshotTooOld
        expr: time() - max by (job) (max_over_time(mesoctl_master_snapshot_timestamp_seconds[2d])) > 1.5 * 86400
        for: 12h
        labels:
          severity: warning
        annotations:
          summary: "No registry snapshot has been saved for days: run `mesoctl master snapshot save` daily."
          description: Without a snapshot, the cluster cannot be restored if a majority of the masters lose their disks.

      - alert: MesoctlSecretsLost
        expr: max by (job) (mesoctl_master_secrets_lost) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "The masters cannot decrypt some secrets: find them with `mesoctl secret list`, and set them again."
          description: "The values of {{ $value }} secrets are lost. Tasks keep running, but new tasks that use them cannot start."

  # These rules need a scrape job for /metrics/prometheus on the services port of every master.
  - name: mesoctl-services
    rules:
      - alert: MesoctlAppDown
        expr: max by (job, app, role) (mesoctl_services_app_problem{problem="down"}) == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "The app {{ $labels.app }} has no ready instance: `mesoctl why app {{ $labels.app }}` gives the cause."

      - alert: MesoctlSecondWriter
        expr: max by (job, app, role) (mesoctl_services_app_problem{problem="second-writer"}) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Two tasks of {{ $labels.app }} can write to its driver volume: `mesoctl why app {{ $labels.app }}` gives the next step."

      - alert: MesoctlDataLost
        expr: max by (job, app, role) (mesoctl_services_app_problem{problem=~"data-lost|volume-abandoned"}) == 1
        labels:
          severity: critical
        annotations:
          summary: "The volume of {{ $labels.app }} lacks data that it last wrote: `mesoctl why app {{ $labels.app }}` names the newer data."

      - alert: MesoctlIngressLost
        expr: max by (job, ingress) (mesoctl_services_ingress_lost) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Routes have lost their last ingress, {{ $labels.ingress }}: `mesoctl problem list` gives the cause."

      - alert: MesoctlAppUnreachable
        expr: max by (job, app, role) (mesoctl_services_app_problem{problem=~"ingress-blocked|certificate-invalid|route-removed"}) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Visitors cannot reach {{ $labels.app }}, because of a port, a certificate or a removed route: `mesoctl problem list` gives the cause."

      # An app in a crash loop alternates between these problems, so one rule covers them all.
      - alert: MesoctlAppDegraded
        expr: max by (job, app, role) (mesoctl_services_app_problem{problem=~"down|failing|degraded|restarted"}) == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The app {{ $labels.app }} lacks instances, or its tasks keep failing: `mesoctl why app {{ $labels.app }}` gives the cause."

      # The second condition ignores routes with fewer than 10 failures in five minutes.
      - alert: MesoctlRouteErrors
        expr: >
          sum by (job, route, app, role) (rate(mesoctl_services_route_failures_total[5m]))
          / sum by (job, route, app, role) (rate(mesoctl_services_route_requests_total[5m])) > 0.05
          and sum by (job, route, app, role) (increase(mesoctl_services_route_failures_total[5m])) >= 10
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.route }} fail: see `mesoctl why app {{ $labels.app }}`."

      - alert: MesoctlDeploymentIncomplete
        expr: max by (job, app, role) (mesoctl_services_app_problem{problem=~"deployment-failed|rolled-back|secret-unavailable|outdated|stalled|unplaced"}) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A deployment or replacement of {{ $labels.app }} failed or is stuck: `mesoctl why app {{ $labels.app }}` gives the next step."

      - alert: MesoctlJobFailed
        expr: max by (job, job_id, role) (mesoctl_services_job_problem{problem="run-failed"}) == 1
        labels:
          severity: warning
        annotations:
          summary: "The last run of the job {{ $labels.job_id }} failed, timed out or was missed: `mesoctl why job {{ $labels.job_id }}` gives the cause."

      - alert: MesoctlBackupStale
        expr: >
          max by (job, job_id, role) (mesoctl_services_job_problem{problem="backup-stale"}) == 1
          or max by (job, app, role) (mesoctl_services_app_problem{problem="backup-stale"}) == 1
        labels:
          severity: warning
        annotations:
          summary: "{{ if $labels.app }}The backup job of {{ $labels.app }} was refused: `mesoctl problem list`{{ else }}The backup {{ $labels.job_id }} failed or was missed: `mesoctl why job {{ $labels.job_id }}`{{ end }} gives the cause."

      - alert: MesoctlBackupAfterLoss
        expr: max by (job, job_id, role) (mesoctl_services_job_problem{problem="backup-after-loss"}) == 1
        labels:
          severity: warning
        annotations:
          summary: "The backup {{ $labels.job_id }} has saved a volume that has lost data: `mesoctl job logs {{ $labels.job_id }}` names the backup from before, and shows how to restore it or accept the loss."

      - alert: MesoctlJobBlocked
        expr: max by (job, job_id, role) (mesoctl_services_job_problem{problem=~"secret-unavailable|unplaced|run-skipped"}) == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The job {{ $labels.job_id }} waits for a secret, an agent or its previous run: see `mesoctl job show {{ $labels.job_id }}`."

      - alert: MesoctlNoScheduler
        expr: >
          sum by (job) (marathon_leadership_gauge) == 0
          or (count by (job) (last_over_time(marathon_leadership_gauge[1d])) unless count by (job) (marathon_leadership_gauge))
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "No process schedules apps and jobs: the logs of the masters give the cause."
          description: Tasks keep running, but none is replaced, no job starts, and the other alerts of this group cannot fire.
