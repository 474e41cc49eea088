/** Routes each container exit to its owner: an exec session, an API client's container, or the core. */
import type { ContainerTermination } from '../../../runtime/containerizer.js';
import type { AgentShell } from '../shell/agent-shell.js';
import type { AgentComponents } from './components.js';

export class TerminationRouter {
  readonly #agent: AgentComponents;
  /** Container exits reported before the core finished recovery. */
  readonly #pending: { readonly termination: ContainerTermination; readonly handled: () => void }[] = [];

  constructor(agent: AgentComponents) {
    this.#agent = agent;
  }

  /** Handles a container exit. Resolves once it is durable. */
  onTerminated(termination: ContainerTermination): Promise<void> {
    this.#agent.images.recordUse(termination.containerId);
    const processed = this.#routeTermination(termination);
    const release = () => this.#agent.images.release(termination.containerId);
    processed.then(release, release);
    return processed;
  }

  /** Publishes the exits that were reported during recovery. */
  flush(shell: AgentShell): void {
    // An agent before 0.4.0 has not recorded the images of its tasks.
    this.#agent.images.recordUse();
    for (const { handled, termination } of this.#pending.splice(0))
      this.#publishTermination(shell, termination).then(handled, () => undefined);
  }

  #routeTermination(termination: ContainerTermination): Promise<void> {
    if (this.#agent.execProcesses?.onTerminated(termination) === true) return Promise.resolve();
    const handledByClient = this.#agent.clientContainers?.onTerminated(termination);
    if (handledByClient !== undefined) return handledByClient;
    if (this.#agent.shell?.hasRecovered === true) return this.#publishTermination(this.#agent.shell, termination);
    return new Promise((handled) => this.#pending.push({ termination, handled }));
  }

  /** Reports an exit to the core and to waiting clients. Resolves once the core has processed it. */
  #publishTermination(shell: AgentShell, termination: ContainerTermination): Promise<void> {
    const processed = shell.onTerminated(termination);
    this.#agent.exits.record(termination, processed);
    return processed;
  }
}
