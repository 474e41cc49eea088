/** A running task does not use its pull secret, so a renewed registry token restarts nothing. */
import { expect, it } from 'vitest';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { DB, rollout, SecretSimulation, using, webSpec } from './secret-simulation.js';

const LOGIN = 'shop/registry';

function start(given: Partial<AppSpec> = {}): SecretSimulation {
  const docker = { image: 'web:1', forcePullImage: false, parameters: [], pullConfig: { secret: LOGIN } };
  const container = { type: 'MESOS', docker, volumes: [] } as AppSpec['container'];
  return new SecretSimulation()
    .set('good')
    .set('good', LOGIN)
    .put(webSpec({ container, ...given }))
    .run();
}

function lastPullSecret({ effects }: SecretSimulation) {
  const operations = effects.flatMap((effect) => (effect.kind === 'accept' ? effect.operations : []));
  const task = operations.flatMap(({ launch }) => launch?.task_infos ?? []).at(-1);
  return task?.container?.mesos?.image?.docker?.config?.reference?.name;
}

it('keeps the tasks, and pulls with the newest version after a crash', () => {
  const sim = start();
  const before = sim.taskIds;
  expect(before).toHaveLength(2);
  expect(sim.set('good', LOGIN).run().takeOver().run().taskIds).toEqual(before);
  expect(sim.report.secrets?.map(({ onChange }) => onChange)).toEqual(['restart', 'none']);
  expect(lastPullSecret(sim.crashTask().run())).toBe(LOGIN);
});

it('restarts an app that also reads the secret', () => {
  expect(start(using(DB, LOGIN)).set('good', LOGIN).run().taskVersions).toBe('1,2 1,2');
});

it('does not repeat a failed update of another secret', () => {
  const sim = start(rollout({ onFailure: 'rollback' }))
    .set('bad')
    .run(60);
  expect(sim.set('good', LOGIN).run(60).messages).toEqual(['secret shop/db: 1 to 2', 'back']);
});

it('retries a first deployment that its failures have paused', () => {
  const sim = start({ cmd: 'bad', ...rollout({ onFailure: 'pause' }) }).run(60);
  expect(sim.view.rolloutOf('/web')?.state).toBe('paused');
  expect(sim.set('good', LOGIN).view.rolloutOf('/web')?.state).toBe('rolling');
});
