/** The real HTTP port, core and placement over one simulated agent, in virtual time. */
import { onTestFinished } from 'vitest';
import type { ProbeResult, PublishedEvent } from '../../../../src/services/core/protocol/protocol.js';
import { type Instance, liveTaskIds } from '../../../../src/services/records/instances.js';
import { FeatureGate, type FeatureGateOptions } from '../../../../src/services/shell/feature-gate.js';
import { RequestDispatcher } from '../../../../src/services/shell/request-dispatcher.js';
import type { TaskState } from '../../../../src/wire/gen/mesos.js';
import { ROLE } from '../../../sim/services/reserving-cluster.js';
import { ResidentSimulation } from '../../../sim/services/resident-simulation.js';
import { startPort } from './fixture.js';

export const WEB = {
  id: '/shop/web',
  cmd: './serve',
  cpus: 0.1,
  role: ROLE,
  portDefinitions: [{ port: 0, name: 'http' }],
};
export const POD = {
  id: '/shop/pod',
  role: ROLE,
  containers: [{ name: 'main', exec: { command: { shell: './serve' } }, resources: { cpus: 0.1, mem: 32 } }],
};

export async function startSimulatedPort(cluster?: Omit<FeatureGateOptions, 'machine'>) {
  const events: PublishedEvent[] = [];
  const world = new ResidentSimulation({
    onEffect: (effect) => {
      if (effect.kind === 'answer') void dispatcher.answer(effect);
      if (effect.kind === 'publish') dispatcher.publish(effect.event);
      if (effect.kind === 'publish' && !effect.event.isExtension) events.push(effect.event);
    },
  });
  const dispatcher: RequestDispatcher = new RequestDispatcher({
    machine: world.core,
    gate: cluster && new FeatureGate({ ...cluster, machine: world.core }),
    listedRoles: () => undefined,
    post: (event) => {
      world.post(event);
      world.advance(1_000);
    },
  });
  onTestFinished(() => dispatcher.close());
  world.addAgent('a1');
  world.settle();
  const { ask, url } = await startPort({ services: () => dispatcher });
  const { view } = world.core;
  const instances = (): Instance[] => [...view.apps.keys()].flatMap((id) => [...view.instancesOf(id).values()]);
  return {
    ask,
    url,
    world,
    /** The core's events for Marathon's clients, oldest first. */
    events,
    bodiesOf: (type: string) => events.filter((event) => event.type === type).map(({ body }) => body),
    get: async (path: string) => (await ask('GET', path)).json,
    /** Moves every task to this state. */
    report(state: TaskState): void {
      for (const taskId of instances().flatMap(liveTaskIds)) world.cluster.update(taskId, state);
      world.settle();
    },
    /** Delivers this check result for every instance. */
    probe(result: Omit<ProbeResult, 'incarnation' | 'instanceId'>): void {
      const results = instances().map(({ id, incarnation }) => ({ instanceId: id, incarnation, ...result }));
      world.post({ kind: 'probed', results });
      world.settle();
    },
  };
}
