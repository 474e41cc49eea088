#!/bin/bash
# Pages problems and monitoring: a named job's failure is a problem, and has the series of the alert MesoctlJobFailed.
. "$LIBRARY"

exits 3 mesoctl job run nightly-dump --role dumps -- 'exit 3'

is_listed() { mesoctl problem list --json | satisfies '[.problems | .. | strings] | any(contains("nightly-dump"))'; }
has_metric() { curl -fsS http://127.0.0.1:8080/metrics/prometheus | grep 'job_problem{job_id="nightly-dump".*run-failed.* 1$'; }
eventually is_listed
eventually has_metric
