/** Limits on deployments and on the archive of deleted apps, with the real core in virtual time. */
import { expect, it } from 'vitest';
import { reject } from '../../../src/base/rejection.js';
import { isArchiveGap } from '../../../src/services/core/apps/archive.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import { JobSimulation, jobSpec } from '../../sim/services/job-simulation.js';
import { ServicesSimulation } from '../../sim/services/services-simulation.js';
import { appSpec } from '../../sim/services/specs.js';

function change(world: ServicesSimulation, id: string, spec: AppSpec | null) {
  const basedOn = world.core.view.apps.get(id)?.version ?? null;
  const request = world.ask({ type: 'apps', apps: [{ id, spec, basedOn }], force: true });
  world.advance(10);
  return world.answers.get(request);
}

it('accepts a new app while more than 100 others fit nowhere', () => {
  const world = new ServicesSimulation();
  for (let i = 0; i < 101; i++) change(world, `/waiting-${i}`, appSpec(`/waiting-${i}`));
  expect(change(world, '/next', appSpec('/next'))).toMatchObject({ type: 'deployed' });
  expect(world.core.view.deployments.size).toBe(102);
});

it('a dry run changes nothing and is rejected like the real change', () => {
  const world = new ServicesSimulation();
  const check = (basedOn: string | null) => {
    const apps = [{ id: '/web', spec: { ...appSpec('/web'), mem: 77 }, basedOn }];
    const request = world.ask({ type: 'apps', apps, force: false, isDryRun: true });
    world.advance(10);
    return world.answers.get(request);
  };
  expect(check(null)).toMatchObject({ type: 'planned' });
  expect(world.core.view.apps.size).toBe(0);
  change(world, '/web', appSpec('/web'));
  expect(check(world.core.view.apps.get('/web')?.version ?? null)).toMatchObject({ type: 'locked' });
});

it('a dry run is rejected if no service port is free', () => {
  const world = new ServicesSimulation({ core: { assignServicePorts: () => reject('invalid', 'none is free') } });
  const apps = [{ id: '/web', spec: appSpec('/web'), basedOn: null }];
  const request = world.ask({ type: 'apps', apps, force: false, isDryRun: true });
  world.advance(10);
  expect(world.answers.get(request)).toMatchObject({ type: 'refused', message: 'none is free' });
});

it('limits the archive of deleted apps, leaves one gap per remaining group, and keeps it across a takeover', () => {
  const world = new ServicesSimulation({ core: { archiveBytes: () => 2_000 } });
  change(world, '/shop/web', appSpec('/shop/web'));
  for (let i = 0; i < 10; i++)
    for (const id of [`/shop/job-${i}`, `/preview-${i}/web`]) {
      change(world, id, appSpec(id));
      change(world, id, null);
    }
  const before = new Map(world.core.view.archive);
  const entries = [...before.values()].map((entry) => `${isArchiveGap(entry) ? 'gap in' : 'app'} ${entry.id}`);
  expect(entries.sort()).toEqual(['app /preview-9/web', 'app /shop/job-9', 'gap in /', 'gap in /shop']);
  world.restart();
  world.settle();
  expect(world.core.view.archive).toEqual(before);
});

function withTeams() {
  const world = new JobSimulation();
  world.post({
    kind: 'teams',
    teams: new Map(['shop', 'blog'].map((name) => [name, { name, policy: {}, share: 0.6 }])),
  });
  const deploy = (id: string, role: string, port = 0) =>
    change(world, id, appSpec(id, { role, instances: 0, portDefinitions: [{ port, protocol: 'tcp', labels: {} }] }))
      ?.type;
  return { deploy, world };
}

it("limits the subroles of a team's apps and jobs together, with their ancestors", () => {
  const { deploy, world } = withTeams();
  const put = (id: string) => ({ type: 'put-job', spec: { ...jobSpec([], { role: `blog/${id}` }), id } }) as const;
  expect([deploy('/a', `blog/${'x'.repeat(251)}`), deploy('/a', 'blog/a/b')]).toEqual(['refused', 'deployed']);
  world.ask({
    type: 'apps',
    apps: [],
    jobs: ['c', 'd'].map((id) => ({ change: put(id), basedOn: null })),
    force: false,
  });
  world.advance(10);
  expect(world.core.jobs.jobs.size).toBe(0);
  expect(world.answerTo(put('c'))).toMatchObject({ type: 'job' });
  expect(world.answerTo(put('d'))).toMatchObject({ message: expect.stringContaining('allows 3 subroles') });
  expect(deploy('/d', 'blog/d')).toBe('refused');
  for (const role of ['blog', 'blog/a', 'shop/a', 'other/a/b/c/d']) expect(deploy('/d', role)).toBe('deployed');
});

it('shares a service port only within a team, or among roles without one', () => {
  const { deploy } = withTeams();
  for (const [id, role, port, outcome] of [
    ['/a', 'shop', 9000, 'deployed'],
    ['/b', 'shop/b', 9000, 'deployed'],
    ['/c', 'blog', 9000, 'refused'],
    ['/c', 'one', 9000, 'refused'],
    ['/c', 'one', 9001, 'deployed'],
    ['/d', 'two', 9001, 'deployed'],
    ['/a', 'shop', 9001, 'refused'],
  ] as const)
    expect(deploy(id, role, port), `${role} ${port}`).toBe(outcome);
});
