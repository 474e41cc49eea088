/** The event stream sends an event to a role-bound reader only if the core has attached the apps or jobs that it concerns. */
import { expect, it } from 'vitest';
import type { PublishedEvent } from '../../../src/services/core/protocol/protocol.js';
import { JobSimulation, jobSpec } from '../../sim/services/job-simulation.js';
import { appSpec } from '../../sim/services/specs.js';

function start() {
  const events: PublishedEvent[] = [];
  const world = new JobSimulation({ onEffect: (effect) => effect.kind === 'publish' && events.push(effect.event) });
  /** The distinct roles of the events of one type. An event without subjects contributes undefined. */
  const rolesOf = (type: string) => [
    ...new Set(events.flatMap((event) => (event.type === type ? event.subjects?.map(({ role }) => role) : []))),
  ];
  return { world, rolesOf };
}

it('the events that commands wait for carry the role of their app, from its creation to its deletion', () => {
  const { rolesOf, world } = start();
  for (const spec of [appSpec('/web', { role: 'a' }), null]) {
    const basedOn = world.core.view.apps.get('/web')?.version ?? null;
    world.ask({ type: 'apps', apps: [{ id: '/web', spec, basedOn }], force: false });
    world.advance(2_000);
    for (const { id, state } of world.cluster.tasks.values())
      if (state === 'TASK_STAGING') world.cluster.update(id, 'TASK_RUNNING');
    world.advance(2_000);
  }
  for (const type of ['status_update_event', 'instance_changed_event', 'deployment_success', 'app_terminated_event'])
    expect(rolesOf(type), type).toEqual(['a']);
});

it('the events of a run carry the role of its job', () => {
  const { rolesOf, world } = start();
  world.answerTo({ type: 'put-job', spec: jobSpec([], { role: 'a' }) });
  world.answerTo({ type: 'run-job', jobId: 'report' });
  expect(rolesOf('run_changed_event')).toEqual(['a']);
});
