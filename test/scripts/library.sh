# shellcheck shell=bash
# Assertions for the scripts. The first command that fails ends a script.
set -Eeuo pipefail
trap 'echo "Failed at line $LINENO of $0: $BASH_COMMAND" >&2' ERR

fail() {
  echo "Failed at line ${BASH_LINENO[-2]} of $0: $*" >&2
  exit 1
}

# prints TEXT COMMAND...: the command succeeds, and its stdout is TEXT.
prints() {
  local output
  output=$("${@:2}") || fail "${*:2} exited with status $?"
  [[ $output == "$1" ]] || fail "${*:2} printed '$output' instead of '$1'"
}

# exits STATUS COMMAND...
exits() {
  local status=0
  "${@:2}" || status=$?
  [[ $status == "$1" ]] || fail "${*:2} exited with status $status instead of $1"
}

# COMMAND --json | satisfies FILTER: the jq filter yields true.
satisfies() {
  local json
  json=$(cat)
  [[ $(jq "$1" <<<"$json") == true ]] || fail "$1 does not hold for $json"
}

# COMMAND | has_columns NAMES: the table starts with these columns. A later release may append others.
has_columns() {
  local header
  header=$(sed -n '1s/  */ /gp')
  [[ "$header " == "$1 "* ]] || fail "the columns are '$header' instead of '$1'"
}

# has_metric PATTERN: a series of the services port matches the extended regular expression, from its start.
has_metric() {
  curl -fsS http://127.0.0.1:8080/metrics/prometheus | grep -E "^$1" || fail "no metric matches $1"
}

# eventually COMMAND...: repeats the command, with growing pauses, until it succeeds.
eventually() {
  local pause
  for pause in {1..15}; do
    if ("$@") 2>/dev/null; then return; fi
    sleep "$pause"
  done
  "$@" || fail "$* never succeeded"
}

# background COMMAND...: runs the command until the script ends. Its process ID is in $!.
background() {
  "$@" &
  trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT
}

# write_server: writes the program ./server, which is server.py of this folder, where every user can run it.
write_server() {
  install "${LIBRARY%/*}/server.py" server
}

digest() {
  echo "sha256:$(sha256sum "$1" | cut -d ' ' -f 1)"
}

# write_image VERSION: writes the files layer and config of BusyBox, with VERSION in the file /version.
write_image() {
  local applet
  mkdir -p root/{bin,etc}
  cp /bin/busybox root/bin
  for applet in cat chmod chown ls sh sleep stat su test touch; do ln -s busybox "root/bin/$applet"; done
  printf '%s\n' root:x:0:0::/:/bin/sh app:x:999:999::/:/bin/sh >root/etc/passwd
  printf '%s\n' root:x:0: app:x:999: >root/etc/group
  echo "$1" >root/version
  tar -C root -cf layer .
  jq -n --arg architecture "$(dpkg --print-architecture)" --arg layer "$(digest layer)" '{
    os: "linux", $architecture, rootfs: {type: "layers", diff_ids: [$layer]},
    config: {Env: ["PATH=/bin"], Cmd: ["sh", "-c", "trap exit TERM; sleep 3600 & wait"]}}' >config
}

# save_image VERSION: prints that image as the archive of "docker save".
save_image() (
  cd "$(mktemp -d -p .)"
  write_image "$1"
  echo '[{"Config": "config", "Layers": ["layer"]}]' >manifest.json
  tar -c manifest.json config layer
)

# push_image REPOSITORY VERSION: pushes that image as REPOSITORY:latest.
push_image() (
  local url=http://$REGISTRY/v2/$1 type=application/vnd.oci.image blob upload
  cd "$(mktemp -d -p .)"
  write_image "$2"
  descriptor() { echo "{mediaType: \"$type.$2\", digest: \"$(digest "$1")\", size: $(stat -c %s "$1")}"; }
  for blob in layer config; do
    upload=$(curl -fsS -X POST -w '%header{location}' "$url/blobs/uploads/")
    curl -fsS -T "$blob" "$upload&digest=$(digest "$blob")"
  done
  jq -n "{schemaVersion: 2, config: $(descriptor config config.v1+json), layers: [$(descriptor layer layer.v1.tar)]}" |
    curl -fsS -X PUT -H "Content-Type: $type.manifest.v1+json" --data-binary @- "$url/manifests/latest"
)
