/**
 * What a caller may do to apps and jobs: the levels of accounts and their bounds, as the master judges those who run tasks themselves. Pure.
 *
 * Invariant: nobody gets more by way of an app than by running its tasks as a framework of their own.
 */
import type { Caller } from '../../security/caller.js';
import { isRoleOf } from '../../security/rules/matching.js';
import type { AppContainer } from '../spec/app-spec.js';
import type { PodSpec } from '../spec/pod-spec.js';

/** What of an app or a job matters here. */
export interface Guarded {
  readonly role: string;
  readonly user?: string | undefined;
  readonly container?: AppContainer | undefined;
  readonly pod?: PodSpec | undefined;
}

export class Rights {
  constructor(
    readonly caller: Caller,
    /** Whom tasks run as that name nobody. */
    readonly defaultUser: string,
  ) {}

  /** Also what belongs to no app, such as the stream of all events. */
  get seesAll(): boolean {
    return this.caller.roles === undefined;
  }

  get mayChange(): boolean {
    return this.caller.level !== 'view';
  }

  maySee({ role }: Guarded): boolean {
    const { roles } = this.caller;
    return roles === undefined || roles.some((bound) => isRoleOf(bound, role));
  }

  /** Why the caller may not have this run; undefined: they may. */
  refusalOf(wanted: Guarded): string | undefined {
    const { runAs } = this.caller;
    if (!this.mayChange) return `this takes level operate, and ${this.#name} has level view`;
    if (!this.maySee(wanted)) return `${this.#name} may not use role ${wanted.role}`;
    if (runAs === undefined) return undefined;
    const { container, pod, user: common = this.defaultUser } = wanted;
    const users = pod?.containers.map(({ user = common }) => user) ?? [common];
    const other = users.find((user) => !runAs.includes(user));
    if (other !== undefined) return `${this.#name} may not run tasks as ${other}`;
    // With these a program can be as good as root.
    const isAsRoot =
      container?.type === 'DOCKER' || (pod?.containers ?? [container]).some((one) => one?.linuxInfo !== undefined);
    if (isAsRoot && !runAs.includes('root'))
      return `${this.#name} may not run tasks as root, which containers of a Docker engine and linuxInfo take`;
    return undefined;
  }

  get #name(): string {
    return this.caller.principal ?? 'whoever asks';
  }
}
