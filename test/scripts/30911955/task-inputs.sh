#!/bin/bash
# Page tasks: the stdin, variables, memory and sandbox of a task.
. "$LIBRARY"

printf 'a\nb\n' | prints 2 mesoctl task launch -i -- wc -l

printf '%s\n' 'A="$HOME"' B=file >variables
mesoctl task launch --name inputs --env-file variables -e B=flag -- 'echo "$A $B" >~/result'
prints '$HOME flag' mesoctl task get inputs result -o -
mesoctl task show inputs --json | satisfies '.resources | .cpus == 0.1 and .mem_mb == 256'
