/** One megabyte as Mesos counts it, which is a mebibyte. */
export const BYTES_PER_MB = 1024 * 1024;
