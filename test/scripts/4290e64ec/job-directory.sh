#!/bin/bash
# Page jobs, "Directory and output files": a run with --output follows the directory of its caller.
. "$LIBRARY"

mkdir -m 777 project elsewhere
mkdir -m 700 private

cd project || exit
mesoctl job run located -o located.log -- pwd
prints "$PWD" cat located.log
cd ../elsewhere || exit
mesoctl job run located
prints "$PWD" cat located.log

# If the task cannot use that directory, its command does not start.
cd ../private || exit
exits 125 mesoctl job run exported -o result.txt -- "touch $HOME/project/started"
exits 1 test -e "$HOME/project/started"
mesoctl job run exported-to-sandbox -- 'echo 42 >result.txt'
mesoctl task get "$(mesoctl job show exported-to-sandbox --json | jq -er .last_run.task)" result.txt -o .
prints 42 cat result.txt
