#!/bin/sh
# Succeeds if this member has the current data, and its Sentinel could take part in a failover.
set -eu

sentinel() { valkey-cli -p 26379 sentinel "$@"; }
field() { sentinel primary main | awk -v name="$1" 'key == name {print} {key = $0}'; }
others=$(($(echo $MEMBERS | wc -w) - 1))

sentinel ckquorum main | grep -q ^OK
[ "$(field num-other-sentinels)" -ge $others ]
[ "$(field num-slaves)" -ge $others ]
if [ "$(field ip)" = "$MEMBER" ]; then
  valkey-cli info replication | grep -q ^role:master
else
  [ "$(valkey-cli info replication | grep -cE '^(master_link_status:up|slave_priority:100)')" = 2 ]
fi
