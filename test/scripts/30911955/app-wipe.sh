#!/bin/bash
# Page services, "Persistent volumes": data outlives scaling to 0, but not a wipe.
. "$LIBRARY"

echo '{id: /ledger, cmd: sleep 3600, volumes: {data: 10M}}' >ledger.yaml
mesoctl app deploy ledger.yaml
mesoctl app exec ledger -- touch data/row

mesoctl app scale ledger 0
mesoctl app show ledger --json | tee app.json | satisfies '[.volumes[].state] == ["spare"]'
mesoctl app scale ledger 1
prints row mesoctl app exec ledger -- ls data

mesoctl app wipe "ledger/$(jq -r '.volumes[0].instance | split("instance-")[1][:8]' app.json)" --confirm ledger
eventually prints '' mesoctl app exec ledger -- ls data
