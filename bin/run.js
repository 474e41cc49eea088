#!/bin/sh
':' //; heap=; if [ "$1 $2" = 'master start' ]; then heap=$(self=$(readlink -f -- "$0") && . "${self%/*}/heap-flags.sh" && heap_flags); fi
':' //; export MESOCTL_OPEN_FILES="$(ulimit -Sn)" MESOCTL_CA_CERTS="$NODE_EXTRA_CA_CERTS"; unset NODE_EXTRA_CA_CERTS; exec node $heap -- "$0" "$@"
// The shell runs the lines above to start Node; in JavaScript they do nothing. Without "--", Node would consume --env-file
// at any position. The open file limit is saved because Node raises it and tasks should inherit the original. Loading
// extra CA certificates takes longer than most commands, so they are loaded on demand
// (net/trusted-certificates.ts).
if (process.env.MESOCTL_CA_CERTS) process.env.NODE_EXTRA_CA_CERTS = process.env.MESOCTL_CA_CERTS;
delete process.env.MESOCTL_CA_CERTS;
// Every command calls process.exit. If the event loop empties first, the status is Node's for an unsettled top-level await.
process.once('beforeExit', () => process.exit(13));
// This directory is CommonJS (package.json), so that Node does not start its ES module loader.
void require('../dist/cli/start.cjs').start();
