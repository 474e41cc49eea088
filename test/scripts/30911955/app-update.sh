#!/bin/bash
# Page services, "Apps" and "Files": each command returns once its change has taken effect.
. "$LIBRARY"

define() { echo "{id: /site/hello, cmd: sleep 3600, ports: {http: 0}, env: {MODE: $1}}" >hello.yaml; }

define slow
mesoctl app deploy hello.yaml
mesoctl app scale hello 2
define fast
mesoctl app deploy hello.yaml
prints 'fast /site/hello nobody' mesoctl app exec hello -- sh -c 'echo $MODE $MARATHON_APP_ID $(id -un)'
mesoctl app show hello --json |
  satisfies '[.state, .wanted, .ready, .cpus, .mem_mb, (.addresses | length)] == ["running", 2, 2, 1, 128, 2]'
mesoctl app list | has_columns 'APP STATE READY CPU MEM ADDRESS AGE'

mesoctl app rollback hello
prints slow mesoctl app exec hello -- printenv MODE
mesoctl app delete hello --yes
exits 3 mesoctl app show hello
