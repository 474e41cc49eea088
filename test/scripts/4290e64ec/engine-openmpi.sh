#!/bin/bash
# integrations/openmpi/README.md: gang-mpirun starts a process for each CPU of a gang, and forwards the exit status.
. "$LIBRARY"

install "$SOURCE/integrations/openmpi/gang_mpirun.py" gang-mpirun
ln -s "$PYTHON" python3
mpicc.openmpi -x c -o allreduce - <<'EOF'
#include <mpi.h>
#include <stdio.h>
#include <stdlib.h>

int main(int argc, char **argv) {
  int rank, sum;
  MPI_Init(&argc, &argv);
  MPI_Comm_rank(MPI_COMM_WORLD, &rank);
  MPI_Allreduce(&rank, &sum, 1, MPI_INT, MPI_SUM, MPI_COMM_WORLD);
  printf("process %d in member %s: sum %d\n", rank, getenv("MESOCTL_RANK"), sum);
  MPI_Finalize();
  return argc > 1 && rank == 1 ? atoi(argv[1]) : 0;
}
EOF
gang() { mesoctl job run --nodes 2 --mem 256 --env "PATH=$PWD:/usr/bin:/bin" "$@"; }

gang --cpus 2 -- gang-mpirun "$PWD/allreduce" >output
prints "$(printf '0 | process %d in member %d: sum 6\n' 0 0 1 0 2 1 3 1)" sort output
exits 7 gang -- gang-mpirun "$PWD/allreduce" 7
