#!/bin/sh
# Starts one member of etcd. A member without data must not vote under its old identity, so if the others already
# have a quorum, it removes that identity and joins as a new member.
set -eu

# The name "etcd" leads to the members that are ready.
ctl() { env -i ETCDCTL_API=3 /usr/bin/etcdctl --endpoints http://etcd:2379 "$@"; }

rejoin() {
  members=$(ctl member list) || return
  old=$(echo "$members" | grep -F "$ETCD_INITIAL_ADVERTISE_PEER_URLS" | cut -d, -f1)
  [ -z "$old" ] || ctl member remove "$old" || return
  ctl member add "$ETCD_NAME" --peer-urls "$ETCD_INITIAL_ADVERTISE_PEER_URLS"
}

if [ ! -d "$ETCD_DATA_DIR/member/wal" ] && ctl endpoint health; then
  # etcd refuses a new member until the others have been connected for five seconds.
  until rejoin; do sleep 1; done
  export ETCD_INITIAL_CLUSTER_STATE=existing
fi
exec etcd
