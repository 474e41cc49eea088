/**
 * The header of a response to WAIT_CONTAINER or WAIT_NESTED_CONTAINER with the number of background processes that were
 * killed when the command exited. It is absent if there were none, and agents up to 0.4.0 never send it.
 */
export const KILLED_PROCESSES_HEADER = 'mesoctl-killed-processes';
