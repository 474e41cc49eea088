/** DNS in a cluster of three masters: each master answers, also while another services process takes over. */
import { expect, onTestFinished, test } from 'vitest';
import { portsOf, resolverOf, waitForPorts } from '../e2e/dns-fixture.js';
import { requestApi, running, SLEEP, startServicesCluster } from '../e2e/services-fixture.js';
import { until } from '../harness/process.mjs';

const SERVICE = '_http._b-a._tcp.marathon.mesos';

test('every master resolves instances and job runs, also after the master of the scheduler is killed', async () => {
  const cluster = await startServicesCluster({ masters: 3, masterArgs: ['--dns-port', '0'] });
  onTestFinished(() => cluster.stop());
  const { apis, masters } = cluster;
  const resolvers = await Promise.all(masters.map(resolverOf));
  const portsAt = async (api: string, count: number) => {
    const { tasks } = await running(api, '/a/b', count);
    return String(tasks.flatMap(({ ports, state }) => (state === 'TASK_RUNNING' ? ports : [])).sort());
  };
  const [api = ''] = apis;
  await requestApi(api, '/v2/apps', {
    ...SLEEP,
    id: '/a/b',
    instances: 2,
    portDefinitions: [{ port: 0, name: 'http' }],
  });
  const ports = await portsAt(api, 2);
  // This app has the same DNS name, and none of its ports may appear below.
  await requestApi(api, '/v2/apps', { ...SLEEP, id: '/b-a', portDefinitions: [{ port: 0, name: 'http' }] });
  await running(api, '/b-a', 1);
  await waitForPorts(resolvers, SERVICE, ports);

  await requestApi(api, '/mesoctl/v1/jobs/report', { run: SLEEP }, 'PUT');
  await requestApi(api, '/mesoctl/v1/jobs/report/runs', {});
  await waitForPorts(resolvers, 'report.marathon.mesos', 'ENODATA');
  await requestApi(api, '/v1/jobs/report?stopCurrentJobRuns=true', undefined, 'DELETE');
  await waitForPorts(resolvers, 'report.marathon.mesos', 'ENOTFOUND');

  const lost = apis.indexOf((await requestApi(api, '/v2/apps')).headers.get('x-marathon-leader') ?? '');
  await masters[lost]?.kill();
  const [others, otherApis] = [resolvers.toSpliced(lost, 1), apis.toSpliced(lost, 1)];
  for (const resolver of others)
    await until('DNS names the new scheduler', async () => {
      for (const each of others) expect(await portsOf(each, SERVICE)).toBe(ports);
      const port = await portsOf(resolver, '_framework._tcp.marathon.mesos');
      return otherApis.some((other) => new URL(other).port === port);
    });

  const [other = ''] = otherApis;
  await requestApi(other, '/v2/apps/a/b?force=true', { instances: 1 }, 'PUT');
  await waitForPorts(others, SERVICE, await portsAt(other, 1));
});
