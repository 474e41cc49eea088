#!/bin/sh
':' //; heap=; if [ "$1 $2" = 'master start' ]; then heap=$(self=$(readlink -f -- "$0") && . "${self%/*}/heap-flags.sh" && heap_flags); fi
':' //; export MESOCTL_OPEN_FILES="$(ulimit -Sn)" MESOCTL_CA_CERTS="$NODE_EXTRA_CA_CERTS"; unset NODE_EXTRA_CA_CERTS; exec node $heap -- "$0" "$@"
// The shell runs the lines above to start Node; in JavaScript they do nothing. Without "--", Node would consume --env-file
// at any position. The open file limit is saved because Node raises it and tasks should inherit the original. Loading
// extra CA certificates takes longer than most commands, so they are loaded on demand
// (runtime/fetcher/trusted-certificates.ts).
if (process.env.MESOCTL_CA_CERTS) process.env.NODE_EXTRA_CA_CERTS = process.env.MESOCTL_CA_CERTS;
delete process.env.MESOCTL_CA_CERTS;
const { start } = await import('../dist/cli/start.js');
await start();
