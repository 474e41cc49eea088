/** The native client behind a port that, like the processes of 0.2.0, has no `/mesoctl/v2`. test/upgrade repeats this with the releases themselves. */
import { createServer, request as forward } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, onTestFinished, test } from 'vitest';
import { ServicesClient } from '../../../../src/services/api/services-client.js';
import { readAppOrPod } from '../../../../src/services/formats/marathon/read-pod.js';
import { readJob } from '../../../../src/services/formats/metronome/read-job.js';
import { toNativeDocument } from '../../../../src/services/formats/native/print-document.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import type { JobSpec } from '../../../../src/services/spec/job-spec.js';
import { FULL_APPS, FULL_JOBS } from '../../../upgrade/full-definitions.js';
import { REPORT, startNativePort, WEB } from '../http/native-fixture.js';

const { signal } = new AbortController();
const MISSING_ROUTES = {
  current: /^$/,
  '142d5a1c5': /^\/mesoctl\/v2/,
  '30911955': /^\/mesoctl\/(v2|v1\/(features|dry-run|defaults))/,
};

async function start(release: keyof typeof MISSING_ROUTES) {
  const scheduler = await startNativePort();
  const front = { release, changes: [] as string[] };
  const server = createServer((request, response) => {
    const { headers, method, url: path = '' } = request;
    if (MISSING_ROUTES[front.release].test(path)) return void response.writeHead(404).end('{"message":"No endpoint"}');
    if (method !== 'GET' && !path.includes('dry-run')) front.changes.push(`${method} ${path.split('?')[0]}`);
    const forwarded = forward({ ...scheduler.port.address, method, path, headers }, (reply) =>
      reply.pipe(response.writeHead(reply.statusCode ?? 500, reply.headers)),
    );
    request.pipe(forwarded);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close().closeAllConnections());
  const client = new ServicesClient({
    address: { host: '127.0.0.1', port: (server.address() as AddressInfo).port },
    access: { authorization: () => 'ops' },
    listSecrets: async () => scheduler.secrets,
  });
  const apply = (documents: Record<string, unknown>[], more = {}) =>
    client.native.apply({ documents, ...more }, signal);
  return { ...scheduler, apply, client, front, native: client.native };
}

describe('a scheduler without the native API', () => {
  const stored = [
    ...FULL_APPS.map((json) => readAppOrPod({ ...json, dependencies: [] }, { isPartial: false }) as AppSpec),
    ...FULL_JOBS.map((json) => readJob(json) as JobSpec),
  ];

  test('stores the same definitions as one that has it', async () => {
    const documents = stored.map(toNativeDocument);
    const printed = [];
    for (const release of ['current', '142d5a1c5'] as const) {
      const { apply, native } = await start(release);
      const { changes } = await apply(documents, { allow_missing_secrets: true });
      const resources = [];
      for (const { kind, name } of changes) resources.push(await native[kind]({ name }, signal));
      expect(resources.map((one) => one?.version)).toEqual(changes.map(({ version }) => version));
      printed.push(resources.map((one) => one?.definition));
    }
    expect(printed[0]).toHaveLength(documents.length);
    expect(printed[1]).toEqual(printed[0]);
  });

  test('loses the settings that a document omits', async () => {
    const { apply, converge, native } = await start('142d5a1c5');
    const both = { priority: 7, files: { a: { content: 'a' } } };
    const job = { ...REPORT, image: 'report:1' };
    await apply([
      { ...WEB, ...both, rollout: { drain: '1s' } },
      { ...job, ...both, workdir: '/srv', retries: 2, limits: { cpus: 2 } },
    ]);
    converge();
    await apply([WEB, job]);
    const { changes } = await native.plan({ documents: [WEB, job] }, signal);
    expect(changes.map(({ change }) => change)).toEqual(['none', 'none']);
  });

  test.each([
    ['30911955', { ...WEB, files: { a: { content: '' } } }, 'app shop/web uses files'],
    ['30911955', { ...WEB, instances: 'all' }, 'uses instances: all'],
    ['30911955', { ...WEB, image: 'web:1', host_user: 'ann' }, 'uses host_user'],
    ['30911955', { ...REPORT, array: '1-2' }, 'job shop.report uses array'],
    ['30911955', { ...REPORT, image: 'report:1', workdir: '/srv' }, 'uses workdir'],
    ['142d5a1c5', { ...REPORT, image: 'report:1', groups: ['audio'] }, 'uses groups'],
    ['142d5a1c5', { ...REPORT, image: 'report:1', init: true }, 'uses init'],
  ] as const)('of %s gets nothing of a request with %j', async (release, document, cause) => {
    const { apply, front } = await start(release);
    await expect(apply([{ ...REPORT, name: 'plain' }, document])).rejects.toMatchObject({
      code: 'REFUSED',
      message: expect.stringMatching(`${cause}, but .* runs an earlier version`),
    });
    expect(front.changes).toEqual([]);
  });

  test('of 142d5a1c5 gets neither a requeue limit nor a change of a run', async () => {
    const { front, native } = await start('142d5a1c5');
    await expect(native.submitRun({ job: 'a', requeue: 1 }, signal)).rejects.toThrow('uses requeue');
    await expect(native.act({ kind: 'run', name: 'a.1', action: 'pause' }, signal)).rejects.toThrow('earlier version');
    expect(front.changes).toEqual([]);
  });

  test('of 30911955 gets no setting of a run that it would ignore', async () => {
    const { client, front, native } = await start('30911955');
    const keys = {
      array: '1-2',
      max_failures: 1,
      nodes: 2,
      priority: 9,
      preemptible: true,
      wait: '1h',
      after: [{ job: 'a' }],
    };
    for (const [key, value] of Object.entries(keys))
      await expect(native.submitRun({ document: REPORT, [key]: value }, signal)).rejects.toThrow(`uses ${key}`);
    await expect(client.setJobPriority('b', 80, signal)).rejects.toThrow('earlier version');
    expect(front.changes).toEqual([]);
    const { name } = await native.submitRun({ document: REPORT, after: undefined, attached: true }, signal);
    const job = await native.job({ name: 'shop/report' }, signal);
    expect(job?.runs).toMatchObject([{ id: name, job: 'shop.report', verdict: { state: 'pending' } }]);
  });

  test('gets no request that it would carry out differently', async () => {
    const { apply, front, native } = await start('30911955');
    await apply([WEB]);
    const web = { kind: 'app', name: WEB.name };
    const run = { kind: 'run', name: 'report.20260101T010000Z' };
    for (const [method, request, cause] of [
      ['act', { ...run, action: 'stop', indexes: '1' }, 'stops single indexes'],
      ['act', { ...run, action: 'renew' }, 'is interactive'],
      ['act', { kind: 'job', name: 'report', action: 'stop' }, 'for a whole job'],
      ['act', { kind: 'project', name: 'shop', action: 'stop' }, 'changes a project'],
      ['act', { ...web, action: 'scale', instances: 'all' }, 'instances: all'],
      ['act', { ...web, action: 'rollback' }, 'rollback without a version'],
      ['act', { ...web, action: 'stop' }, 'stop without'],
      ['act', { ...web, action: 'start' }, 'start without'],
      ['delete', { kind: 'project', name: 'shop' }, 'deletes a project'],
      ['apply', { documents: [WEB], pull: true }, 'uses --pull'],
      ['submitRun', { document: REPORT, interactive: {} }, 'is interactive'],
      ['apply', { documents: [REPORT], lease: '1m' }, 'has a lease'],
      ['submitRun', { document: REPORT, lease: '1m' }, 'has a lease'],
      ['submitRun', { document: REPORT, keep_job: true }, 'overrides'],
      ['submitRun', { document: { kind: 'job', cmd: 'x' } }, 'has no name'],
    ] as const)
      await expect(native[method](request as never, signal)).rejects.toThrow(cause);
    expect(front.changes).toEqual(['PUT /v2/apps']);
  });

  test('gets no definition whose secret is missing', async () => {
    const { apply, front } = await start('142d5a1c5');
    await expect(apply([{ ...WEB, env: { A: { secret: 'gone' } } }])).rejects.toMatchObject({
      code: 'NOT_FOUND',
      details: { fields: [{ path: ['documents', 0, 'env', 'A'] }] },
    });
    expect(front.changes).toEqual([]);
  });

  test('reports conflicts with their reasons, and stores no job of a refused request', async () => {
    const { apply, front } = await start('142d5a1c5');
    await apply([WEB, { ...WEB, name: 'other' }]);
    const changed = { ...WEB, mem: '64M' };
    const reasonOf = (sent: Promise<unknown>) => sent.catch(({ details }) => details.reason);
    expect(await reasonOf(apply([changed], { if_version: null }))).toBe('exists');
    expect(await reasonOf(apply([changed], { if_version: 'older' }))).toBe('version-mismatch');
    await expect(apply([REPORT, { ...WEB, name: 'new' }, changed])).rejects.toMatchObject({
      message: expect.stringMatching(/^shop\/web is locked by deployment/),
      details: { reason: 'locked' },
    });
    expect(front.changes).toEqual(['PUT /v2/apps']);
  });
});

test('each call follows the scheduler, which changes to an older and to a newer release', async () => {
  const { apply, converge, front, native } = await start('current');
  const web = { kind: 'app', name: WEB.name } as const;
  await apply([WEB]);
  converge();
  front.release = '142d5a1c5';
  const { version } = await native.act({ ...web, action: 'scale', instances: 2 }, signal);
  expect(await native.app({ name: WEB.name, version }, signal)).toMatchObject({ wanted: 2, version });
  front.release = 'current';
  await expect(native.delete({ ...web, name: 'absent' }, signal)).rejects.toMatchObject({ code: 'NOT_FOUND' });
  await native.delete(web, signal);
  expect(front.changes).toEqual([
    'POST /mesoctl/v2/apply',
    'PUT /v2/apps/shop/web',
    'DELETE /mesoctl/v2/apps/absent',
    'DELETE /mesoctl/v2/apps/shop%2Fweb',
  ]);
});
