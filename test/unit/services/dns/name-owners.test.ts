import { expect, test } from 'vitest';
import { findIdsWithoutDnsName } from '../../../../src/services/dns/name-owners.js';
import { readApp } from '../../../../src/services/formats/marathon/read-app.js';
import type { App } from '../../../../src/services/records/apps.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { JobSimulation, jobSpec } from '../../../sim/services/job-simulation.js';

function unnamedIn({ core }: JobSimulation): readonly string[] {
  return [...findIdsWithoutDnsName(core.view.apps.values(), core.jobs.jobs.values())];
}

function putApps(world: JobSimulation, ids: readonly string[], cmd = 'serve'): void {
  const apps = ids.map((id) => ({
    id,
    spec: readApp({ id, cmd, instances: 0 }, { isPartial: false }) as AppSpec,
    basedOn: world.core.view.apps.get(id)?.version ?? null,
  }));
  const request = world.ask({ type: 'apps', apps, force: true });
  world.settle();
  expect(world.answers.get(request)).toMatchObject({ type: 'deployed' });
}

function putJob(world: JobSimulation, id: string, cmd = './report'): void {
  expect(world.answerTo({ type: 'put-job', spec: { ...jobSpec([], { cmd }), id } })).toMatchObject({ type: 'job' });
}

test.each([
  ['app', '/b/web', '/web-b'],
  ['app', '/web-b', '/b/web'],
  ['app', `/b/${'w'.repeat(63)}`, `/a/${'w'.repeat(63)}`],
  ['job', 'b.report', 'report-b'],
  ['job', 'report-b', 'b.report'],
])('the %s %s keeps its DNS name through updates, takeovers and a step of the clock', (kind, first, second) => {
  const world = new JobSimulation();
  const put = (id: string, cmd?: string) => (kind === 'app' ? putApps(world, [id], cmd) : putJob(world, id, cmd));
  put(first);
  world.aheadMs = -3_600_000;
  world.restart();
  put(second);
  expect(unnamedIn(world)).toEqual([second]);
  put(first, 'changed');
  world.restart();
  world.settle();
  expect(unnamedIn(world)).toEqual([second]);
});

test('one of the apps of a deployment gets the name, even if a job had it first', () => {
  const world = new JobSimulation();
  putJob(world, 'web-b');
  putApps(world, ['/web-b', '/b/web', '/other']);
  expect(unnamedIn(world)).toEqual(['/web-b', 'web-b']);
});

test('apps without a recorded creation share their name, and an app that is being deleted releases it', () => {
  const app = (id: string, more: Partial<App> = {}) => ({ spec: { id }, isDeleting: false, ...more }) as App;
  const later = app('/web.b', { createdAt: '2026-01-01T00:00:00.000Z' });
  expect([...findIdsWithoutDnsName([later, app('/b/web'), app('/web-b')], [])]).toEqual(['/web.b']);
  expect([...findIdsWithoutDnsName([later, app('/b/web', { isDeleting: true })], [])]).toEqual([]);
});
