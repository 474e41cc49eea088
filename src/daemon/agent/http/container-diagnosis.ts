/** Measures what impairs a running container, for CONTAINER_USAGE with `diagnose`. */
import { setTimeout as delay } from 'node:timers/promises';
import { groupBy } from '../../../base/group-by.js';
import { readAwaitedPeers } from '../../../runtime/network/awaited-peers.js';
import { agentScopeKey } from '../../../runtime/network/scope-store.js';
import type * as api from '../../../wire/gen/mesoctl-agent.js';
import type { ResourceStatistics } from '../../../wire/gen/mesos.js';
import { scopeIdsOf } from '../../../wire/scopes.js';
import type { AgentHandlerContext } from './handler-context.js';

/** Five periods of a CPU quota. */
const WINDOW_MS = 500;
const MAX_PEERS = 3;

export async function diagnoseContainer(
  context: AgentHandlerContext,
  { activity, container_id: { value: id } }: api.Call_ContainerUsage,
): Promise<Omit<api.Response, 'type'>> {
  const problem = await context.diagnose?.(id);
  const before = problem === undefined ? await context.usage(id) : undefined;
  if (before === undefined || !(activity || before.cpus_nr_throttled)) return { problem };
  // The counters cover the container's whole life, so only their growth describes the present.
  await delay(WINDOW_MS);
  const after = (await context.usage(id)) ?? before;
  const growth = (key: keyof ResourceStatistics) => Number(after[key] ?? 0) - Number(before[key] ?? 0);
  const ratio = (part: number, whole: number) => (whole > 0 ? part / whole : undefined);
  return {
    throttled_share: ratio(growth('cpus_nr_throttled'), growth('cpus_nr_periods')),
    cpus: ratio(growth('cpus_user_time_secs') + growth('cpus_system_time_secs'), growth('timestamp')),
    awaited_peers: activity ? await findAwaitedPeers(context, id) : [],
  };
}

async function findAwaitedPeers(context: AgentHandlerContext, containerId: string): Promise<api.AwaitedPeer[]> {
  const task = [...(context.findView()?.frameworks.values() ?? [])]
    .flatMap(({ tasks }) => [...tasks.values()])
    .find(({ container }) => container.id === containerId && container.phase === 'running');
  if (task?.container.pid === undefined) return [];
  const services = scopeIdsOf(task.info).flatMap(
    (scope) => context.networks?.scopes?.servicesOf(agentScopeKey(task.frameworkId, scope)) ?? [],
  );
  const nameOf = (ip: string) => services.find(({ address }) => address === ip)?.names?.[0] ?? ip;
  // The task may have exited, and an agent without root cannot enter its network.
  const peers = await readAwaitedPeers(task.container.pid).catch(() => []);
  return [...groupBy(peers, (peer) => peer).values()]
    .sort((a, b) => b.length - a.length)
    .slice(0, MAX_PEERS)
    .map((same) => ({ address: same[0].replace(/^[\d.]+/, nameOf), connections: same.length }));
}
