/** An app whose only agent goes into maintenance: there is no room elsewhere, and `why app` says so. When it is stopped is in the golden scripts. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { AppReport } from '../../src/services/http/reports.js';
import { until } from '../harness/process.mjs';
import { CommandHost } from './cli-process.js';
import { API_POLL, ask, running, type ServicesCluster, SLEEP, startServicesCluster } from './services-fixture.js';

const commands = new CommandHost();
const mesoctl = commands.run;
afterAll(commands.stop);

let cluster: ServicesCluster;

const run = (...args: string[]) => mesoctl(args, { MESOCTL_MASTER: cluster.master.address });

beforeAll(async () => {
  cluster = await startServicesCluster();
});

afterAll(() => cluster?.stop());

test('why says what is missing', async () => {
  const [api = ''] = cluster.apis;
  await ask(api, '/v2/apps', { id: '/web', ...SLEEP });
  await running(api, '/web', 1);
  const [agent] = JSON.parse((await run('agent', 'list', '--json')).stdout);
  const planned = await run('maintenance', 'schedule', agent.id, '--start', 'in 9m');
  expect(planned.status, planned.stderr).toBe(0);
  // The scheduler reads the maintenance schedule every 15 s.
  await until(
    'a replacement waits',
    async () => {
      const { wait } = (await (await ask(api, '/mesoctl/v1/apps/web')).json()) as AppReport;
      return wait !== undefined;
    },
    { deadlineMs: 60_000, pollMs: 250 },
  );
  const told = await until(
    'why knows of the offer',
    async () => {
      const { stdout } = await run('why', 'app', 'web');
      return stdout.includes('go into maintenance') ? stdout : undefined;
    },
    API_POLL,
  );
  expect(told).toMatch(
    /^1 instance of web waits for an agent\. Maintenance from .* on ends 1 instance, replaced or not\. /,
  );
  expect(told).toContain('First: Make room on an agent that stays');
  expect(told).not.toContain('REVIVE');
}, 120_000);
