/**
 * A simple placement that puts each task on the offer with the most free CPUs, to test the core in isolation from real
 * placement.
 */

import type { OffersByRole } from '../../../src/services/placement/capacity.js';
import type { PlacedTask, PlacementInput, PlacementResult } from '../../../src/services/placement/placement.js';
import type { PodSpec } from '../../../src/services/spec/pod-spec.js';

/** Passes every run to placement, because the offers of `FakeCluster` have neither a role nor memory. */
export function measureNothing(): OffersByRole {
  return () => ({ count: 1, mayFit: () => true, countFitting: () => Number.POSITIVE_INFINITY });
}

export function* simpleMatch({
  offers,
  demands,
  agents,
  at,
}: PlacementInput): Generator<undefined, PlacementResult, undefined> {
  const left = new Map(offers.map((offer) => [offer.id.value, cpusOf(offer)]));
  const placed: PlacedTask[] = [];
  const rejects = new Map<string, PlacementResult['rejects'] extends ReadonlyMap<string, infer R> ? R : never>();
  for (const { id, spec, waiting } of demands)
    for (const task of waiting) {
      const open = offers.filter(({ id: { value }, agent_id }) => {
        const leavesAt = agents.get(agent_id.value)?.unavailableAt ?? Number.POSITIVE_INFINITY;
        return (left.get(value) ?? 0) >= spec.cpus && leavesAt - at > 600_000;
      });
      const [offer] = open.sort((a, b) => (left.get(b.id.value) ?? 0) - (left.get(a.id.value) ?? 0));
      if (offer === undefined) {
        rejects.set(id, [{ reason: 'InsufficientCpus', declined: offers.length, processed: offers.length }]);
        break;
      }
      left.set(offer.id.value, (left.get(offer.id.value) ?? 0) - spec.cpus);
      const agentId = offer.agent_id.value;
      const values = Object.fromEntries((offer.attributes ?? []).map(({ name, text }) => [name, text?.value ?? '']));
      const one: PlacedTask = {
        demandId: id,
        instanceId: task.instanceId,
        taskId: task.taskId,
        offerId: offer.id.value,
        place: { agentId, host: offer.hostname, values, ports: [31000], launchedAt: at },
        task: {
          name: spec.id,
          task_id: { value: task.taskId },
          agent_id: { value: agentId },
          resources: [{ name: 'cpus', type: 'SCALAR', scalar: { value: spec.cpus } }],
        },
      };
      placed.push(spec.pod === undefined ? one : asGroup(one, spec.pod));
    }
  const used = new Set(placed.map(({ offerId }) => offerId));
  const unused = offers.map(({ id }) => id.value).filter((id) => !used.has(id));
  return { placed, unused, rejects };
}

/** Converts a placed task into a task group, whose first task holds all the CPUs. */
function asGroup(placed: PlacedTask, pod: PodSpec): PlacedTask {
  const containers = pod.containers.map(({ name }) => name);
  const tasks = containers.map((name, i) => ({
    ...placed.task,
    task_id: { value: placed.taskId.replace('._app.', `.${name}.`) },
    resources: i === 0 ? placed.task.resources : [],
  }));
  const group = { executor: { executor_id: { value: placed.taskId } }, task_group: { tasks } };
  return { ...placed, place: { ...placed.place, containers }, group };
}

function cpusOf({ resources }: PlacementInput['offers'][number]): number {
  return resources?.find(({ name }) => name === 'cpus')?.scalar?.value ?? 0;
}
