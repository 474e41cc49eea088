#!/bin/bash
# Page operations, "Commands of the client": the output and exit status of a task, and of a failed command.
. "$LIBRARY"

prints '$HOME; x' mesoctl task launch -- echo '$HOME; x'
exits 3 mesoctl task launch -- 'echo out; echo err >&2; exit 3' >stdout 2>stderr
prints out cat stdout
grep -x err stderr

exits 2 mesoctl task launch --cpus many -- true
exits 3 mesoctl task show no-such-task --json 2>error.json
satisfies '.error.exit == 3' <error.json
