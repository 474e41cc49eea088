#!/bin/sh
# Runs one member: a Valkey server, and a Sentinel beside it. The container exits when either of them does.
set -eu

# Sentinel rewrites this file whenever its state changes.
STATE=/data/sentinel.conf
OTHERS=$(printf '%s\n' $MEMBERS | grep -vx "$MEMBER")
QUORUM=$(($(echo $MEMBERS | wc -w) / 2 + 1))

cli() { timeout 2 valkey-cli "$@" 2>/dev/null; }
has_info() { cli info replication | grep -q "^$1"; }

# Prints "EPOCH PRIMARY" for each Sentinel that answers, and for the saved state. Every failover raises the epoch.
list_primaries() {
  for other in $OTHERS; do
    cli -h "$other" -p 26379 sentinel primary main |
      awk 'key == "ip" {name = $0} key == "config-epoch" {print $0, name} {key = $0}'
  done
  if [ -e $STATE ]; then
    awk '$2 == "monitor" {name = $4} $2 == "config-epoch" {epoch = $4} END {print epoch, name}' $STATE
  else
    echo "0 ${MEMBERS%% *}"
  fi
}

are_others_empty() {
  for other in $OTHERS; do
    info=$(cli -h "$other" info persistence keyspace) || return 1
    echo "$info" | grep -q '^loading:0' || return 1
    if echo "$info" | grep -q '^db[0-9]'; then return 1; fi
  done
}

# Replicas copy their primary, so an empty member may start as the primary only if all the others are empty too.
choose_primary() {
  while :; do
    newest=$(list_primaries | sort -n | tail -n 1)
    epoch=${newest% *} primary=${newest#* }
    if [ "$primary" != "$MEMBER" ] || [ -d /data/appendonlydir ] || are_others_empty; then return; fi
    echo "$MEMBER is empty: waiting until another member is promoted, or all the others report that they are empty"
    sleep 1
  done
}

# Only Sentinel's state is kept from the old file, so that a release can change the settings.
write_sentinel_config() {
  {
    if [ -e $STATE ]; then
      grep -E '^sentinel (monitor|myid|(config|leader|current)-epoch|known-[a-z]+) ' $STATE
    else
      echo "sentinel monitor main $primary 6379 $QUORUM"
      echo "sentinel config-epoch main $epoch"
    fi
    cat /etc/valkey/sentinel.conf
    echo "sentinel announce-ip $MEMBER"
    echo "sentinel auth-pass main \"$VALKEYCLI_AUTH\""
    echo "requirepass \"$VALKEYCLI_AUTH\""
  } >$STATE.new
  sync $STATE.new
  mv $STATE.new $STATE
  sync /data
}

write_server_config() {
  {
    cat /etc/valkey/valkey.conf
    echo "replica-announce-ip $MEMBER"
    echo "primaryauth \"$VALKEYCLI_AUTH\""
    echo "requirepass \"$VALKEYCLI_AUTH\""
    [ "$primary" = "$MEMBER" ] || echo "replicaof $primary 6379"
  } >/tmp/valkey.conf
}

is_failing_over() { cli -p 26379 sentinel primary main | grep -q failover_in_progress; }

# A coordinated failover pauses writes until a replica has caught up. The 20 s leave time to exit before SIGKILL.
hand_over() {
  deadline=$(($(date +%s) + 20))
  while [ "$(date +%s)" -lt $deadline ]; do
    if ! is_failing_over; then
      has_info role:master && has_info 'slave[0-9]' || return 0
      cli -p 26379 sentinel failover main coordinated || true
    fi
    sleep 0.2
  done
}

umask 077
trap exit TERM
choose_primary
write_sentinel_config
write_server_config

is_stopping=false
trap 'is_stopping=true' TERM
valkey-server /tmp/valkey.conf &
server=$!
valkey-server $STATE --sentinel &
sentinel=$!

is_promotable=false
while ! $is_stopping && kill -0 $server && kill -0 $sentinel; do
  if ! $is_promotable && has_info master_link_status:up; then
    cli config set replica-priority 100 | grep -q OK && is_promotable=true
  fi
  sleep 0.5
done

if $is_stopping; then hand_over; fi
kill $server $sentinel 2>/dev/null || true
wait
# The status is 1 if the server or Sentinel exited by itself.
$is_stopping
