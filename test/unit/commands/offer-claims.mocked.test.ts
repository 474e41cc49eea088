/** The table of `offer claims`, and what it and `job queue` list as kept, for scripted responses of the masters. */
import { expect, test, vi } from 'vitest';
import { listClaims } from '../../../src/cli/cluster/offer/list-claims.js';
import { withServicesSession } from '../../../src/cli/shared/sessions/services-session.js';
import { withSession } from '../../../src/cli/shared/sessions/session.js';
import { listQueue } from '../../../src/cli/workloads/job/job-queue.js';
import { QUEUED_GANG } from '../../harness/batch-reports.js';
import { FakeCluster, frameworkOf } from './support/fake-cluster.js';
import { FakeConsole } from './support/fake-console.js';

vi.mock('../../../src/cli/shared/sessions/session.js', { spy: true });
vi.mock('../../../src/cli/shared/sessions/services-session.js', { spy: true });

test.each([
  ['marathon', 'services'],
  ['spark', 'marathon'],
])('beside a framework named %s, shows the built-in scheduler as %s', async (name, label) => {
  const framework_id = { value: 'services-0123456789ab' };
  const cluster = new FakeCluster({
    frameworks: [frameworkOf(1, { name }), frameworkOf(2, { name: 'marathon', framework_id })],
  });
  const claims = [{ claim: { framework_id, role: 'ml' }, framework_name: 'marathon', state: 'WAITING' }];
  const client = { callExtension: async () => ({ claims }), find: cluster.find.bind(cluster) };
  const console = new FakeConsole({});
  vi.mocked(withSession).mockImplementation((_, run) =>
    run({ client, console, timeoutMs: 60_000, nowMs: () => 0 } as never),
  );
  await listClaims({ columns: 'framework', 'no-header': true } as never);
  expect(console.stdout).toBe(`${label}\n`);
});

const framework_id = { value: 'f' };
const resources = [{ name: 'cpus', type: 'SCALAR', scalar: { value: 3 } }];
const KEPT = [{ framework_id, framework_name: 'aurora', role: '*', resources, agents: 2, hostnames: ['n0', 'n1'] }];
const PAUSED = { claim: { framework_id, role: 'ml', count: 1, resources }, state: 'HOLDING', reason: 'LONG_RUNNING' };

async function print(command: string, flags: object, kept?: object) {
  const console = new FakeConsole({ columns: 160 });
  const client = { callExtension: async () => ({ claims: [PAUSED], kept }), find: async () => ({}) };
  const cluster = { client, console, timeoutMs: 60_000, nowMs: () => 0 };
  const services = { queue: async () => ({ rows: [QUEUED_GANG] }) };
  vi.mocked(withSession).mockImplementation((_, run) => run(cluster as never));
  vi.mocked(withServicesSession).mockImplementation((_, run) => run({ ...cluster, cluster, services } as never));
  await (command === 'job queue' ? listQueue(undefined, flags as never) : listClaims(flags as never));
  return console;
}

test('shows a claim that holds nothing as waiting', async () => {
  expect((await print('offer claims', { columns: 'state', 'no-header': true })).stdout).toBe('waiting\n');
});

test.each(['offer claims', 'job queue'])(
  '%s names what is kept for replacements, outside its table',
  async (command) => {
    const [current, earlier] = [await print(command, {}, KEPT), await print(command, {})];
    expect(current.stderr).toContain('lost tasks:\n  cpus 3 on n0, n1, for aurora in role *');
    expect([earlier.stdout, earlier.stderr]).toEqual([current.stdout, '']);
    expect(JSON.parse((await print(command, { json: true }, KEPT)).stdout)).toMatchObject([
      { kept_for_replacements: [{ framework: 'aurora', resources: { cpus: 3 }, hostnames: ['n0', 'n1'] }] },
    ]);
  },
);
