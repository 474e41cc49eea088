/**
 * Compares `job list`, `job queue` and a takeover of the built-in scheduler in two real clusters, which have 1,000 and TOTAL
 * finished submissions. In both, RECENT of them ended within the last day, and 20 runs wait. The submissions are written
 * to the store directly. A takeover lasts from the start of the scheduler's process until it answers a request.
 * Run: npm run bench -- finished-submissions [TOTAL] [RECENT] [ROUNDS]
 */
import { strict as assert } from 'node:assert';
import { execFileSync } from 'node:child_process';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Store } from '../../src/client/store.js';
import { SERVICES_NAMESPACE } from '../../src/wire/validation/store-call.js';
import { servicesPid } from '../e2e/services-fixture.js';
import { encodeSubmissions, submissionId } from '../unit/services/finished-submissions.js';
import { ServicesBenchCluster } from './services-cluster.js';

const [total = 30_000, recent = 100, rounds = 5] = process.argv.slice(2).map(Number);
const BASELINE = 1_000;
const WAITING_RUNS = 20;
const KEYS_PER_WRITE = 300;
const DEADLINE_MS = 120_000;
const BIN = fileURLToPath(new URL('../../bin/run.js', import.meta.url));

async function poll(what: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
  const endMs = performance.now() + DEADLINE_MS;
  while (!(await isDone())) {
    assert(performance.now() < endMs, `timed out until ${what}`);
    await delay(10);
  }
}

async function answers({ api }: ServicesBenchCluster, path: string): Promise<boolean> {
  const response = await fetch(`${api}/mesoctl/v1/${path}`).catch(() => undefined);
  const text = await response?.text().catch(() => '');
  assert.notEqual(response?.status, 404, text);
  return response?.ok === true;
}

async function fill(cluster: ServicesBenchCluster, count: number): Promise<void> {
  const store = new Store({ masters: cluster.master.address, namespace: SERVICES_NAMESPACE });
  const entries = [...encodeSubmissions(count, recent)];
  for (let i = 0; i < entries.length; i += KEYS_PER_WRITE) await store.write(entries.slice(i, i + KEYS_PER_WRITE));
  store.close();
  for (let i = 0; i < WAITING_RUNS; i++)
    await cluster.send('POST', '/mesoctl/v2/runs', { document: { kind: 'job', cmd: 'true', cpus: 1_000 } });
}

/** Returns the times of the takeover, and of a first request for the oldest job after it, in ms. */
async function takeOver(cluster: ServicesBenchCluster, count: number): Promise<[number, number]> {
  const { pid } = cluster;
  process.kill(pid, 'SIGKILL');
  // The master's delay before a restart grows with each kill, so it is not measured.
  await poll('the scheduler restarts', () => ![pid, undefined].includes(servicesPid(cluster.master)));
  const startMs = performance.now();
  await poll('the scheduler answers', () => answers(cluster, 'queue'));
  const readyMs = performance.now();
  await poll('the oldest job is found', () => answers(cluster, `jobs/${submissionId(count - 1)}`));
  return [readyMs - startMs, performance.now() - readyMs];
}

function timeCommand({ master }: ServicesBenchCluster, verb: string, rows: number): number {
  const startMs = performance.now();
  const output = execFileSync(process.execPath, [BIN, 'job', verb, '--no-header', '--master', master.address]);
  assert.equal(output.toString().trim().split('\n').length, rows);
  return performance.now() - startMs;
}

const median = (values: readonly number[]) => values.toSorted((a, b) => a - b)[values.length >> 1] ?? 0;

const clusters: { cluster: ServicesBenchCluster; count: number; times: number[][] }[] = [];
try {
  for (const count of [BASELINE, total]) {
    const cluster = await ServicesBenchCluster.start(1);
    clusters.push({ cluster, count, times: [] });
    await fill(cluster, count);
  }
  for (let round = 0; round < rounds; round++)
    for (const { cluster, count, times } of clusters) {
      const [takeover, firstLookup] = await takeOver(cluster, count);
      const list = timeCommand(cluster, 'list', recent + WAITING_RUNS);
      times.push([list, timeCommand(cluster, 'queue', WAITING_RUNS), takeover, firstLookup]);
    }
  console.log(`Node ${process.version}; ${recent} submissions of the last day; medians of ${rounds} rounds, in ms`);
  const rows = ['job list', 'job queue', 'takeover', 'first lookup of an archived job'].map((name, column) => {
    const [few = 0, many = 0] = clusters.map(({ times }) => median(times.map((row) => row[column] ?? 0)));
    return [name, { [BASELINE]: Math.round(few), [total]: Math.round(many), ratio: Number((many / few).toFixed(2)) }];
  });
  console.table(Object.fromEntries(rows));
} finally {
  for (const { cluster } of clusters) await cluster.stop();
}
