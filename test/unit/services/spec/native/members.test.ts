// The keys `members` and `leader`: their stored form, their printed form and their misuses.
import { expect, it } from 'vitest';
import { readAppOrPod } from '../../../../../src/services/formats/marathon/read-pod.js';
import { toNativeDocument } from '../../../../../src/services/formats/native/print-document.js';
import type { AppSpec } from '../../../../../src/services/spec/app-spec.js';
import { needsNewTasks } from '../../../../../src/services/spec/configuration.js';
import { featureLevelOf, newFeaturesOfApp } from '../../../../../src/services/spec/rules/definition-features.js';
import { errorsOf, expectFaithfulDocument, read, valid } from './documents.js';

const DB = {
  kind: 'app',
  name: 'shop/db',
  image: 'patroni',
  role: 'shop',
  members: 3,
  volumes: { '/data': '1G' },
  ports: { dns: { container: 53, protocol: 'udp' }, api: 8008, pg: 5432 },
  health: { http: '/readiness', port: 'api' },
  scope: 'shop',
};
const db = (keys: object = {}) => read({ ...DB, ...keys }) as AppSpec;

it('changes three defaults', () => {
  expect(db()).toMatchObject({
    instances: 3,
    hasMembers: true,
    constraints: [['hostname', 'UNIQUE']],
    healthChecks: [{ protocol: 'HTTP', maxConsecutiveFailures: 0 }],
    rollout: { drainSeconds: 0, minHealthySeconds: 0 },
  });
});

it('keeps written values of the three keys', () => {
  expect(db({ unique: 'rack', health: { ...DB.health, failures: 3 }, rollout: { drain: '5s' } })).toMatchObject({
    constraints: [['rack', 'UNIQUE']],
    healthChecks: [{ maxConsecutiveFailures: 3 }],
    rollout: { drainSeconds: 5 },
  });
  expect(db({ unique: [] }).constraints).toEqual([]);
});

it('adds a TCP check that never kills beside a command, only for members', () => {
  const health = { cmd: 'ready', interval: '2s', failures: 5 };
  expect(db({ health }).healthChecks).toMatchObject([
    { protocol: 'COMMAND', maxConsecutiveFailures: 5 },
    { protocol: 'TCP', portIndex: 1, intervalSeconds: 2, maxConsecutiveFailures: 0 },
  ]);
  expect(db({ health, members: undefined }).healthChecks).toHaveLength(1);
});

it.each([
  [{ http: '/primary' }, { protocol: 'HTTP', path: '/primary', portIndex: 1, intervalSeconds: 1 }],
  [
    { https: '/', port: 'pg', interval: '3s' },
    { protocol: 'HTTPS', path: '/', portIndex: 2, intervalSeconds: 3 },
  ],
  [
    { http: '/primary', port: 5432 },
    { protocol: 'HTTP', path: '/primary', portIndex: 2, intervalSeconds: 1 },
  ],
])('stores the leader check %j without restarting tasks', (leader, stored) => {
  expect(db({ leader }).leader).toEqual(stored);
  expect(needsNewTasks(db(), db({ leader }))).toBe(false);
});

it.each([
  {},
  { members: 0 },
  { unique: [] },
  { unique: 'rack' },
  { hostname: 'db-{index}' },
  { health: { cmd: 'ready' } },
  { health: { cmd: 'ready', failures: 3 } },
  { rollout: { drain: '5s' } },
  { rollout: { deadline: '1m' } },
  { leader: { http: '/primary' } },
  { leader: { https: '/primary', port: 'pg', interval: '3s' } },
])('prints %j as it was written', (keys) => {
  const { ports: _, ...written } = { ...DB, ...keys };
  const { ports: __, ...printed } = toNativeDocument(db(keys)) as typeof DB;
  expect(printed).toEqual(written);
  expectFaithfulDocument(db(keys));
});

it.each<[object, RegExp]>([
  [{ members: 26 }, /^members: .*25/],
  [{ instances: 3 }, /^instances: "members" already sets the number/],
  [{ instances: { min: 3, max: 5, cpu: '70%' } }, /^instances: .* do not autoscale/],
  [{ rollout: { min_ready: '66%' } }, /^rollout.min_ready: members stop one at a time/],
  [{ rollout: { max_extra: '0%' } }, /^rollout.max_extra: members stop one at a time/],
  [{ rollout: { canary: 1 } }, /^rollout.canary: /],
  [{ scope: undefined }, /^members: .* set "scope"/],
  [{ volumes: undefined }, /^members: .* add a volume/],
  [{ health: undefined }, /^members: .* add "health"/],
  [{ health: false }, /^members: .* add "health"/],
  [{ restart: 'on-failure' }, /^restart: /],
  [{ name: `shop/${'d'.repeat(57)}` }, /^members: .* shorter name/],
  [{ members: undefined, leader: { http: '/' } }, /^leader: only members have a leader/],
  [{ members: undefined, hostname: 'db-{index}' }, /^hostname: only an app with "members"/],
  [{ leader: {} }, /^leader: needs exactly one of/],
  [{ leader: { http: '/', https: '/' } }, /^leader: needs exactly one of/],
  [{ leader: { cmd: 'is-primary' } }, /^leader.cmd: /],
  [{ leader: { http: 'primary' } }, /^leader: the path must begin with "\/"/],
  [{ leader: { http: '/', port: 'dns' } }, /^leader.port: the app has no TCP port dns/],
  [{ leader: { http: '/', interval: '0s' } }, /^leader.interval: must be at least 1s/],
])('refuses %j', (keys, message) => {
  expect(errorsOf({ ...DB, ...keys })).toContainEqual(expect.stringMatching(message));
});

it('refuses the keys and the index in pods and jobs', () => {
  const pod = { kind: 'pod', name: 'a', containers: { a: { cmd: 'x' } }, members: 3 };
  expect(errorsOf(pod)).toEqual([expect.stringMatching(/^members: a pod cannot join a scope/)]);
  const job = { kind: 'job', name: 'a', image: 'x' };
  expect(errorsOf({ ...job, members: 3 })).toEqual([expect.stringMatching(/^members: a job has no instances/)]);
  expect(errorsOf({ ...job, hostname: 'a-{index}' })).toEqual([expect.stringMatching(/^hostname: only an app/)]);
});

it("survives Marathon's updates, which cannot break its rules", () => {
  const existing = db({ leader: { http: '/primary' } });
  const update = (json: object) => readAppOrPod({ id: existing.id, ...json }, { existing, isPartial: true });
  expect(valid(update({ instances: 5 }))).toMatchObject({ instances: 5, hasMembers: true, leader: existing.leader });
  expect(() => valid(update({ instances: 26 }))).toThrow(/at most 25 members/);
  expect(() => valid(update({ healthChecks: [] }))).toThrow(/needs a check/);
});

it('keeps the number when the key is removed, and needs masters that know it', () => {
  const plain = read({ ...DB, members: undefined }, { existing: db() }) as AppSpec;
  expect(plain).toMatchObject({ instances: 3, constraints: [] });
  expect(plain.hasMembers).toBeUndefined();
  expect([db(), plain].map((spec) => featureLevelOf(newFeaturesOfApp(spec)))).toEqual([8, 5]);
});
