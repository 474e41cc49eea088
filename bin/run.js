#!/bin/sh
':' //; export MESOCTL_OPEN_FILES="$(ulimit -Sn)" MESOCTL_CA_CERTS="$NODE_EXTRA_CA_CERTS"; unset NODE_EXTRA_CA_CERTS; exec node -- "$0" "$@"
// The shell runs the line above to start Node; in JavaScript it is a no-op. Without "--", Node would consume --env-file
// at any position. The open file limit is saved because Node raises it and tasks should inherit the original. Loading
// extra CA certificates takes longer than most commands, so they are loaded on demand
// (runtime/fetcher/trusted-certificates.ts).
if (process.env.MESOCTL_CA_CERTS) process.env.NODE_EXTRA_CA_CERTS = process.env.MESOCTL_CA_CERTS;
delete process.env.MESOCTL_CA_CERTS;
const { start } = await import('../dist/cli/start.js');
await start();
