#!/bin/bash
# The Python library's README: a pool outlives a long pause of its program, but not the program or its own job.
. "$LIBRARY"

# The library of the checkout whose command is under test.
PYTHONPATH=$(dirname "$(realpath "$(command -v mesoctl)")")/../clients/python/src
export PYTHONPATH PYTHONDONTWRITEBYTECODE=1

cat >client.py <<'PROGRAM'
import ctypes, os, pathlib, signal, sys, time
import mesoctl

name = sys.argv[1]
started = pathlib.Path(f"{name}.started").absolute()

def square(n):
    started.touch()
    time.sleep(2)
    return n * n

with mesoctl.connect().pool(1, name=name, cpus=0.1) as pool:
    futures = [pool.submit(square, n) for n in (2, 3)]
    while not started.exists():
        time.sleep(0.05)
    if name == "pool-locked":
        ctypes.PyDLL(None).sleep(80)  # This call holds the interpreter lock.
    else:
        os.kill(os.getpid(), signal.SIGSTOP)
    print(*(future.result() for future in futures), pool.submit(square, 4).result())
PROGRAM

declare -A pids
trap 'kill -KILL "${pids[@]}" 2>/dev/null || true' EXIT
for name in locked suspended killed deleted stopped; do
  "$POOL_PYTHON" client.py "pool-$name" >"$name.out" &
  pids[$name]=$!
done
for name in suspended killed deleted stopped; do eventually grep -q 'State:.T' "/proc/${pids[$name]}/status"; done
kill -KILL "${pids[killed]}"
mesoctl job stop pool-stopped
sleep 80
mesoctl job delete pool-deleted --yes
kill -CONT "${pids[suspended]}" "${pids[deleted]}" "${pids[stopped]}"

for name in locked suspended; do
  wait "${pids[$name]}"
  prints '4 9 16' cat "$name.out"
done
for name in deleted stopped; do exits 1 wait "${pids[$name]}"; done
exits 3 mesoctl job show pool-deleted
has_ended() { mesoctl job show "$1" --json | satisfies '.last_run.ended_at != null'; }
for name in locked suspended killed stopped; do eventually has_ended "pool-$name"; done
