#!/bin/bash
# Page volumes, "Move an instance": the data follows, and the old copy stays until it is deleted.
. "$LIBRARY"

mesoctl app run moved --image busybox -v data:/data
mesoctl app exec moved -- sh -c 'touch /data/row; chown 999:7 /data/row; chmod 640 /data/row'
mesoctl volume show moved --json >old.json
target=$(mesoctl agent list -o name | grep -vx "$(jq -r .agent_id old.json)")
exits 6 mesoctl volume export moved in-use.tar.gz

mesoctl app scale moved 0
mesoctl volume export moved | mesoctl volume import moved --agent "$target"
mesoctl app scale moved 1
mesoctl volume list --json | satisfies "map(select(.app == \"/moved\") | [.state, .agent_id == \"$target\"]) |
  sort == [[\"in-use\", true], [\"outdated\", false]]"
mesoctl volume list | has_columns 'APP INSTANCE HOST PATH SIZE STATE ROLE'

mesoctl volume delete "$(jq -r .name old.json)" --confirm moved
prints '999:7 640' mesoctl app exec moved -- stat -c '%u:%g %a' /data/row
