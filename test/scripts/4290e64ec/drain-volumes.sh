#!/bin/bash
# Page agents: a drain does not wait for instances with volumes, which return to their data.
# Cluster: own
. "$LIBRARY"

mesoctl app deploy - <<'EOF'
{kind: app, name: store, instances: 2, cmd: "echo start >>data/starts; sleep 3600", volumes: {data: 10M}}
EOF
mapfile -t agents < <(mesoctl agent list -o name)
has_ready() { mesoctl app show store --json | satisfies ".ready == $1"; }

# The second drain stops the last ready instance.
for agent in "${agents[@]}"; do
  mesoctl agent drain "$agent" --dry-run
  mesoctl agent drain "$agent" --yes --json | satisfies '.deadline_expired == false'
done
eventually has_ready 0
mesoctl volume list --json | satisfies 'map(.state) == ["waiting", "waiting"]'

for agent in "${agents[@]}"; do mesoctl agent reactivate "$agent"; done
eventually has_ready 2
eventually prints $'start\nstart' mesoctl app exec store -- cat data/starts

mesoctl agent drain "${agents[0]}" --now --yes
eventually has_ready 1
