/** Classifies the errors and warnings of the Docker daemon, which have no codes. Pure. */

/** Whether Docker has rejected the API version of a request. */
export function isWrongApiVersion(message: string): boolean {
  return /client version \S+ is too (old|new)/.test(message);
}

/** Whether a registry has refused a pull because of missing or wrong credentials. */
export function isPullDenied(message: string): boolean {
  return /\b(access denied|unauthorized|authentication required|no basic auth credentials)\b/.test(message);
}

/** Returns the resource limit that Docker cannot enforce according to a warning, such as "memory limit". */
export function unsupportedLimitIn(warning: string): string | undefined {
  return /\bNo (memory limit|cpu shares|cpu cfs quota|pids limit) support\b/i.exec(warning)?.[1];
}
