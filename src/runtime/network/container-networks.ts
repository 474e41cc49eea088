/**
 * Manages container network namespaces: creates and attaches them, and releases them after their last container, also
 * across agent restarts and reboots.
 *
 * Invariants: every attachment is persisted first (state/container-state-store.ts), and a namespace without a record has no
 * containers.
 */

import { setTimeout as delay } from 'node:timers/promises';
import { nextBackoffMs } from '../../base/backoff.js';
import type { Clock } from '../../base/clock.js';
import { getErrorMessage, MesoError } from '../../base/error.js';
import { getOrInsert } from '../../base/get-or-insert.js';
import type { Logger } from '../../base/system/logger.js';
import { pause } from '../../base/system/pause.js';
import { createSharedAbortController } from '../../base/system/shared-signal.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type { ContainerScopes } from '../containerizer.js';
import type { ContainerStateSection, ContainerStateStore } from '../state/container-state-store.js';
import {
  attachInterfaces,
  checkInterfaces,
  detachInterfaces,
  resolveRequestedNetworks,
  type StoredInterface,
} from './interfaces.js';
import { linger } from './linger.js';
import type { NetworkNamespaces } from './namespaces.js';
import type {
  AttachedInterface,
  AttachRequest,
  Network,
  NetworkLimits,
  NetworkLookup,
  RecoveredInterface,
} from './network.js';

/** Initial delay of the exponential backoff for failed detaches. */
const FIRST_RETRY_MS = 1000;
const LAST_RETRY_MS = 300_000;
/** Time for a reset to pass the queue of a rate limit, and for the reply to a peer that challenges it. */
const RESET_DELIVERY_MS = 250;

interface Owner {
  readonly interfaces: readonly StoredInterface[];
  /** The owner's host names. Undefined if the owner runs no process of its own. */
  readonly names?: readonly string[] | undefined;
  readonly role?: NetworkNamespaceMember['role'];
  readonly scopes?: ContainerScopes | undefined;
}

/** A nested container that shares an ancestor's network. */
interface NestedMember {
  readonly ownerId: string;
  readonly names: readonly string[];
  readonly role?: NetworkNamespaceMember['role'];
}

/** A container that runs a process in a network namespace. */
export interface NetworkNamespaceMember {
  readonly containerId: string;
  /** The container that owns the namespace: this one or an ancestor. */
  readonly ownerId: string;
  /** The container's host name, followed by its aliases. */
  readonly names: readonly string[];
  /** The container's role. Undefined if version 0.2.0 started the container. */
  readonly role?: string | undefined;
  /** The scopes to join, if this container is the first in the namespace. */
  readonly scopes?: ContainerScopes | undefined;
  /** The limits of the namespace, if this container is the first in it. */
  readonly limits?: NetworkLimits | undefined;
}

export interface ContainerInterface extends AttachedInterface {
  readonly network: string;
  /** The `NetworkInfo` that the task requested. */
  readonly info: mesos.NetworkInfo;
}

export interface ContainerNetworksSettings {
  readonly networks: NetworkLookup;
  readonly namespaces: NetworkNamespaces;
  readonly stateStore: ContainerStateStore;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class ContainerNetworks {
  readonly #owners: ContainerStateSection<Owner>;
  readonly #nested: ContainerStateSection<NestedMember>;
  /** Owners that have terminated. Nested containers may still use their namespaces. */
  readonly #ended = new Set<string>();
  /** Serializes the operations on each owner's network. */
  readonly #queues = new Map<string, Promise<void>>();
  /** The result of `#linger` for each namespace whose last process has exited. */
  readonly #lingering = new Map<string, Promise<boolean>>();
  readonly #closing = createSharedAbortController();

  private constructor(private readonly settings: ContainerNetworksSettings) {
    this.#owners = settings.stateStore.section('network', parseOwner);
    this.#nested = settings.stateStore.section('network-guest', parseNestedMember);
  }

  static async open(settings: ContainerNetworksSettings): Promise<ContainerNetworks> {
    const opened = new ContainerNetworks(settings);
    const { namespaces } = settings;
    const unused = namespaces.list().filter((containerId) => opened.#owners.find(containerId) === undefined);
    await Promise.all(unused.map((containerId) => namespaces.remove(containerId)));
    await opened.#recover();
    return opened;
  }

  /** Shuts down the manager. Containers stay attached to their networks. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.settings.namespaces.close();
  }

  async #recover(): Promise<void> {
    const { logger, networks } = this.settings;
    const previous = new Map<Network, RecoveredInterface[]>();
    for (const [containerId, { interfaces }] of this.#owners.all())
      for (const { interfaceName, network: name, plan } of interfaces) {
        const network = plan === undefined ? undefined : await networks.find(name, plan);
        if (network === undefined) continue;
        getOrInsert(previous, network, () => []).push({ containerId, interfaceName, plan });
      }
    for (const [network, interfaces] of previous)
      await network.recover?.(interfaces).catch((error) => {
        logger.error(
          { network: network.name, reason: getErrorMessage(error) },
          'failed to recover a network; its containers may have no connectivity',
        );
      });
  }

  users(): readonly NetworkNamespaceMember[] {
    const owners = [...this.#owners.all()].flatMap(([containerId, { names, role }]) =>
      names === undefined ? [] : [{ containerId, ownerId: containerId, names, role }],
    );
    return [...owners, ...[...this.#nested.all()].map(([containerId, member]) => ({ containerId, ...member }))];
  }

  /** Verifies a running container's network and logs any problem. */
  async check(containerId: string): Promise<void> {
    const { logger, namespaces, networks } = this.settings;
    const { interfaces } = this.#owners.find(containerId) ?? { interfaces: [] };
    await checkInterfaces(networks, { containerId, namespacePath: namespaces.find(containerId) }, interfaces).catch(
      (error) => {
        logger.warn(
          { containerId, reason: getErrorMessage(error) },
          'the network check of a recovered container failed',
        );
      },
    );
  }

  /** Returns the owner of a container's network namespace, or undefined for the host network. */
  ownerOf(containerId: string): string | undefined {
    return this.#nested.find(containerId)?.ownerId ?? (this.#owners.find(containerId) && containerId);
  }

  /** Whether a container's namespace has sent or queued anything that a peer has not acknowledged. Never rejects. */
  async hasUnacknowledged(containerId: string): Promise<boolean> {
    const counted = this.settings.namespaces.countUnacknowledged(this.ownerOf(containerId) ?? containerId);
    return counted.then(
      ({ sockets }) => sockets > 0,
      () => false,
    );
  }

  /** Mounts that new containers must unmount so that they do not pin namespaces. */
  get mounts(): readonly string[] {
    return this.settings.namespaces.mounts;
  }

  /** Returns the host name of a namespace's owner, which defaults to its id. */
  hostnameOf(ownerId: string): string {
    return this.#owners.find(ownerId)?.names?.[0] ?? ownerId;
  }

  scopesOf(ownerId: string): ContainerScopes | undefined {
    return this.#owners.find(ownerId)?.scopes;
  }

  get scopeStore(): NetworkLookup['scopes'] {
    return this.settings.networks.scopes;
  }

  /** Returns the attached interfaces in a container's namespace. */
  interfacesOf(containerId: string): readonly ContainerInterface[] {
    const owner = this.#owners.find(this.ownerOf(containerId) ?? containerId);
    return (owner?.interfaces ?? []).flatMap(({ attached, info, network }) =>
      attached === undefined ? [] : [{ ...attached, info, network }],
    );
  }

  /**
   * Joins the owner's network namespace and returns its path. The first container to join determines the networks. Even
   * after a failure, call `leave` for the container and then for the owner. Throws LAUNCH_FAILED.
   */
  async enter(
    { containerId, limits, names, ownerId, role, scopes }: NetworkNamespaceMember,
    wanted: readonly mesos.NetworkInfo[],
    signal?: AbortSignal,
  ): Promise<string> {
    const isOwner = ownerId === containerId;
    // Register first, so that the network is not released concurrently.
    if (!isOwner) await this.#nested.save(containerId, { ownerId, names, role });
    this.#lingering.delete(ownerId);
    await this.#serialize(ownerId, () =>
      this.#provide(ownerId, wanted, isOwner ? { limits, names, role, scopes, signal } : { limits, role, scopes }),
    );
    const path = this.settings.namespaces.find(ownerId);
    if (path !== undefined) return path;
    throw new MesoError('LAUNCH_FAILED', 'the network namespace was removed externally', { details: { ownerId } });
  }

  /**
   * Releases the network of a container that exited or failed to launch; unknown containers are ignored. A detach error
   * is thrown and retried in the background. The last container of a namespace first waits for the delivery of unsent
   * data, but only briefly if `urgent` is aborted or undefined.
   */
  async leave(containerId: string, urgent?: AbortSignal): Promise<void> {
    const member = this.#nested.find(containerId);
    await this.#nested.drop(containerId);
    if (this.#owners.find(containerId) !== undefined) this.#ended.add(containerId);
    else await this.#owners.drop(containerId);
    const ownerId = member?.ownerId ?? containerId;
    await this.#releaseIfUnused(ownerId, urgent).catch((error) => {
      void this.#retry(ownerId);
      throw error;
    });
  }

  async #releaseIfUnused(ownerId: string, urgent?: AbortSignal): Promise<void> {
    const owner = this.#owners.find(ownerId);
    // A task group waits with its last task, so that the group's container can still accept new tasks.
    const hasExited = owner !== undefined && (owner.names === undefined || this.#ended.has(ownerId));
    if (!hasExited || this.#hasNestedMembers(ownerId)) return;
    if (!(await getOrInsert(this.#lingering, ownerId, () => this.#linger(ownerId, urgent)))) return;
    const isUnused = () => this.#ended.has(ownerId) && !this.#hasNestedMembers(ownerId);
    if (isUnused()) await this.#serialize(ownerId, async () => (isUnused() ? this.#release(ownerId) : undefined));
  }

  /**
   * Waits for the delivery of unsent data, and resets the connections that miss the deadline. Resolves to false if the
   * network must stay, for a new container or for the next agent. Never rejects.
   */
  async #linger(ownerId: string, urgent: AbortSignal | undefined): Promise<boolean> {
    const { clock, logger, namespaces } = this.settings;
    const { signal } = this.#closing;
    try {
      const left = await linger({
        clock,
        count: () => namespaces.countUnacknowledged(ownerId),
        pause: (ms) => pause(ms, signal).then(() => !signal.aborted && !this.#hasNestedMembers(ownerId)),
        isUrgent: () => urgent?.aborted ?? true,
      });
      if (left === undefined || this.#hasNestedMembers(ownerId)) return false;
      if (left.bytes === 0) return true;
      logger.warn(
        { containerId: ownerId, ...left },
        'discarding unsent TCP data of an exited container: its peers did not acknowledge the data in time',
      );
      await namespaces.resetUnacknowledged(ownerId);
      await pause(RESET_DELIVERY_MS, signal);
    } catch (error) {
      logger.warn(
        { containerId: ownerId, reason: getErrorMessage(error) },
        'cannot query the TCP sockets of an exited container; its unsent data may be lost',
      );
    }
    return true;
  }

  /** Retries the release without logging, because the caller has reported the first error. */
  async #retry(ownerId: string): Promise<void> {
    const { signal } = this.#closing;
    for (let waitMs = FIRST_RETRY_MS; !signal.aborted; waitMs = nextBackoffMs(waitMs, LAST_RETRY_MS))
      try {
        await delay(waitMs, undefined, { ref: false, signal });
        return await this.#releaseIfUnused(ownerId);
      } catch {
        // Keep retrying. After a shutdown, the next agent start cleans up.
      }
  }

  #hasNestedMembers(ownerId: string): boolean {
    return [...this.#nested.all().values()].some((member) => member.ownerId === ownerId);
  }

  /**
   * Creates and attaches the namespace if needed. Only a sole user passes `signal`, so that a cancelled launch cannot
   * break a shared network.
   */
  async #provide(
    ownerId: string,
    wanted: readonly mesos.NetworkInfo[],
    { limits, names, role, scopes, signal }: Omit<Owner, 'interfaces'> & Pick<AttachRequest, 'limits' | 'signal'>,
  ): Promise<void> {
    const previous = this.#owners.find(ownerId);
    if (previous?.interfaces.every(({ attached }) => attached !== undefined) === true) return;
    // An earlier attach failed, so the network is unused and can be recreated.
    if (previous !== undefined) await this.#release(ownerId);
    const { namespaces, networks } = this.settings;
    const found = await resolveRequestedNetworks(networks, wanted);
    const target = {
      containerId: ownerId,
      namespacePath: await namespaces.make(ownerId),
      role,
      scopes: scopes?.keys,
      privatePorts: scopes?.privatePorts,
      limits,
      signal,
    };
    await attachInterfaces(found, target, (interfaces) =>
      this.#owners.save(ownerId, { interfaces, names, role, scopes }),
    );
  }

  async #release(ownerId: string): Promise<void> {
    const { namespaces, networks } = this.settings;
    const target = { containerId: ownerId, namespacePath: namespaces.find(ownerId) };
    try {
      await detachInterfaces(networks, target, this.#owners.find(ownerId)?.interfaces ?? []);
    } finally {
      // Removing the namespace deletes its interfaces even if the detach failed.
      await namespaces.remove(ownerId);
    }
    this.#ended.delete(ownerId);
    this.#lingering.delete(ownerId);
    await this.#owners.drop(ownerId);
  }

  #serialize(ownerId: string, work: () => Promise<void>): Promise<void> {
    const queued = (this.#queues.get(ownerId) ?? Promise.resolve()).catch(() => undefined).then(work);
    this.#queues.set(ownerId, queued);
    const forget = () => {
      if (this.#queues.get(ownerId) === queued) this.#queues.delete(ownerId);
    };
    queued.then(forget, forget);
    return queued;
  }
}

/** Checks a stored record only shallowly, because the agent is its only writer. */
function parseOwner(stored: unknown): Owner | undefined {
  return hasMember(stored, 'interfaces') ? (stored as unknown as Owner) : undefined;
}

function parseNestedMember(stored: unknown): NestedMember | undefined {
  return hasMember(stored, 'ownerId') ? (stored as unknown as NestedMember) : undefined;
}

function hasMember(stored: unknown, name: string): stored is object {
  return typeof stored === 'object' && stored !== null && name in stored;
}
