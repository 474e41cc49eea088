/**
 * Tracks the containers that a monitor polls, and notifies their watchers when they exceed their allocation. Nested
 * containers are charged to the top-level one, whose resources cover both.
 */

import { getOrInsert } from '../../base/get-or-insert.js';
import { deferred } from '../../base/system/deferred.js';
import type { ContainerResources, RunningContainer } from '../isolators/isolator.js';

type Member = Pick<RunningContainer, 'containerId' | 'cgroup' | 'within'>;

interface TopLevelContainer {
  readonly sandboxDir: string;
  /** The allocated resources, if known. */
  readonly resources: ContainerResources | undefined;
}

/** A top-level container and its running members. */
export interface WatchedGroup extends TopLevelContainer {
  readonly containerId: string;
  readonly members: readonly Member[];
}

export class WatchedContainers<Excess> {
  /** Top-level containers by id. */
  readonly #topLevel = new Map<string, TopLevelContainer>();
  readonly #running = new Map<string, { readonly member: Member; readonly report: (excess: Excess) => void }>();

  /** `begin` starts polling. It is called on every `enter`, so it must be idempotent. */
  constructor(private readonly begin: () => void) {}

  get isEmpty(): boolean {
    return this.#topLevel.size === 0;
  }

  /** Registers a top-level container. Idempotent. */
  enter(containerId: string, top: TopLevelContainer): void {
    if (!this.#topLevel.has(containerId)) this.#topLevel.set(containerId, top);
    this.begin();
  }

  resize(containerId: string, resources: ContainerResources): void {
    const top = this.#topLevel.get(containerId);
    if (top !== undefined) this.#topLevel.set(containerId, { ...top, resources });
  }

  leave(containerId: string): void {
    this.#topLevel.delete(containerId);
  }

  find(containerId: string): TopLevelContainer | undefined {
    return this.#topLevel.get(containerId);
  }

  /** Resolves with a reported excess, or with undefined when the container terminates. */
  watch(container: RunningContainer): Promise<Excess | undefined> {
    const { containerId } = container;
    const excess = deferred<Excess | undefined>();
    this.#running.set(containerId, { member: container, report: excess.resolve });
    void container.ended.then(() => {
      this.#running.delete(containerId);
      excess.resolve(undefined);
    });
    return excess.promise;
  }

  groups(): readonly WatchedGroup[] {
    const inside = new Map<string, Member[]>();
    for (const { member } of this.#running.values()) {
      const top = this.#topOf(member);
      getOrInsert(inside, top, () => []).push(member);
    }
    return [...this.#topLevel].map(([containerId, top]) => ({
      containerId,
      ...top,
      members: inside.get(containerId) ?? [],
    }));
  }

  /** Reports the excess to every member of the group. */
  report({ members }: WatchedGroup, excess: Excess): void {
    for (const { containerId } of members) this.#running.get(containerId)?.report(excess);
  }

  #topOf({ containerId, within }: Member): string {
    if (within === undefined) return containerId;
    const parent = this.#running.get(within.containerId);
    return parent === undefined ? within.containerId : this.#topOf(parent.member);
  }
}
