/**
 * The interface of container networks, implemented by CNI plugins (cni/) and the built-in bridge (bridge/). A network
 * attaches an interface to an existing namespace. The isolator (isolators/network-cni.ts) owns the namespaces and
 * persists the state.
 */

import type * as mesos from '../../wire/gen/mesos.js';
import type { RateLimits } from '../../wire/rate-limits.js';
import type { PrivatePortStore } from './private-port-store.js';
import type { ScopeStore } from './scope-store.js';

export interface PortMapping {
  readonly hostPort: number;
  readonly containerPort: number;
  readonly protocol: 'tcp' | 'udp';
}

/** The host ports of a task that accept connections only from its named scope. */
export interface TaskPrivatePorts {
  readonly taskId: string;
  readonly hostPorts: readonly number[];
}

export type NetworkLimits = Pick<RateLimits, 'net_in' | 'net_out'>;

export interface InterfaceRequest {
  readonly containerId: string;
  /** Path of the network namespace. Undefined if it is gone, as after a reboot. */
  readonly namespacePath: string | undefined;
  /** The name inside the container, such as eth0. */
  readonly interfaceName: string;
}

export interface AttachRequest extends InterfaceRequest {
  readonly namespacePath: string;
  readonly portMappings: readonly PortMapping[];
  /** Aborted if the container is destroyed during the attach. */
  readonly signal?: AbortSignal | undefined;
  /** The `NetworkInfo` that the task requested. */
  readonly info: mesos.NetworkInfo;
  /** The container's role and the keys of its scopes. Only the built-in bridge uses them. */
  readonly role?: string | undefined;
  readonly scopes?: readonly string[] | undefined;
  readonly privatePorts?: TaskPrivatePorts | undefined;
  /** Undefined if the task has no network limit. */
  readonly limits?: NetworkLimits | undefined;
}

export interface ResolverConfig {
  readonly nameservers: readonly string[];
  readonly domain?: string | undefined;
  readonly search: readonly string[];
  readonly options: readonly string[];
}

export interface AttachedInterface {
  /** Assigned addresses without prefix length. The first is the one advertised to peers. */
  readonly addresses: readonly { readonly version: 4 | 6; readonly address: string }[];
  /** DNS settings of the network. If undefined, the host's apply. */
  readonly dns?: ResolverConfig | undefined;
  /** The address at which the container reaches the machine's name servers on loopback. */
  readonly dnsForwarder?: string | undefined;
  /** The machine's own address in this network, if it has one. */
  readonly hostAddress?: string | undefined;
  /** True if the addresses are reachable only on this machine. The built-in bridge is recognized by its name and does not set it. */
  readonly isAgentLocal?: boolean | undefined;
  /** JSON data that is passed back to `check` and `detach`. */
  readonly result?: unknown;
}

export interface RecoveredInterface {
  readonly containerId: string;
  readonly interfaceName: string;
  readonly plan: unknown;
}

/** A network that containers can join. Each operation enforces its own timeout. */
export interface Network {
  readonly name: string;
  readonly supportsPrivatePorts?: boolean;
  readonly supportsLimits?: boolean;
  /**
   * Called once, before other methods, with the interfaces that may exist from before an agent restart. Some may be
   * detached afterwards. Not called if there are none.
   */
  recover?(previous: readonly RecoveredInterface[]): Promise<void>;
  /** Returns the JSON data that `detach` needs, which is persisted before anything is created. Throws LAUNCH_FAILED. */
  plan(request: AttachRequest): Promise<unknown>;
  /** Creates the interface. Throws LAUNCH_FAILED with the failed step and its cause; `detach` is still called. */
  attach(request: AttachRequest, plan: unknown): Promise<AttachedInterface>;
  /**
   * Verifies the interface of a recovered container. Throws if something is missing, such as rules that a firewall
   * removed.
   */
  check?(request: InterfaceRequest, plan: unknown, result: unknown): Promise<void>;
  /** Describes why containers cannot use the network, and the fix. Never rejects. */
  findProblem?(): Promise<string | undefined>;
  /**
   * Releases everything that `plan` and `attach` allocated. Idempotent. `result` is undefined if `attach` did not
   * complete.
   */
  detach(request: InterfaceRequest, plan: unknown, result: unknown): Promise<void>;
}

/** Looks up networks by name. */
export interface NetworkLookup {
  readonly scopes?: ScopeStore | undefined;
  readonly privatePorts?: PrivatePortStore | undefined;
  /**
   * Returns the named network, or undefined. With `plan`, returns the network that created the plan, for cleanup, even
   * if it is no longer configured.
   */
  find(name: string, plan?: unknown): Promise<Network | undefined>;
  /** Returns the network names, for display. */
  names(): Promise<readonly string[]>;
}

export const NO_NETWORKS: NetworkLookup = { find: () => Promise.resolve(undefined), names: () => Promise.resolve([]) };
