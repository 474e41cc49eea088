#!/bin/bash
# Pages problems and monitoring: the IDs, causes, JSON fields and metrics of problems, and their history.
. "$LIBRARY"

mesoctl quota set ads --limit cpus=1
mesoctl app run banner --role ads --cpus 1 -n 3 -d -- sleep 3600
mesoctl app run huge --cpus 64 -d -- sleep 3600
exits 1 mesoctl app run looping -- 'exit 1'
mesoctl job schedule yearly --cron '0 0 29 2 *' -- 'exit 2'
exits 2 mesoctl job run yearly
exits 3 mesoctl job run --name by-hand -- 'exit 3'

# has_problem ID FILTER
has_problem() { mesoctl problem list --json | satisfies ".problems[] | select(.id == \"$1\") | $2"; }
eventually has_problem quota/ads '.cause == "QUOTA" and .severity == "CRITICAL" and .subject == {kind: "role", id: "ads"} and
  (.since | type == "number") and has("title") and has("reason") and has("impact") and (.advice | has("text") and has("commands")) and
  (.symptoms | map([.id, .code, .role, .subject]) == [["app/banner", "degraded", "ads", {kind: "app", id: "/banner"}]])'
eventually has_problem app/huge '[.cause, .severity, .symptoms[].code] == ["OTHER", "CRITICAL", "down"]'
eventually has_problem app/looping '[.cause, .severity] == ["RELEASE", "CRITICAL"]'
eventually has_problem job/yearly '[.cause, .severity, .subject.id, .symptoms[].code] == ["OTHER", "CRITICAL", "yearly", "run-failed"]'
# Problems do not change the exit status, and a run with a label is none.
labelled=$(mesoctl job show by-hand --json | jq -er .id)
mesoctl problem list --json | satisfies "all(.problems[]; .subject.id != \"$labelled\") and .apps_unknown == false"

curl -fsS http://127.0.0.1:8080/mesoctl/v1/problems | satisfies '[.problems[] | select(.id | IN("/huge", "/banner", "yearly")) |
  [.kind, .id, .severity, .code]] == [["app", "/huge", "bad", "down"], ["app", "/banner", "bad", "degraded"], ["job", "yearly", "bad", "run-failed"]]'
has_metric 'mesoctl_services_app_problem\{app="/banner",role="ads",problem="degraded"\} 1$'
has_metric 'mesoctl_services_job_problem\{job_id="yearly",role="\*",problem="run-failed"\} 1$'
has_metric 'mesoctl_services_app_instances_wanted\{app="/banner",role="ads"\} 3$'
has_metric 'mesoctl_services_app_instances_ready\{app="/banner",role="ads"\} 1$'
has_metric 'mesoctl_services_problems\{kind="app"\} [1-9]'
mesoctl why app huge --json | satisfies '.available == 0 and .reasons[0].code == "TOO_SMALL"'

# A problem ends with its cause, and stays in the history.
mesoctl quota set ads --limit cpus=3
for app in huge looping; do mesoctl app delete "$app" --yes; done
has_ended() { mesoctl problem list --json | satisfies 'all(.problems[]; .id | IN("quota/ads", "app/huge", "app/looping") | not)'; }
eventually has_ended
mesoctl problem list --since 1h --json | satisfies 'any(.problems[]; .problem.id == "quota/ads" and .opened_at > 0)'
mesoctl app delete banner --yes
