/* Copies the output of a Docker container from an attach connection to its sandbox. */
#ifndef MESOCTL_DOCKER_OUTPUT_H
#define MESOCTL_DOCKER_OUTPUT_H

#define DOCKER_OUTPUT_ARGS 5
/* `args` are: sandbox, maximum file size, number of old files, "raw" or "framed", and the init process's record. */
int copy_docker_output(char *args[]);

#endif
