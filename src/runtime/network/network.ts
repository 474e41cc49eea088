/**
 * A network that containers can be attached to, whoever makes it: plugins that an operator installed (cni/), or the agent (bridge/). It attaches an
 * interface of a network namespace that exists; who has such a namespace, when it goes, and what is written down is the isolator's to say
 * (isolators/network-cni.ts).
 */
import type * as mesos from '../../wire/gen/mesos.js';

export interface PortMapping {
  readonly hostPort: number;
  readonly containerPort: number;
  readonly protocol: 'tcp' | 'udp';
}

export interface InterfaceRequest {
  readonly containerId: string;
  /** A file that stands for the network namespace; undefined: it is gone, as after a reboot. */
  readonly namespacePath: string | undefined;
  /** As the container sees it: eth0. */
  readonly interfaceName: string;
}

export interface AttachRequest extends InterfaceRequest {
  readonly namespacePath: string;
  readonly portMappings: readonly PortMapping[];
  /** The container was destroyed meanwhile: nobody waits for it any more. */
  readonly signal?: AbortSignal | undefined;
  /** As the task asked. */
  readonly info: mesos.NetworkInfo;
}

export interface NameServers {
  readonly nameservers: readonly string[];
  readonly domain?: string | undefined;
  readonly search: readonly string[];
  readonly options: readonly string[];
}

export interface AttachedInterface {
  /** Without the length of the prefix; the first one is where others find the container. */
  readonly addresses: readonly { readonly version: 4 | 6; readonly address: string }[];
  /** undefined: those of the machine. */
  readonly dns?: NameServers | undefined;
  /** The address at which the container reaches the machine's name servers on loopback. */
  readonly dnsForwarder?: string | undefined;
  /** True if the addresses are reachable only on this machine. The built-in bridge is recognized by its name and does not set it. */
  readonly isAgentLocal?: boolean | undefined;
  /** What `detach` is to be told again, as JSON. */
  readonly result?: unknown;
}

export interface EarlierInterface {
  readonly containerId: string;
  readonly interfaceName: string;
  readonly plan: unknown;
}

/** Each attempt has a deadline of its own. */
export interface Network {
  readonly name: string;
  /** Once, before anything else, with all that earlier agents attached or may have: some of it is detached after that. Not if there is none. */
  recover?(earlier: readonly EarlierInterface[]): Promise<void>;
  /** All that `detach` needs, as JSON, before anything is made: it is written down first. Throws LAUNCH_FAILED. */
  plan(request: AttachRequest): Promise<unknown>;
  /** Throws LAUNCH_FAILED with what was tried and what came of it; `detach` is called then as well. */
  attach(request: AttachRequest, plan: unknown): Promise<AttachedInterface>;
  /** Of a container that an earlier agent attached and that runs. Throws what is not there any more, such as rules that a firewall removed. */
  check?(request: InterfaceRequest, plan: unknown, result: unknown): Promise<void>;
  /** Gives everything back, also what only `plan` took. Again for what is gone already does nothing. `result`: undefined if `attach` did not end. */
  detach(request: InterfaceRequest, plan: unknown, result: unknown): Promise<void>;
}

/** Where networks come from. */
export interface Networks {
  /**
   * undefined: there is none of that name. With `plan` the one that made it, which need not be there any more for others: it is only to detach.
   */
  find(name: string, plan?: unknown): Promise<Network | undefined>;
  /** By name, for messages and people. */
  names(): Promise<readonly string[]>;
}

export const NO_NETWORKS: Networks = { find: () => Promise.resolve(undefined), names: () => Promise.resolve([]) };
