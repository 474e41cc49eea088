/* Sums RANK + 1 over all processes. Each prints the result and the gang member in which it runs. */
#include <mpi.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

int main(int argc, char **argv) {
  int rank, size, sum;
  MPI_Init(&argc, &argv);
  MPI_Comm_rank(MPI_COMM_WORLD, &rank);
  MPI_Comm_size(MPI_COMM_WORLD, &size);
  int value = rank + 1;
  MPI_Allreduce(&value, &sum, 1, MPI_INT, MPI_SUM, MPI_COMM_WORLD);
  const char *member = getenv("MESOCTL_RANK");
  printf("process %d of %d in member %s: sum %d\n", rank, size, member ? member : "-", sum);
  /* With MPICH 4.0 over TCP, MPI_Finalize can hang if another process is still in an earlier MPI call. */
  sleep(1);
  MPI_Finalize();
  return 0;
}
