/**
 * Who has a network of his own: makes its namespace, attaches that, and gives all back once nobody is in it any more, also what an earlier agent
 * made, or an earlier boot.
 *
 * Invariants: nothing is attached that is not written down (container-memory.ts); a namespace that is not has nobody in it.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { MesoError, messageOf } from '../../base/error.js';
import type { Logger } from '../../base/system/logger.js';
import { sharedController } from '../../base/system/shared-signal.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type { ContainerMemory, MemoryPart } from '../container-memory.js';
import { attachAll, checkAll, detachAll, findWanted, type KeptInterface } from './interfaces.js';
import type { NetworkNamespaces } from './namespaces.js';
import type { AttachedInterface, EarlierInterface, Network, Networks } from './network.js';

/** Between attempts to detach, each twice as long as the last. */
const FIRST_RETRY_MS = 1000;
const LAST_RETRY_MS = 300_000;

interface Owner {
  readonly interfaces: readonly KeptInterface[];
  /** What its program can be called; undefined: it has none. */
  readonly names?: readonly string[] | undefined;
}

/** In the network of a container around it. */
interface Guest {
  readonly ownerId: string;
  readonly names: readonly string[];
}

/** A container with a program. */
export interface NetworkUser {
  readonly containerId: string;
  /** Whose network it is in: its own, or that of one around it. */
  readonly ownerId: string;
  /** What it can be called; the first one is its host name. */
  readonly names: readonly string[];
}

export interface OwnInterface extends AttachedInterface {
  readonly network: string;
  /** As it was asked for. */
  readonly info: mesos.NetworkInfo;
}

export interface ContainerNetworksSettings {
  readonly networks: Networks;
  readonly namespaces: NetworkNamespaces;
  readonly memory: ContainerMemory;
  readonly logger: Logger;
}

export class ContainerNetworks {
  readonly #owners: MemoryPart<Owner>;
  readonly #guests: MemoryPart<Guest>;
  /** Owners that ended; others may still be in their network. */
  readonly #ended = new Set<string>();
  /** What happens to one network happens in turn. */
  readonly #turns = new Map<string, Promise<void>>();
  readonly #closing = sharedController();

  private constructor(private readonly settings: ContainerNetworksSettings) {
    this.#owners = settings.memory.part('network', parseOwner);
    this.#guests = settings.memory.part('network-guest', parseGuest);
  }

  static async open(settings: ContainerNetworksSettings): Promise<ContainerNetworks> {
    const opened = new ContainerNetworks(settings);
    const { namespaces } = settings;
    const unused = namespaces.list().filter((containerId) => opened.#owners.find(containerId) === undefined);
    await Promise.all(unused.map((containerId) => namespaces.remove(containerId)));
    await opened.#recover();
    return opened;
  }

  /** Containers keep their networks. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.settings.namespaces.close();
  }

  async #recover(): Promise<void> {
    const { logger, networks } = this.settings;
    const earlier = new Map<Network, EarlierInterface[]>();
    for (const [containerId, { interfaces }] of this.#owners.all())
      for (const { interfaceName, network: name, plan } of interfaces) {
        const network = plan === undefined ? undefined : await networks.find(name, plan);
        if (network === undefined) continue;
        const known = earlier.get(network) ?? [];
        earlier.set(network, known);
        known.push({ containerId, interfaceName, plan });
      }
    for (const [network, interfaces] of earlier)
      await network.recover?.(interfaces).catch((error) => {
        logger.error({ network: network.name, reason: messageOf(error) }, 'a network may not work for its containers');
      });
  }

  users(): readonly NetworkUser[] {
    const owners = [...this.#owners.all()].flatMap(([containerId, { names }]) =>
      names === undefined ? [] : [{ containerId, ownerId: containerId, names }],
    );
    return [...owners, ...[...this.#guests.all()].map(([containerId, guest]) => ({ containerId, ...guest }))];
  }

  /** Of one that runs: what is wrong with its network is told in the log. */
  async check(containerId: string): Promise<void> {
    const { logger, namespaces, networks } = this.settings;
    const { interfaces } = this.#owners.find(containerId) ?? { interfaces: [] };
    await checkAll(networks, { containerId, namespacePath: namespaces.find(containerId) }, interfaces).catch(
      (error) => {
        logger.warn({ containerId, reason: messageOf(error) }, 'the network of a container is not as it was made');
      },
    );
  }

  /** Whose network a container is in; undefined: the machine's. */
  ownerOf(containerId: string): string | undefined {
    return this.#guests.find(containerId)?.ownerId ?? (this.#owners.find(containerId) && containerId);
  }

  /** Mounts that containers are not to keep in use. */
  get mounts(): readonly string[] {
    return this.settings.namespaces.mounts;
  }

  /** What the owner of a network calls itself. */
  hostnameOf(ownerId: string): string {
    return this.#owners.find(ownerId)?.names?.[0] ?? ownerId;
  }

  /** Those that a container sees. */
  interfacesOf(containerId: string): readonly OwnInterface[] {
    const owner = this.#owners.find(this.ownerOf(containerId) ?? containerId);
    return (owner?.interfaces ?? []).flatMap(({ attached, info, network }) =>
      attached === undefined ? [] : [{ ...attached, info, network }],
    );
  }

  /**
   * Returns the file of its network namespace. What that is attached to is asked for by the first one in it. Whatever comes of it, `leave` is to be
   * called for both, the owner last. Throws LAUNCH_FAILED.
   */
  async enter(
    { containerId, names, ownerId }: NetworkUser,
    wanted: readonly mesos.NetworkInfo[],
    signal?: AbortSignal,
  ): Promise<string> {
    const isOwner = ownerId === containerId;
    // At once, so that nobody takes the network away meanwhile.
    if (!isOwner) await this.#guests.keep(containerId, { ownerId, names });
    await this.#inTurn(ownerId, () => this.#provide(ownerId, wanted, isOwner ? { names, signal } : {}));
    const path = this.settings.namespaces.find(ownerId);
    if (path !== undefined) return path;
    throw new MesoError('LAUNCH_FAILED', 'somebody removed the network namespace', { details: { ownerId } });
  }

  /** It has ended, or never began; one that never entered is none of ours. Throws what keeps it from detaching, which is tried again later. */
  async leave(containerId: string): Promise<void> {
    const guest = this.#guests.find(containerId);
    await this.#guests.drop(containerId);
    if (this.#owners.find(containerId) !== undefined) this.#ended.add(containerId);
    else await this.#owners.drop(containerId);
    const ownerId = guest?.ownerId ?? containerId;
    await this.#releaseIfOver(ownerId).catch((error) => {
      void this.#retry(ownerId);
      throw error;
    });
  }

  async #releaseIfOver(ownerId: string): Promise<void> {
    const isOver = () => this.#ended.has(ownerId) && !this.#hasGuests(ownerId);
    if (isOver()) await this.#inTurn(ownerId, async () => (isOver() ? this.#release(ownerId) : undefined));
  }

  /** Without further words: whoever asked for it has told why it failed. */
  async #retry(ownerId: string): Promise<void> {
    const { signal } = this.#closing;
    for (let waitMs = FIRST_RETRY_MS; !signal.aborted; waitMs = Math.min(2 * waitMs, LAST_RETRY_MS))
      try {
        await delay(waitMs, undefined, { ref: false, signal });
        return await this.#releaseIfOver(ownerId);
      } catch {
        // It may be for the next agent.
      }
  }

  #hasGuests(ownerId: string): boolean {
    return [...this.#guests.all().values()].some((guest) => guest.ownerId === ownerId);
  }

  /** `signal`: only of who has it alone, or one that is not wanted any more would take it from others. */
  async #provide(
    ownerId: string,
    wanted: readonly mesos.NetworkInfo[],
    { names, signal }: { readonly names?: readonly string[]; readonly signal?: AbortSignal | undefined },
  ): Promise<void> {
    const earlier = this.#owners.find(ownerId);
    if (earlier?.interfaces.every(({ attached }) => attached !== undefined) === true) return;
    // Somebody else in it had no luck, and nobody could use it so far.
    if (earlier !== undefined) await this.#release(ownerId);
    const { namespaces, networks } = this.settings;
    const found = await findWanted(networks, wanted);
    const place = { containerId: ownerId, namespacePath: await namespaces.make(ownerId), signal };
    await attachAll(found, place, (interfaces) => this.#owners.keep(ownerId, { interfaces, names }));
  }

  async #release(ownerId: string): Promise<void> {
    const { namespaces, networks } = this.settings;
    const place = { containerId: ownerId, namespacePath: namespaces.find(ownerId) };
    try {
      await detachAll(networks, place, this.#owners.find(ownerId)?.interfaces ?? []);
    } finally {
      // With it go its interfaces, whatever else is left.
      await namespaces.remove(ownerId);
    }
    this.#ended.delete(ownerId);
    await this.#owners.drop(ownerId);
  }

  #inTurn(ownerId: string, work: () => Promise<void>): Promise<void> {
    const turn = (this.#turns.get(ownerId) ?? Promise.resolve()).catch(() => undefined).then(work);
    this.#turns.set(ownerId, turn);
    const forget = () => {
      if (this.#turns.get(ownerId) === turn) this.#turns.delete(ownerId);
    };
    turn.then(forget, forget);
    return turn;
  }
}

/** What is in them nobody else writes. */
function parseOwner(kept: unknown): Owner | undefined {
  return hasMember(kept, 'interfaces') ? (kept as unknown as Owner) : undefined;
}

function parseGuest(kept: unknown): Guest | undefined {
  return hasMember(kept, 'ownerId') ? (kept as unknown as Guest) : undefined;
}

function hasMember(kept: unknown, name: string): kept is object {
  return typeof kept === 'object' && kept !== null && name in kept;
}
