#!/bin/bash
# Pages problems, and volumes, "Volume lifecycle": a lost machine, and what starts once it is marked gone.
# Cluster: own
. "$LIBRARY"

lost=$(mesoctl agent list --json | jq -er ".[] | select(.port == $AGENT_PORT) | .id")
other=$(mesoctl agent list -o name | grep -vx "$lost")
mesoctl agent deactivate "$other"
mesoctl app run cache -v data:data -d -- sleep 3600
echo '{kind: project, name: ledger, release: {stable_for: 1s}, volumes: {data: 10M},
  services: {db: {cmd: sleep 3600, volumes: {data: data}}}}' | mesoctl project deploy -f -
mesoctl app exec cache -- touch data/row
mesoctl agent reactivate "$other"
is_healthy() { mesoctl problem list --json | satisfies '.total == 0 and .apps_unknown == false'; }
eventually is_healthy

kill -KILL "$AGENT_PID"
is_listed() {
  mesoctl problem list --json | satisfies ".problems[0] | [.id, .cause, .severity, .subject.kind, .subject.id] ==
    [\"machine/$lost\", \"MACHINE\", \"CRITICAL\", \"agent\", \"$lost\"] and
    ([.symptoms[].subject.id] | contains([\"/cache\", \"/ledger/db\"]))"
}
eventually is_listed

# An app starts on an empty volume, and a project's service waits until its volume is deleted.
mesoctl agent gone "$lost" --confirm 127.0.0.1
eventually prints '' mesoctl app exec cache -- ls data
mesoctl volume list --json | satisfies 'map([.app, .state]) | sort == [["/cache", "in-use"], ["/cache", "lost"], ["/ledger:data", "lost"]]'
mesoctl app show ledger/db --json | satisfies '.ready == 0 and .verdict.state == "pending" and .verdict.code == "volume-unavailable"'
mesoctl volume delete ledger:data --confirm ledger:data
eventually prints '' mesoctl app exec ledger/db -- ls data
