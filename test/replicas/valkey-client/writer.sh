#!/bin/sh
# Adds five numbers a second to the set "written", and records those that the primary and a replica have acknowledged.
cli() { timeout 2 valkey-cli "$@" 2>/dev/null; }

id=0
primary=
while sleep 0.2; do
  id=$((id + 1))
  [ -n "$primary" ] ||
    primary=$(cli -h "valkey-$((id % 3))" -p 26379 sentinel get-primary-addr-by-name main | head -n 1)
  [ -n "$primary" ] || continue
  # shellcheck disable=SC2046
  set -- $(printf 'SADD written %s\nWAIT 1 1000\nTIME\n' $id | cli -h "$primary")
  case "$# $1 $2" in
    '4 1 '[12]) echo "$id $(($3 * 1000 + $4 / 1000))" >>/records/valkey ;;
    *) primary= ;;
  esac
done
