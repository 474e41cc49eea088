/** Scope membership and limits, shared by the scheduler, the master and the agent. See docs/reference/networking.md#scopes. */
import { type Rejection, reject } from '../base/rejection.js';
import { parseSubnet } from '../base/subnet.js';
import type { ScopeID } from './gen/mesoctl-scopes.js';
import type * as mesos from './gen/mesos.js';
import { namedNetworks } from './named-networks.js';
import { DEFAULT_ROLE } from './validation/roles.js';

export const TASK_SCOPE_LABEL = 'mesoctl.scope';
/** The task label that names the service to which the task belongs in its scope. */
export const TASK_SERVICE_LABEL = 'mesoctl.scope.service';
/** Lists further scopes of the task's role whose services it reaches, as in `shop,auth`. */
export const TASK_REACHES_LABEL = 'mesoctl.scope.reaches';
export const MAX_REACHED_SCOPES = 10;
export const SCOPE_NAME_PATTERN = /^[a-z0-9][a-z0-9._-]{0,62}$/;
/** Lists the task's host ports that accept connections only from its scope, as in `31000,31001`. */
export const TASK_PRIVATE_PORTS_LABEL = 'mesoctl.private_ports';
/** The name of the scope that every bridge task of a role joins. It holds Marathon's VIPs. */
export const DEFAULT_SCOPE = '';
/** Part of the range that RFC 2544 reserves for benchmarks, which networks rarely use. */
export const DEFAULT_SCOPE_SUBNET = '198.19.0.0/16';
export const VIP_DOMAIN = '.marathon.l4lb.thisdcos.directory';

/** What the master accepts. The limits for definitions are lower, so that rollouts and VIPs fit. */
export const SCOPE_WIRE_LIMITS = {
  scopes: 10_000,
  services: 1_000,
  /** The sum of a scope's names, ports and backends. */
  entries: 10_000,
  /** Maximum distinct addresses that a scope may admit to its private ports. */
  admittedAddresses: 256,
  entriesPerFramework: 2_000_000,
} as const;

type ScopedTask = Pick<mesos.TaskInfo, 'labels' | 'resources'>;

export function scopeLabelOf({ labels }: ScopedTask): string | undefined {
  return labels?.labels?.findLast(({ key }) => key === TASK_SCOPE_LABEL)?.value || undefined;
}

/** Returns the valid names in the task's label of reached scopes. Only a task with a scope of its own can have any. */
export function reachedScopesOf(task: ScopedTask): readonly string[] {
  const value = task.labels?.labels?.findLast(({ key }) => key === TASK_REACHES_LABEL)?.value;
  const own = value && scopeLabelOf(task);
  const names = own ? value.split(',', MAX_REACHED_SCOPES) : [];
  return [...new Set(names)].filter((name) => name !== own && SCOPE_NAME_PATTERN.test(name));
}

/** Returns the ports in the task's private ports label. The master requires each to be a mapped host port. */
export function privatePortsOfTask({ labels }: ScopedTask): readonly number[] {
  const value = labels?.labels?.findLast(({ key }) => key === TASK_PRIVATE_PORTS_LABEL)?.value;
  return value ? [...new Set(value.split(',').map(Number))] : [];
}

/** Returns the role to which a task's resources are allocated. The master has already validated that role. */
export function roleOfTask({ resources }: ScopedTask): string {
  return resources?.[0]?.allocation_info?.role ?? DEFAULT_ROLE;
}

/** Returns the scopes that a task joins if it is on the bridge: its own, those that it reaches, and the default scope. */
export function scopeIdsOf(task: ScopedTask): readonly ScopeID[] {
  const role = roleOfTask(task);
  const label = scopeLabelOf(task);
  return (label === undefined ? [DEFAULT_SCOPE] : [label, ...reachedScopesOf(task), DEFAULT_SCOPE]).map((name) => ({
    role,
    name,
  }));
}

export function isOnAgentBridge(container: mesos.ContainerInfo | undefined): boolean {
  return container?.type === 'MESOS' && namedNetworks(container).some(({ name }) => name === 'bridge');
}

/** Identifies a scope within its framework. A role contains no space. */
export function scopeKey({ name, role }: ScopeID): string {
  return `${role} ${name}`;
}

/** Validates --scope-subnet. Each half must hold the services of a full scope. */
export function validateScopeSubnet(text: string): Rejection | undefined {
  const subnet = parseSubnet(text);
  if (subnet && subnet.prefixLength >= 8 && subnet.prefixLength <= 20 && isRoutableIpv4(subnet.first)) return undefined;
  return reject('invalid', `must be a unicast IPv4 subnet from /8 to /20, such as ${DEFAULT_SCOPE_SUBNET}`);
}

/** Whether a container sends packets for the address to its gateway. Loopback, multicast and 0.0.0.0/8 never get there. */
export function isRoutableIpv4(address: number): boolean {
  const firstOctet = address >>> 24;
  return firstOctet !== 0 && firstOctet !== 127 && firstOctet < 224;
}

/** The maximum number of unanswered private ports that an agent reports. */
export const MAX_UNANSWERED_PORTS = 100;
