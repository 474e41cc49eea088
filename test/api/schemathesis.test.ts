/**
 * Schemathesis generates valid and invalid requests for every operation of openapi.json. The cluster has no agents, so no
 * generated command runs, and no generated URL or image is fetched.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { requestApi, startServicesCluster } from '../e2e/services-fixture.js';
import { isLong, soakDurationMs } from '../harness/long.js';
import { OPENAPI_FILE } from '../harness/openapi.js';
import { installFromPypi } from '../harness/pypi.js';
import { testSeed } from '../harness/seed.js';

const VERSION = '4.32.5';
const BUDGET_MS = isLong ? soakDurationMs('10m') : 50_000;
/** Schemas cannot express every rule of a definition, so `positive_data_acceptance` is omitted. */
const CHECKS = [
  'not_a_server_error',
  'status_code_conformance',
  'content_type_conformance',
  'response_headers_conformance',
  'response_schema_conformance',
];
const DOCUMENTS = [
  { kind: 'app', name: 'shop/web', cmd: 'true', instances: 2, ports: { http: 8000 }, health: { http: '/' } },
  { kind: 'app', name: 'db', cmd: 'true', role: 'db', volumes: { data: '1G' } },
  { kind: 'pod', name: 'pod', containers: { one: { cmd: 'true' }, two: { cmd: 'true' } } },
  { kind: 'pod', name: 'kept', containers: { main: { cmd: 'true' } } },
  { kind: 'job', name: 'shop/report', cmd: 'true', schedule: '0 3 * * *' },
  { kind: 'job', name: 'array', cmd: 'true', array: '0-9' },
];

test('Schemathesis finds no server error and no response outside the description', {
  timeout: BUDGET_MS + 300_000,
}, async () => {
  const programs = await installFromPypi('schemathesis', VERSION);
  const cluster = await startServicesCluster({ agents: 0 });
  onTestFinished(() => cluster.stop());
  const [api = ''] = cluster.apis;
  const call = async (path: string, body?: object) => (await requestApi(api, `/mesoctl/v2/${path}`, body)).json();
  await call('apply', { documents: DOCUMENTS });
  const jobs = ['shop/report', 'array'];
  const runs = await Promise.all(jobs.map(async (job) => (await call('runs', { job })).name));
  const logs = (await call('apps/kept')).tasks.map(({ id }: { id: string }) => id);
  const names = { apps: ['shop/web', 'db', 'pod', 'kept'], jobs, runs, logs: [...logs, `${runs[0]}.1`] };
  const statusFile = join(cluster.scratchDir, 'statuses');
  const { all, exitCode } = await execa(
    join(programs, 'schemathesis'),
    [
      ...['run', OPENAPI_FILE, '--url', api, '--checks', CHECKS.join(), '--seed', String(testSeed())],
      ...['--max-time', String(Math.ceil(BUDGET_MS / 1000)), '--max-redirects', '0', '--request-timeout', '30'],
      ...['--suppress-health-check', 'all', '--generation-database', 'none', '--no-color'],
    ],
    {
      all: true,
      reject: false,
      cwd: cluster.scratchDir,
      timeout: BUDGET_MS + 180_000,
      env: {
        SCHEMATHESIS_HOOKS: join(import.meta.dirname, 'schemathesis_hooks.py'),
        EXISTING_NAMES: JSON.stringify(names),
        STATUS_FILE: statusFile,
        PYTHONDONTWRITEBYTECODE: '1',
        NO_PROXY: '*',
      },
    },
  );
  expect(exitCode, `${all}\n${cluster.logs().slice(-10_000)}`).toBe(0);
  const counts = new Map<string, number>();
  for (const line of readFileSync(statusFile, 'utf8').trim().split('\n').sort())
    counts.set(line, (counts.get(line) ?? 0) + 1);
  console.log(all, [...counts].filter(([line]) => !line.endsWith(' 405')).join('\n'));
  // The run proves little unless generated requests get past validation.
  const successes = [
    'POST /mesoctl/v2/apply 200',
    'GET /mesoctl/v2/apps/{name} 200',
    'GET /mesoctl/v2/logs/{task} 200',
  ];
  expect([...counts.keys()]).toEqual(expect.arrayContaining(successes));
});
