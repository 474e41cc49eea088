/** The numbers of signals on Linux. Pure. */

export const SIGINT = 2;
export const SIGKILL = 9;
export const SIGTERM = 15;
/** The first real-time signal that programs can use. */
export const SIGRTMIN = 34;
