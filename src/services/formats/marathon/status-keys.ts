/** The keys that Marathon's responses add to a definition. Requests and files may contain them, so that a response can be sent back. Pure. */

const STATUS_KEYS: ReadonlySet<string> = new Set([
  ...['tasks', 'tasksStaged', 'tasksRunning', 'tasksHealthy', 'tasksUnhealthy', 'tasksStats', 'taskStats'],
  ...['deployments', 'lastTaskFailure', 'readinessCheckResults', 'version', 'versionInfo'],
]);

export function withoutStatusKeys(json: object): Readonly<Record<string, unknown>> {
  return Object.fromEntries(Object.entries(json).filter(([key]) => !STATUS_KEYS.has(key)));
}
