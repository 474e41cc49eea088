#!/bin/bash
# Pages deployments, "Failed requests", and routes, "A lost ingress": what an ingress with --judge-releases decides.
# Cluster: own
. "$LIBRARY"

write_server
# deploy VERSION STATUS [KEYS]
deploy() {
  mesoctl app deploy - <<END
kind: app
name: judged
cmd: exec $PWD/server
env: {VERSION: "$1", STATUS: "$2"}
ports: {http: 0}
health: {http: /health, interval: 1s}
routes: ["http://judged.test"]
rollout: {on_failure: rollback, drain: 1s}
${3-}
END
}
get() { curl -sS --max-time 20 --connect-to ::127.0.0.1:8001 "$@"; }

background mesoctl ingress start --name judge --work-dir ingress --http-port 8001 --https-port 8441 --judge-releases
ingress=$!
deploy 1 200
# A version without requests passes.
deploy 2 200
eventually prints '2 /' get http://judged.test

background curl -s -o /dev/null --rate 10/s --connect-to ::127.0.0.1:8001 'http://judged.test/[1-100000]'
visitor=$!
is_counted() { mesoctl app show judged --json | satisfies '.traffic.requests_per_second > 1'; }
eventually is_counted
exits 1 deploy 3 500
is_rolled_back() { mesoctl app show judged --json | satisfies '.rollout == "returned" and .verdict.code == "ready"'; }
eventually is_rolled_back
prints '2 /' get http://judged.test
deploy 4 503 'request_check: false'
prints '4 /' get http://judged.test
kill "$visitor"

# A stopped ingress is a problem until it is forgotten.
kill "$ingress"
has_problems() {
  mesoctl problem list --json | satisfies ".problems | map(select(.severity == \"CRITICAL\") | .id) == $1"
}
eventually has_problems '["ingress/judge"]'
mesoctl ingress forget judge
eventually has_problems '[]'
