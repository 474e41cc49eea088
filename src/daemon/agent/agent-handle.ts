/** The handle that controls a running agent. */

/** The reason why an agent exited. */
export type AgentExitReason =
  /** Stopped by `stop`, `stopTasks` or the abort signal. The next start recovers the containers that still run. */
  | { readonly kind: 'stopped' }
  /** Stopped by `unregister`. The master was notified and the tasks were killed. The next start is a new agent. */
  | { readonly kind: 'unregistered' }
  /**
   * Shut down by the master (marked gone, machine down or refused). The tasks were killed. An operator should
   * investigate.
   */
  | { readonly kind: 'shut-down'; readonly message: string }
  /** The checkpoint or another essential component failed. Containers keep running. */
  | { readonly kind: 'failed'; readonly error: Error };

export interface AgentHandle {
  readonly ip: string;
  /** The bound port, even if port 0 was requested. */
  readonly port: number;
  /** The agent's URL, as `http://ip:port`. */
  readonly url: string;
  /** The active isolators, named as in --isolation. */
  readonly isolation: readonly string[];
  /** Undefined until a master admits the agent. */
  readonly agentId: string | undefined;
  /** Whether the agent is registered and still connected to the master. */
  readonly isRegistered: boolean;
  /** Resolves when a master has admitted this agent; never rejects (see `ended`). */
  readonly registered: Promise<string>;
  /** Resolves once, when the agent is down and everything it held is released. Never rejects. */
  readonly ended: Promise<AgentExitReason>;
  /** Stops the agent and leaves containers running, as on SIGTERM. Resolves after shutdown. */
  stop(): Promise<void>;
  /** Stops the tasks with their grace periods and exits, keeping the agent id, as on SIGUSR2. `ended` resolves afterwards. */
  stopTasks(): void;
  /** Notifies the master, kills the tasks, discards the agent id and exits, as on SIGUSR1. */
  unregister(): Promise<void>;
}
