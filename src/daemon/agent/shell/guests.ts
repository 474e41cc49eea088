/**
 * Programs that run beside a task, in its container: what a person starts there, or a check. They belong to whoever started them, so the
 * agent's core never hears of them: they are in no checkpoint, and end with their task and with the agent.
 *
 * Invariant: a guest that was launched has exactly one end, and `ended` settles with it.
 */
import { randomUuid } from '../../../base/system/random.js';
import type {
  ContainerCheckpoint,
  Containerizer,
  ContainerSpec,
  ContainerTermination,
} from '../../../runtime/containerizer.js';
import { type Deferred, deferred } from '../../../runtime/deferred.js';

/** What it takes over from the task. */
export interface GuestHost extends Pick<ContainerSpec, 'containerId' | 'environment' | 'user' | 'workingDir'> {
  /** Where its output goes if nobody has its streams. */
  readonly sandboxDir: string;
}

/** The program, and what of its surroundings is not the task's. */
export interface GuestSpec extends Pick<ContainerSpec, 'argv' | 'program' | 'streams'> {
  /** For who has to name it before it is there; default: a new one. */
  readonly containerId?: string | undefined;
  /** Added to the environment of the task. */
  readonly environment?: Readonly<Record<string, string>> | undefined;
  readonly user?: string | undefined;
}

export interface Guest {
  readonly containerId: string;
  readonly ended: Promise<ContainerTermination>;
}

/** It lives off the task's. */
const NO_RESOURCES: Pick<ContainerSpec, 'requests' | 'limits'> = {
  requests: { cpus: 0, memMb: 0, diskMb: 0 },
  limits: {},
};

export class Guests {
  readonly #containerizer: Pick<Containerizer, 'launch'>;
  readonly #ends = new Map<string, Deferred<ContainerTermination>>();

  constructor(containerizer: Pick<Containerizer, 'launch'>) {
    this.#containerizer = containerizer;
  }

  /** `starting`: before its first instruction; if that rejects, it never runs. Throws LAUNCH_FAILED. */
  async launch(
    host: GuestHost,
    { containerId = randomUuid(), environment, user, ...program }: GuestSpec,
    starting: (checkpoint: ContainerCheckpoint) => Promise<void> = () => Promise.resolve(),
  ): Promise<Guest> {
    const end = deferred<ContainerTermination>();
    const spec: ContainerSpec = {
      ...program,
      ...NO_RESOURCES,
      containerId,
      joins: host.containerId,
      environment: { ...host.environment, ...environment },
      user: host.user,
      execUser: user || undefined,
      sandboxDir: host.sandboxDir,
      workingDir: host.workingDir,
    };
    this.#ends.set(containerId, end);
    try {
      await this.#containerizer.launch(spec, starting);
    } catch (error) {
      this.#ends.delete(containerId);
      throw error;
    }
    return { containerId, ended: end.promise };
  }

  /** The containerizer reports the end of a container; false: it is none of these. */
  onTerminated(termination: ContainerTermination): boolean {
    const end = this.#ends.get(termination.containerId);
    this.#ends.delete(termination.containerId);
    end?.resolve(termination);
    return end !== undefined;
  }
}
