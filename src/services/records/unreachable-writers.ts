/** The stored record of a task that may still write to a driver volume although its agent is unreachable. */

export interface UnreachableWriter {
  readonly taskId: string;
  /** The task's app, which may have been deleted since. */
  readonly appId: string;
  readonly agentId: string;
  readonly host: string;
  /** The `id` of each driver volume that the task can write. */
  readonly volumeIds: readonly string[];
}

/** An unreachable task that keeps an app from launching, and the name of the protected volume that both would write. */
export interface AwaitedWriter extends Pick<UnreachableWriter, 'agentId' | 'host'> {
  readonly volume: string;
}
