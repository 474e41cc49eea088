/**
 * Maintains /etc/hosts for containers with their own network namespace. Containers of one role in the same set of
 * networks share one file that lists that role's reachable peers, including later ones.
 *
 * Containers share a file only if they also have the same scopes, whose names it lists. The file of a named scope lists
 * no tasks other than its users.
 *
 * Invariant: a file exists and is complete as long as a container has exactly its set of networks.
 */

import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Clock } from '../../base/clock.js';
import { VIP_DOMAIN } from '../../wire/scopes.js';
import type { ContainerScopes } from '../containerizer.js';
import { HostsFile } from './hosts-file.js';
import type { ScopeStore } from './scope-store.js';

/** The id of a service's entry is as long as a container id, which is what `HostsFile` recognizes. */
const ENTRY_ID_LENGTH = 36;

export interface NetworkMember {
  readonly containerId: string;
  readonly role: string;
  /** True if version 0.2.0 started the container. Without scopes, the file that it has mounted serves all roles. */
  readonly predatesRoles?: boolean | undefined;
  /** The container's host name, followed by its aliases. */
  readonly names: readonly string[];
  /** IP addresses, keyed by network name. A value is undefined if there is no address on that network. */
  readonly addresses: ReadonlyMap<string, string | undefined>;
  readonly scopes?: ContainerScopes | undefined;
}

interface SharedFile {
  readonly file: HostsFile;
  readonly networks: readonly string[];
  /** The member for which the file was opened. All users have the same scopes. */
  readonly first: NetworkMember;
  /** The number of containers of each role that use the file. See `predatesRoles` for a file with several roles. */
  readonly users: Map<string, number>;
}

export class HostsFileManager {
  readonly #members = new Map<string, NetworkMember>();
  readonly #files = new Map<string, SharedFile>();

  /** `members` are the recovered containers. Files that none of them uses are deleted. */
  constructor(
    private readonly directory: string,
    members: readonly NetworkMember[],
    private readonly clock: Clock,
    private readonly scopes?: Pick<ScopeStore, 'onChange' | 'servicesOf'>,
  ) {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    const used = new Set(members.map(nameOf));
    for (const name of readdirSync(directory)) if (!used.has(name)) rmSync(join(directory, name), { recursive: true });
    for (const member of members) this.#members.set(member.containerId, member);
    for (const member of members) this.#use(member);
    for (const shared of this.#files.values()) this.#sync(shared);
    scopes?.onChange((key) => {
      for (const shared of this.#files.values()) if (shared.first.scopes?.keys.includes(key)) this.#sync(shared);
    });
  }

  /** Adds a new member and returns the path of its hosts file. */
  join(member: NetworkMember): string {
    this.#members.set(member.containerId, member);
    for (const shared of this.#files.values()) if (isListedIn(shared, member)) addMember(shared, member);
    const own = this.#use(member);
    if (own.users.get(member.role) === 1) this.#sync(own);
    return own.file.path;
  }

  leave(containerId: string): void {
    const member = this.#members.get(containerId);
    if (member === undefined) return;
    this.#members.delete(containerId);
    this.#release(member);
    for (const { file } of this.#files.values()) file.remove(containerId);
  }

  /** Counts the member as a user of its file, which is opened if necessary. */
  #use(member: NetworkMember): SharedFile {
    const name = nameOf(member);
    const shared = this.#files.get(name) ?? {
      file: new HostsFile(join(this.directory, name), this.clock),
      networks: [...member.addresses.keys()],
      first: member,
      users: new Map<string, number>(),
    };
    this.#files.set(name, shared);
    shared.users.set(member.role, (shared.users.get(member.role) ?? 0) + 1);
    return shared;
  }

  #release(member: NetworkMember): void {
    const name = nameOf(member);
    const shared = this.#files.get(name);
    if (shared === undefined) return;
    const remaining = (shared.users.get(member.role) ?? 1) - 1;
    if (remaining > 0) shared.users.set(member.role, remaining);
    else if (shared.users.size > 1) {
      shared.users.delete(member.role);
      this.#sync(shared);
    } else {
      rmSync(shared.file.path, { force: true });
      this.#files.delete(name);
    }
  }

  /** Adds the missing services and members, and only then removes outdated entries, so that no lookup fails meanwhile. */
  #sync(shared: SharedFile): void {
    const { file, first } = shared;
    const outdated = new Set(file.containers);
    const services = first.scopes?.keys.flatMap((key) => this.scopes?.servicesOf(key) ?? []) ?? [];
    for (const { address, names = [] } of services) {
      const id = digestOf([address, names], ENTRY_ID_LENGTH);
      const others = names.filter((name) => name !== privateHostnameOf(first));
      if (!outdated.delete(id)) file.add(id, address, others);
    }
    for (const member of this.#members.values())
      if (isListedIn(shared, member) && !outdated.delete(member.containerId)) addMember(shared, member);
    for (const id of outdated) file.remove(id);
  }
}

/**
 * Returns the name of a member's file. It is a hash, because network names can be long or contain slashes. Running
 * containers have the file mounted, so the name must not change between releases. The key of a scope covers its role.
 */
function nameOf(member: NetworkMember): string {
  const { addresses, containerId, predatesRoles, role, scopes } = member;
  const networks = [...addresses.keys()].sort();
  if (scopes !== undefined) return digestOf([networks, scopes.keys, privateHostnameOf(member) && containerId], 32);
  return predatesRoles === true ? digestOf(networks, 16) : digestOf([networks, role], 32);
}

/**
 * Returns the host name that a member of a named scope has chosen. It is often the name of its service, and must mean the
 * container only to itself, so such a member gets its own file.
 */
function privateHostnameOf({ containerId, names: [hostname], scopes }: NetworkMember): string | undefined {
  return scopes?.hasNamedScope === true && hostname !== containerId ? hostname?.toLowerCase() : undefined;
}

function digestOf(value: unknown, length: number): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, length);
}

function isListedIn({ file, first, users }: SharedFile, member: NetworkMember): boolean {
  return users.has(member.role) && (first.scopes?.hasNamedScope !== true || basename(file.path) === nameOf(member));
}

/** Adds a member to a hosts file, with one address for each network that they share. */
function addMember({ file, networks }: SharedFile, member: NetworkMember): void {
  const { addresses, containerId } = member;
  // The name of a VIP must resolve to its balanced address, not to one task.
  const names = member.names.filter((name) => !name.toLowerCase().endsWith(VIP_DOMAIN));
  for (const network of networks) {
    const address = addresses.get(network);
    if (address !== undefined) file.add(containerId, address, names);
  }
}
