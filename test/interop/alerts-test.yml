# Cases for `promtool test rules`: each alert of monitoring/alerts.yml fires when it should, and not earlier.
rule_files:
  - ../../monitoring/alerts.yml
evaluation_interval: 5m

tests:
  - name: masters
    interval: 1m
    input_series:
      - series: 'mesoctl_master_is_leader{job="m", instance="a"}'
        values: "1x10 0x20"
      - series: 'mesoctl_master_is_leader{job="m", instance="b"}'
        values: "0x30"
      - series: 'mesoctl_master_voters{job="m", instance="a"}'
        values: "5x100"
      - series: 'mesoctl_master_voters_connected{job="m", instance="a"}'
        values: "5x10 4x20 3x70"
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - { labels: '{alertname="MesoctlNoLeader"}', value: 1 }
          - { labels: '{alertname="MesoctlMasterMissing"}', value: 1 }
      # No master reports its leadership status any longer.
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples:
          - { labels: '{alertname="MesoctlNoLeader"}', value: 1 }
          - { labels: '{alertname="MesoctlMasterMissing"}', value: 1 }
          - { labels: '{alertname="MesoctlQuorumAtRisk"}', value: 1 }

  - name: ZooKeeper
    interval: 1m
    input_series:
      - series: 'mesoctl_master_is_leader{job="m", instance="a"}'
        values: "1x30"
      - series: 'mesoctl_master_zookeeper_announced{job="m", instance="a"}'
        values: "1x9 0 1x4 0x15"
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - { labels: '{alertname="MesoctlLeaderNotAnnounced"}', value: 1 }

  - name: agents, roles and frameworks
    interval: 1m
    input_series:
      - series: 'mesoctl_master_is_leader{job="m", instance="a"}'
        values: "1x60"
      - series: 'mesoctl_master_agents{job="m", instance="a", state="active"}'
        values: "5x60"
      - series: 'mesoctl_master_agents{job="m", instance="a", state="disconnected"}'
        values: "0x10 1 0x10 1x40"
      - series: 'mesoctl_master_agents{job="m", instance="a", state="unreachable"}'
        values: "0x60"
      - series: 'mesoctl_agent_full{job="a", instance="n1"}'
        values: "0x60"
      - series: 'mesoctl_agent_full{job="a", instance="n2"}'
        values: "0x10 1x50"
      # The role has 3 CPUs allocated and 1 offered, with a guarantee of 5.
      - series: 'mesoctl_master_role_allocated{job="m", instance="a", role="web", resource="cpus"}'
        values: "3x60"
      - series: 'mesoctl_master_role_offered{job="m", instance="a", role="web", resource="cpus"}'
        values: "2x10 1x50"
      - series: 'mesoctl_master_role_guarantee{job="m", instance="a", role="web", resource="cpus"}'
        values: "5x60"
      - series: 'mesoctl_master_role_fair_share_ratio{job="m", instance="a", role="web"}'
        values: "0.5x60"
      # Idle reservations fill the guarantee of this role.
      - series: 'mesoctl_master_role_allocated{job="m", instance="a", role="reserved", resource="cpus"}'
        values: "3x60"
      - series: 'mesoctl_master_role_offered{job="m", instance="a", role="reserved", resource="cpus"}'
        values: "2x10 1x50"
      - series: 'mesoctl_master_role_guarantee{job="m", instance="a", role="reserved", resource="cpus"}'
        values: "5x60"
      - series: 'mesoctl_master_role_fair_share_ratio{job="m", instance="a", role="reserved"}'
        values: "0.5x60"
      - series: 'mesoctl_master_role_consumed{job="m", instance="a", role="reserved", resource="cpus"}'
        values: "5x60"
      # This role has no demand.
      - series: 'mesoctl_master_role_allocated{job="m", instance="a", role="idle", resource="cpus"}'
        values: "0x60"
      - series: 'mesoctl_master_role_offered{job="m", instance="a", role="idle", resource="cpus"}'
        values: "0x60"
      - series: 'mesoctl_master_role_guarantee{job="m", instance="a", role="idle", resource="cpus"}'
        values: "5x60"
      - series: 'mesoctl_master_framework_waiting{job="m", instance="a", framework="shop", framework_id="f1"}'
        values: "1x60"
      - series: 'mesoctl_master_framework_tasks{job="m", instance="a", framework="shop", framework_id="f1"}'
        values: "1x10 0x50"
      - series: 'mesoctl_master_framework_connected{job="m", instance="a", framework="shop", framework_id="f1"}'
        values: "1x60"
      - series: 'mesoctl_master_framework_connected{job="m", instance="a", framework="gone", framework_id="f2"}'
        values: "1x10 0x50"
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 14m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - labels: 'ALERTS{alertname="MesoctlAgentsUnreachable", alertstate="firing", job="m", severity="warning"}'
            value: 1
          - labels: 'ALERTS{alertname="MesoctlAgentFull", alertstate="firing", instance="n2", job="a", severity="warning"}'
            value: 1
          - labels: 'ALERTS{alertname="MesoctlRoleStarved", alertstate="firing", instance="a", job="m", resource="cpus", role="web", severity="warning"}'
            value: 1
          - labels: 'ALERTS{alertname="MesoctlFrameworkStarved", alertstate="firing", framework="shop", framework_id="f1", instance="a", job="m", severity="warning"}'
            value: 1
          - labels: 'ALERTS{alertname="MesoctlFrameworkDisconnected", alertstate="firing", framework="gone", framework_id="f2", instance="a", job="m", severity="warning"}'
            value: 1
    alert_rule_test:
      - alertname: MesoctlRoleStarved
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, job: m, instance: a, role: web, resource: cpus }
            exp_annotations:
              summary: "The role web has demand, but its quota guarantee is not met: `mesoctl why role` gives the cause."
              description: "The role is allocated or offered 4 of cpus, less than its guarantee."

  - name: tasks that fail
    interval: 1m
    input_series:
      - series: 'mesoctl_master_is_leader{job="m", instance="a"}'
        values: "1x1800"
      # One task fails every ten minutes for a day, then two fail per minute.
      - series: 'mesoctl_master_tasks_ended_total{job="m", instance="a", state="failed"}'
        values: "0+0.1x1500 152+2x100"
      - series: 'mesoctl_master_tasks_ended_total{job="m", instance="a", state="finished"}'
        values: "0+100x1600"
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"})
        eval_time: 1499m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1530m
        exp_samples:
          - { labels: '{alertname="MesoctlTasksFail"}', value: 1 }

  - name: disks
    interval: 1m
    input_series:
      - series: 'mesoctl_master_is_leader{job="m", instance="a"}'
        values: "1x600"
      # The disk is half full and fills by 1% per hour, which is too slow for an alert.
      - series: 'mesoctl_work_dir_free_bytes{job="a", instance="slow"}'
        values: "5000-1.6x600"
      - series: 'mesoctl_work_dir_used_ratio{job="a", instance="slow"}'
        values: "0.5+0.00016x600"
      # The disk is three quarters full and fills by 3% per hour.
      - series: 'mesoctl_work_dir_free_bytes{job="a", instance="fast"}'
        values: "2500-5x480"
      - series: 'mesoctl_work_dir_used_ratio{job="a", instance="fast"}'
        values: "0.75+0.0005x480"
      - series: 'mesoctl_work_dir_used_ratio{job="a", instance="full"}'
        values: "0.96x600"
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertstate="firing"})
        eval_time: 6h
        exp_samples:
          - { labels: '{instance="fast"}', value: 1 }
          - { labels: '{instance="full"}', value: 1 }
    alert_rule_test:
      - alertname: MesoctlDiskFillsUp
        eval_time: 9h
        exp_alerts:
          - exp_labels: { severity: warning, job: a, instance: full }
            exp_annotations:
              summary: "The disk of full will be full within a day: free disk space, or drain the agent with `mesoctl agent drain`."
              description: "96% of the disk of its work directory is used. A master whose disk is full exits."

  - name: commits
    interval: 1m
    input_series:
      - series: 'mesoctl_master_is_leader{job="m", instance="a"}'
        values: "1x120"
      # After the first hour, 10% of commits take between 0.5 and 1 s.
      - series: 'mesoctl_master_registry_commit_seconds_bucket{job="m", instance="a", le="0.5"}'
        values: "0+10x60 609+9x60"
      - series: 'mesoctl_master_registry_commit_seconds_bucket{job="m", instance="a", le="1"}'
        values: "0+10x120"
      - series: 'mesoctl_master_registry_commit_seconds_bucket{job="m", instance="a", le="+Inf"}'
        values: "0+10x120"
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 90m
        exp_samples:
          - { labels: '{alertname="MesoctlSlowCommits"}', value: 1 }

  - name: snapshots
    interval: 1h
    input_series:
      - series: 'mesoctl_master_is_leader{job="m", instance="b"}'
        values: "1x200"
      # The leader changes after a day, and the new leader has not served a snapshot yet.
      - series: 'mesoctl_master_snapshot_timestamp_seconds{job="m", instance="a"}'
        values: "72000x24"
      - series: 'mesoctl_master_snapshot_timestamp_seconds{job="m", instance="b"}'
        values: "_x24 0x200"
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 50h
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 70h
        exp_samples:
          - { labels: '{alertname="MesoctlSnapshotTooOld"}', value: 1 }

  - name: apps and jobs
    interval: 1m
    input_series:
      - series: 'mesoctl_master_is_leader{job="m", instance="a"}'
        values: "1x120"
      - series: 'marathon_leadership_gauge{job="s", instance="a"}'
        values: "1x60 0x15 stale"
      - series: 'mesoctl_services_app_problem{job="s", instance="a", app="/db", role="*", problem="down"}'
        values: "_x11 1x30 stale"
      - series: 'mesoctl_services_app_problem{job="s", instance="a", app="/api", role="*", problem="outdated"}'
        values: "_x21 1x20 stale"
      - series: 'mesoctl_services_job_problem{job="s", instance="a", job_id="report", role="*", problem="run-failed"}'
        values: "_x21 1x20 stale"
      - series: 'mesoctl_services_job_problem{job="s", instance="a", job_id="db.backup-7f3a21bc", role="*", problem="backup-stale"}'
        values: "_x21 1x20 stale"
      - series: 'mesoctl_services_job_problem{job="s", instance="a", job_id="big", role="*", problem="unplaced"}'
        values: "_x21 1x20 stale"
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="MesoctlAppDown"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - { labels: '{alertname="MesoctlAppDown"}', value: 1 }
          - { labels: '{alertname="MesoctlAppDegraded"}', value: 1 }
          - { labels: '{alertname="MesoctlDeploymentIncomplete"}', value: 1 }
          - { labels: '{alertname="MesoctlJobFailed"}', value: 1 }
          - { labels: '{alertname="MesoctlBackupStale"}', value: 1 }
          - { labels: '{alertname="MesoctlJobBlocked"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 60m
        exp_samples: []
      # First there is no active scheduler, then all scrapes fail.
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 75m
        exp_samples:
          - { labels: '{alertname="MesoctlNoScheduler"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 100m
        exp_samples:
          - { labels: '{alertname="MesoctlNoScheduler"}', value: 1 }

  - name: work that cannot start
    interval: 1m
    input_series:
      - series: 'mesoctl_master_is_leader{job="m", instance="a"}'
        values: "1x30"
      - series: 'mesoctl_services_app_problem{job="s", instance="a", app="/db", role="*", problem="backup-stale"}'
        values: "1x30"
      - series: 'mesoctl_services_job_problem{job="s", instance="a", job_id="spool.backup-1", role="*", problem="backup-after-loss"}'
        values: "1x30"
      - series: 'mesoctl_services_app_problem{job="s", instance="a", app="/orders", role="*", problem="second-writer"}'
        values: "1x30"
      - series: 'mesoctl_services_app_problem{job="s", instance="a", app="/shop/db", role="*", problem="data-lost"}'
        values: "1x30"
      - series: 'mesoctl_services_app_problem{job="s", instance="a", app="/blog/db", role="*", problem="volume-abandoned"}'
        values: "1x30"
      - series: 'mesoctl_services_app_problem{job="s", instance="a", app="/blocked", role="*", problem="ingress-blocked"}'
        values: "1x30"
      - series: 'mesoctl_services_app_problem{job="s", instance="a", app="/untrusted", role="*", problem="certificate-invalid"}'
        values: "1x30"
      - series: 'mesoctl_services_app_problem{job="s", instance="a", app="/renamed", role="*", problem="route-removed"}'
        values: "1x30"
      - series: 'mesoctl_services_app_problem{job="s", instance="a", app="/quiet", role="*", problem="ingress-idle"}'
        values: "1x30"
      - series: 'mesoctl_services_app_problem{job="s", instance="a", app="/api", role="*", problem="secret-unavailable"}'
        values: "1x30"
      - series: 'mesoctl_services_job_problem{job="s", instance="a", job_id="report", role="*", problem="secret-unavailable"}'
        values: "1x30"
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="MesoctlAppUnreachable"}', value: 3 }
          - { labels: '{alertname="MesoctlBackupAfterLoss"}', value: 1 }
          - { labels: '{alertname="MesoctlBackupStale"}', value: 1 }
          - { labels: '{alertname="MesoctlDataLost"}', value: 2 }
          - { labels: '{alertname="MesoctlDeploymentIncomplete"}', value: 1 }
          - { labels: '{alertname="MesoctlJobBlocked"}', value: 1 }
          - { labels: '{alertname="MesoctlSecondWriter"}', value: 1 }

  - name: routes
    interval: 1m
    input_series:
      - series: 'mesoctl_services_route_requests_total{job="s", instance="a", route="failing", app="/web", role="*"}'
        values: "0+600x30"
      - series: 'mesoctl_services_route_failures_total{job="s", instance="a", route="failing", app="/web", role="*"}'
        values: "0+60x30"
      - series: 'mesoctl_services_route_requests_total{job="s", instance="a", route="background", app="/web", role="*"}'
        values: "0+6000x30"
      - series: 'mesoctl_services_route_failures_total{job="s", instance="a", route="background", app="/web", role="*"}'
        values: "0+60x30"
      - series: 'mesoctl_services_route_requests_total{job="s", instance="a", route="quiet", app="/web", role="*"}'
        values: "0+10x30"
      - series: 'mesoctl_services_route_failures_total{job="s", instance="a", route="quiet", app="/web", role="*"}'
        values: "0+1x30"
    promql_expr_test:
      - expr: count by (route) (ALERTS{alertname="MesoctlRouteErrors", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count by (route) (ALERTS{alertname="MesoctlRouteErrors", alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - { labels: '{route="failing"}', value: 1 }

  - name: a lost ingress
    interval: 1m
    input_series:
      - series: 'mesoctl_services_ingress_lost{job="s", instance="a", ingress="edge"}'
        values: "1x5"
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertname="MesoctlIngressLost", alertstate="firing"})
        eval_time: 0m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertname="MesoctlIngressLost", alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="MesoctlIngressLost"}', value: 1 }

  - name: secrets
    interval: 1m
    input_series:
      - series: 'mesoctl_master_is_leader{job="m", instance="a"}'
        values: "1x30"
      - series: 'mesoctl_master_secrets_lost{job="m", instance="a"}'
        values: "0x10 2x20"
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="MesoctlSecretsLost"}', value: 1 }
