/** Defining an app reads no other app, and the indexes that allow this equal a recount. */
import { expect, it, vi } from 'vitest';
import { seededRandom } from '../../../src/base/random.js';
import { AppTable } from '../../../src/services/core/model/app-table.js';
import type { App } from '../../../src/services/records/apps.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import { createContext } from '../../unit/services/bare-context.js';
import { JobSimulation } from './job-simulation.js';
import { appSpec } from './specs.js';

it('lists no apps to accept a new one', () => {
  const world = new JobSimulation({ core: { memoryBytes: 1e9, storeBytes: () => 1e9 } });
  const define = (id: string) => {
    const spec = appSpec(id, { scope: 'shop', portDefinitions: [{ port: 0, protocol: 'tcp' }] });
    const change = { type: 'apps', apps: [{ id, spec, basedOn: null }], force: false } as const;
    // Call the core directly, because the simulation's own checks list the apps.
    world.core.step([{ kind: 'request', id: 1, change, by: {} }], {
      monotonicMs: world.elapsedMs,
      unixMs: world.unixMs,
    });
  };
  world.settle();
  define('/first');
  const { apps } = world.core.view;
  const scans = (['keys', 'values', Symbol.iterator] as const).map((name) => vi.spyOn(apps, name as 'keys'));
  define('/second');
  expect([apps.size, scans.map(({ mock }) => mock.calls.length)]).toEqual([2, [0, 0, 0]]);
});

it('keeps the indexes of definitions equal to a recount', () => {
  const [apps, random] = [new AppTable(), seededRandom(1)];
  const pick = (count: number) => Math.floor(random.next() * count);
  const keysOf = ({ role }: AppSpec) => [role, role, 'any'];
  for (let step = 0; step < 500; step++) {
    const id = `/a${pick(10)}`;
    const spec = (pick(2) === 0 && apps.get(id)?.spec) || appSpec(id, { role: `r${pick(3)}`, instances: pick(4) });
    if (pick(4) === 0) apps.delete(id);
    else apps.set(id, { spec, isDeleting: pick(3) === 0 } as App);
    if (step < 20) continue;
    const own = [...apps.values()].filter((app) => app.spec.role === 'r0');
    expect(new Set(apps.listBy(keysOf, ['r0']))).toEqual(new Set(own));
    expect(apps.listBy(keysOf, ['r1', 'any'])).toHaveLength(apps.size);
    expect(apps.sumByRole('instances', ({ instances }) => instances).get('r0') ?? 0).toBe(
      own.reduce((sum, app) => sum + (app.isDeleting ? 0 : app.spec.instances), 0),
    );
  }
});

it('reviews the volumes of projects only after an agent event that may concern them', () => {
  const context = createContext();
  const agent = { id: 'a', host: 'a', isDraining: false, attributes: [] };
  context.state.agents.set('a', agent);
  context.state.projects.set('shop', [] as never);
  const review = vi.spyOn(context.volumes, 'invalidateDemand');
  const post = (change: object) =>
    context.volumes.agentsChanged(context, {
      kind: 'agents',
      changed: [{ ...agent, ...change }],
      gone: [],
      isWhole: false,
    });
  post({ hasPendingOperations: true });
  expect(review).not.toHaveBeenCalled();
  post({ isAway: true });
  expect(review).toHaveBeenCalled();
});
