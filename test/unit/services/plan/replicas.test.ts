// What the plan of a release says about replicas: which of them stop together, and how members change.
import { expect, it } from 'vitest';
import { ProjectCluster } from './project-cluster.js';

const db = { cmd: 'serve', volumes: { data: '1G' }, ports: { api: 8008 }, health: { http: '/' } };

/** Returns each service's summary for a release that changes a variable of the services other than `same`. */
function summariesOf(services: Record<string, object>) {
  const project = (VERSION: string) => ({
    kind: 'project',
    name: 'shop',
    services: Object.fromEntries(
      Object.entries(services).map(([name, keys]) => [name, { ...keys, env: name === 'same' ? {} : { VERSION } }]),
    ),
  });
  const cluster = new ProjectCluster();
  cluster.deploy(project('1'));
  return Object.fromEntries(cluster.plan(project('2')).services.map(({ name, summary }) => [name, summary]));
}

it('names the other services with volumes that restart', () => {
  const summaries = summariesOf({ a: db, b: db, c: db, same: db, web: { cmd: 'serve' } });
  expect(summaries.a).toMatch(/ Stops at the same time as b, c\.$/);
  expect(summaries.c).toMatch(/ Stops at the same time as a, b\.$/);
  expect(`${summaries.same} ${summaries.web}`).not.toContain('same time');
});

it('leaves out the services that needs puts in order, also through a third', () => {
  const web = { cmd: 'serve', needs: { a: 'ready' } };
  const summaries = summariesOf({ a: db, web, b: { ...db, needs: { web: 'ready' } }, c: db });
  expect(summaries.a).toMatch(/ as c\.$/);
  expect(summaries.b).toMatch(/ as c\.$/);
});

it('lists only real changes when a service adopts members, and refuses to rename them', () => {
  const project = (name: string, keys: object) => ({
    kind: 'project',
    name: 'shop',
    volumes: { data: { size: '1G', per_instance: true } },
    services: { [name]: { ...db, scope: 'shop', volumes: { data: 'data' }, ...keys } },
  });
  const cluster = new ProjectCluster();
  cluster.deploy(project('db', { instances: 3, unique: 'hostname' }));
  expect(cluster.deploy(project('db', { members: 3 })).services[0]?.summary).toMatch(
    /^members none -> 3, health, rollout\. Restarts 3 members/,
  );
  expect(cluster.errorsOf(project('pg', { members: 3 }))).toEqual([expect.stringContaining('keep the name "db"')]);
});

it('says that members restart one at a time', () => {
  const members = { ...db, scope: 'shop', members: 3 };
  expect(summariesOf({ a: members, b: { ...members, leader: { http: '/primary' } }, c: db })).toEqual({
    a: 'env VERSION. Restarts 3 members, one at a time.',
    b: 'env VERSION. Restarts 3 members, one at a time and the leader last.',
    c: 'env VERSION. Restarts 1 instance, old ones first.',
  });
});
