/**
 * network/cni: attaches containers to named networks and provides their name resolution files. Other containers use the
 * host's or their parent's network. Tasks of one role on one network resolve each other by hostname, name and id.
 */
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../base/clock.js';
import { MesoError } from '../../base/error.js';
import type { Logger } from '../../base/system/logger.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { namedNetworks } from '../../wire/named-networks.js';
import { getNetworkScopeLabel, SCOPE_LABEL } from '../../wire/network-scope.js';
import { featuresOfRateLimits } from '../../wire/rate-limits.js';
import { DEFAULT_ROLE } from '../../wire/validation/roles.js';
import type { ContainerSpec } from '../containerizer.js';
import { type MountStep, privateDirOf } from '../launcher/launch-plan.js';
import type { ContainerInterface, ContainerNetworks, NetworkNamespaceMember } from '../network/container-networks.js';
import { filterValidHostNames } from '../network/host-names.js';
import { readHostNetworkFiles } from '../network/host-network-files.js';
import { HostsFileManager, type NetworkMember } from '../network/hosts.js';
import { formatExtraHosts, withDnsSettings } from '../network/name-settings.js';
import type { NetworkLimits } from '../network/network.js';
import { buildContainerResolvConf } from '../network/resolver.js';
import type { RootlessNetworks } from '../network/rootless-networks.js';
import { parseNetDevStatistics } from '../network/traffic.js';
import { hostnameOf } from '../validation/support.js';
import { createIsolator, type Isolator, type IsolatorLaunchContext, type LaunchContribution } from './isolator.js';
import {
  CLONE_NEWNET,
  CLONE_NEWNS,
  CLONE_NEWUTS,
  MS_BIND,
  MS_NODEV,
  MS_NOEXEC,
  MS_NOSUID,
  MS_RDONLY,
} from './namespaces/clone-flags.js';
import { checkHostnameLength } from './namespaces/namespaces-uts.js';

export interface NetworkSettings {
  readonly containers: ContainerNetworks;
  /** This agent's private directory for files that are mounted into containers. */
  readonly directory: string;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The roles of the containers from before an agent restart, by container id. */
  readonly recoveredRoles?: ReadonlyMap<string, string> | undefined;
}

export interface RootlessNetworkSettings extends Pick<NetworkSettings, 'directory'> {
  readonly rootless: RootlessNetworks;
}

type TextFile = readonly [path: string, text: string];

const READ_ONLY = MS_BIND | MS_RDONLY | MS_NOSUID | MS_NODEV | MS_NOEXEC;

/**
 * Without `settings`, all containers use the host's network. `hasMounts` is true if every container has a mount
 * namespace.
 */
export function networkCniIsolator(
  settings: NetworkSettings | RootlessNetworkSettings | undefined,
  hasMounts: boolean,
): Isolator {
  if (settings !== undefined && 'rootless' in settings) return rootlessNetwork(settings);
  const own = settings && new OwnNetworks(settings);
  let checked: Promise<unknown> = Promise.resolve();
  return createIsolator('network/cni', {
    async prepare(spec, _cgroups, context) {
      const requested = requestedNetworks(spec);
      if (own === undefined && requested.length > 0)
        throw new MesoError('LAUNCH_FAILED', 'container networks are not available on this agent');
      const user = own?.register(spec, requested);
      if (own !== undefined && user !== undefined) return own.prepare(spec, user, requested, context);
      requireNoNetworkLimits(spec);
      return {
        unmounts: hasMounts ? settings?.containers.mounts : [],
        files: await hostFilesFor(spec),
      };
    },
    usage: async ({ containerId, initPids: [pid] }) => (pid === undefined ? {} : (own?.usage(containerId, pid) ?? {})),
    recover: async ({ containerId }) => {
      // Check sequentially in the background: plugins are slow, and launches have priority.
      checked = checked.then(() => settings?.containers.check(containerId));
    },
    status: async ({ containerId }) => own?.status(containerId) ?? {},
    cleanup: async (containerId, urgent) => own?.cleanup(containerId, urgent),
  });
}

function rootlessNetwork({ directory, rootless }: RootlessNetworkSettings): Isolator {
  const hasNetwork = (containerId: string) => rootless.interfacesOf(containerId).length > 0;
  return createIsolator('network/cni', {
    async prepare(spec) {
      const { containerId, root, within } = spec;
      requireNoNetworkLimits(spec);
      if (requestedNetworks(spec).length === 0 && !(within && hasNetwork(within.containerId)))
        return { files: await hostFilesFor(spec) };
      const hostname = hostnameOf(spec) ?? containerId;
      checkHostnameLength(hostname);
      await rootless.prepare(spec);
      const interfaces = rootless.interfacesOf(containerId);
      const ownLines = interfaces.flatMap(({ addresses }) =>
        addresses.map(({ address }) => `${address}\t${hostname}\n`),
      );
      const hosts: TextFile = [
        '/etc/hosts',
        `127.0.0.1\tlocalhost\n::1\tlocalhost\n${ownLines.join('')}${formatExtraHosts(spec.docker)}`,
      ];
      const files = [hosts, ...(await nameFilesOf(spec, hostname, interfaces))];
      return {
        hostname,
        environment: variablesOf(interfaces),
        cloneFlags: CLONE_NEWNET | CLONE_NEWNS | CLONE_NEWUTS,
        ...(root === undefined ? { mounts: mountFiles(join(directory, containerId), files) } : { files }),
      };
    },
    isolate: async ({ containerId, initPids: [pid] }) =>
      pid === undefined ? undefined : rootless.connect(containerId, pid),
    status: async ({ containerId }) =>
      hasNetwork(containerId) ? { network_infos: rootless.interfacesOf(containerId).map(infoOf) } : {},
    async cleanup(containerId) {
      if (hasNetwork(containerId)) rmSync(join(directory, containerId), { recursive: true, force: true });
      await rootless.release(containerId);
    },
  });
}

function networkLimitsOf({ rateLimits }: ContainerSpec): NetworkLimits | undefined {
  return featuresOfRateLimits(rateLimits)['network-limits'] ? rateLimits : undefined;
}

function requireNoNetworkLimits(spec: ContainerSpec): void {
  if (networkLimitsOf(spec) === undefined) return;
  throw new MesoError('LAUNCH_FAILED', 'cannot enforce the network limits: use the network bridge on a root agent');
}

/** Returns the network configuration files for a container on the host's network. */
async function hostFilesFor(spec: ContainerSpec): Promise<readonly TextFile[]> {
  return spec.root === undefined ? [] : readHostNetworkFiles(hostnameOf(spec), spec.docker);
}

async function nameFilesOf(
  { docker }: ContainerSpec,
  hostname: string,
  interfaces: readonly ContainerInterface[],
): Promise<readonly TextFile[]> {
  const resolver = withDnsSettings(await buildContainerResolvConf(interfaces), docker);
  return [
    ['/etc/hostname', `${hostname}\n`],
    ...(resolver === undefined ? [] : [['/etc/resolv.conf', resolver] as const]),
  ];
}

/** Writes the files into `directory`, and returns their mounts for a container without an image. /etc/hostname is skipped if the host has none. */
function mountFiles(directory: string, files: readonly TextFile[]): readonly MountStep[] {
  mkdirSync(directory, { recursive: true, mode: 0o755 });
  return files
    .filter(([path]) => path !== '/etc/hostname' || existsSync(path))
    .map(([path, text], index) => {
      const source = join(directory, `${index}`);
      writeFileSync(source, text);
      return readOnlyBind([path, source]);
    });
}

/** Returns the requested networks. Empty means the parent's or the host's network. */
function requestedNetworks({ containerInfo, within }: ContainerSpec): readonly mesos.NetworkInfo[] {
  const own = namedNetworks(containerInfo);
  return own.length > 0 || within?.size === undefined ? own : (within.networkInfos ?? []);
}

class OwnNetworks {
  readonly #containers: ContainerNetworks;
  readonly #directory: string;
  readonly #hosts: HostsFileManager;
  /**
   * The role of each container by id. Containers on the host's network are included, because their nested containers
   * inherit the role.
   */
  readonly #roles: Map<string, string>;

  constructor({ clock, containers, directory, logger, recoveredRoles }: NetworkSettings) {
    this.#containers = containers;
    this.#directory = directory;
    this.#roles = new Map(recoveredRoles);
    const members = containers.users().map((user) => this.#memberOf(user));
    this.#hosts = new HostsFileManager(join(directory, 'hosts'), members, {
      clock,
      logger,
      scopes: containers.scopeStore,
    });
  }

  /** Records the container's role. Returns its network membership, or undefined on the host's network. */
  register(spec: ContainerSpec, requested: readonly mesos.NetworkInfo[]): NetworkNamespaceMember | undefined {
    const { containerId, within } = spec;
    const role = spec.role ?? (within && this.#roles.get(within.containerId)) ?? DEFAULT_ROLE;
    this.#roles.set(containerId, role);
    const isOwn = namedNetworks(spec.containerInfo).length > 0;
    const parentOwnerId =
      within && (requested.length > 0 ? within.containerId : this.#containers.ownerOf(within.containerId));
    const ownerId = isOwn ? containerId : parentOwnerId;
    if (ownerId === undefined) return undefined;
    const hostname = hostnameOf(spec) ?? this.#containers.hostnameOf(ownerId);
    checkHostnameLength(hostname);
    const names = [hostname, ...(spec.names ?? [])];
    return { containerId, ownerId, names, role, scopes: spec.scopes, limits: networkLimitsOf(spec) };
  }

  async prepare(
    spec: ContainerSpec,
    user: NetworkNamespaceMember,
    requested: readonly mesos.NetworkInfo[],
    context: IsolatorLaunchContext | undefined,
  ): Promise<LaunchContribution> {
    const { containerId, docker, root } = spec;
    const network = await this.#containers.enter(user, requested, context?.signal);
    const interfaces = this.#containers.interfacesOf(containerId);
    const writable = docker &&
      root && {
        path: join(privateDirOf(root), 'hosts'),
        owner: context?.containerRoot,
        text: formatExtraHosts(docker, interfaces.find(({ hostAddress }) => hostAddress)?.hostAddress),
      };
    const hosts = readOnlyBind(['/etc/hosts', await this.#hosts.join(this.#memberOf(user), writable)]);
    const [hostname = containerId] = user.names;
    const files = await nameFilesOf(spec, hostname, interfaces);
    const common = {
      network,
      hostname,
      environment: variablesOf(interfaces),
      cloneFlags: CLONE_NEWNS | CLONE_NEWUTS,
      unmounts: this.#containers.mounts,
    };
    if (root === undefined) return { ...common, mounts: [hosts, ...mountFiles(this.#directoryOf(containerId), files)] };
    const isWritable = writable !== undefined && docker?.isReadOnly !== true;
    return { ...common, files, mounts: [isWritable ? { ...hosts, flags: READ_ONLY & ~MS_RDONLY } : hosts] };
  }

  status(containerId: string): Partial<mesos.ContainerStatus> {
    const interfaces = this.#containers.interfacesOf(containerId);
    return interfaces.length === 0 ? {} : { network_infos: interfaces.map(infoOf) };
  }

  /** Returns traffic statistics. Only a shared network's owner reports them, to avoid double counting. */
  async usage(containerId: string, pid: number): Promise<Partial<mesos.ResourceStatistics>> {
    if (this.#containers.ownerOf(containerId) !== containerId) return {};
    return parseNetDevStatistics(await readFile(`/proc/${pid}/net/dev`, 'utf8'));
  }

  async cleanup(containerId: string, urgent: AbortSignal | undefined): Promise<void> {
    this.#roles.delete(containerId);
    await this.#hosts.leave(containerId);
    if (this.#containers.ownerOf(containerId) !== undefined)
      rmSync(this.#directoryOf(containerId), { recursive: true, force: true });
    await this.#containers.leave(containerId, urgent);
  }

  #directoryOf(containerId: string): string {
    return join(this.#directory, containerId);
  }

  #memberOf({ containerId, names, ownerId, role }: NetworkNamespaceMember): NetworkMember {
    const interfaces = this.#containers.interfacesOf(containerId);
    const scopes = this.#containers.scopesOf(ownerId);
    // In a named scope, keep only the hostname, because the task's name would shadow the service of the same name.
    const own = scopes?.hasNamedScope === true ? names.slice(0, 1) : names;
    return {
      containerId,
      // A container that the agent does not know is about to be destroyed. Use its id as a placeholder role, so that it
      // shares a role with no other container.
      role: role ?? this.#roles.get(containerId) ?? containerId,
      predatesRoles: role === undefined,
      names: filterValidHostNames(own),
      addresses: new Map(interfaces.map(({ addresses: [first], network }) => [network, first?.address])),
      scopes,
    };
  }
}

/** Returns the environment variables without which Mesos programs would use the host's address. */
function variablesOf(interfaces: readonly ContainerInterface[]): Readonly<Record<string, string>> {
  const address = interfaces.flatMap(({ addresses }) => addresses)[0]?.address;
  return { LIBPROCESS_IP: '0.0.0.0', ...(address === undefined ? {} : { MESOS_CONTAINER_IP: address }) };
}

/** Returns the requested network with its addresses. An agent-local one gets the scope label, unless the task has set that itself. */
function infoOf({ addresses, info, isAgentLocal }: ContainerInterface): mesos.NetworkInfo {
  const ipAddresses = addresses.map(({ address, version }) => {
    return { protocol: version === 4 ? ('IPv4' as const) : ('IPv6' as const), ip_address: address };
  });
  if (isAgentLocal !== true || getNetworkScopeLabel(info) !== undefined) return { ...info, ip_addresses: ipAddresses };
  const labels = [...(info.labels?.labels ?? []), { key: SCOPE_LABEL, value: 'agent' }];
  return { ...info, ip_addresses: ipAddresses, labels: { labels } };
}

function readOnlyBind([target, source]: readonly [target: string, source: string]): MountStep {
  return { source, target, type: '', flags: READ_ONLY, data: '' };
}
