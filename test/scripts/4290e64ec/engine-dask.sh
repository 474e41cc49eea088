#!/bin/bash
# integrations/dask/README.md: a cluster computes on runs with the default settings, and deletes its job when it closes.
. "$LIBRARY"

cat >compute.py <<'END'
import subprocess

from dask_mesoctl import MesoctlCluster

loopback = {"host": "127.0.0.1"}
with MesoctlCluster(scheduler_options=loopback, worker_options=loopback) as cluster, cluster.get_client() as client:
    cluster.scale(1)
    client.wait_for_workers(1)
    with open("job.json", "w") as job:
        subprocess.run(["mesoctl", "job", "show", cluster.name, "--json"], stdout=job, check=True)
    squares = client.map(lambda n: n * n, range(10))
    print(client.submit(sum, squares).result(), list(client.nthreads().values()), cluster.scheduler_address[:4])
END
PYTHONPATH=$SOURCE/clients/python/src:$SOURCE/integrations/dask/src prints '285 [1] tls:' "$DASK_PYTHON" -B compute.py
satisfies '(.id | startswith("dask-")) and (.definition.run | .cpus == 1 and .mem == 1024 and .preemptible)' <job.json
eventually exits 3 mesoctl job show "$(jq -r .id job.json)"
