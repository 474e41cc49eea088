#!/bin/sh
# Starts one member of etcd. A member without data must not vote under its old identity, so if the others already
# have a quorum, it removes that identity and joins as a new member.
set -eu
trap exit TERM

# Inside a member, the name "etcd" leads to that member itself, so this lists all members.
endpoints=$(echo "$ETCD_INITIAL_CLUSTER" | sed 's/[^,]*=//g; s/:2380/:2379/g')
ctl() { env -i ETCDCTL_API=3 /usr/bin/etcdctl --endpoints "$endpoints" --command-timeout 3s "$@"; }

rejoin() {
  members=$(ctl member list) || return
  old=$(echo "$members" | grep -F "$ETCD_INITIAL_ADVERTISE_PEER_URLS" | cut -d, -f1)
  [ -z "$old" ] || ctl member remove "$old" || return
  ctl member add "$ETCD_NAME" --peer-urls "$ETCD_INITIAL_ADVERTISE_PEER_URLS"
}

# A read succeeds only with a quorum.
if [ ! -d "$ETCD_DATA_DIR/member/wal" ] && ctl get quorum; then
  # etcd refuses a new member until the others have been connected for five seconds.
  until rejoin; do sleep 1; done
  export ETCD_INITIAL_CLUSTER_STATE=existing
fi
exec etcd
