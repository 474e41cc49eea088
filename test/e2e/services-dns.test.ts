// DNS beside real masters: each of them answers, also while another process takes over.
import { Resolver } from 'node:dns/promises';
import { expect, onTestFinished, test } from 'vitest';
import type { Daemon } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import { ask, dnsPortBeside, running, SLEEP, startServicesCluster } from './services-fixture.js';

const SERVICE = '_http._b-a._tcp.marathon.mesos';

async function resolverOf(master: Daemon): Promise<Resolver> {
  const resolver = new Resolver({ timeout: 10_000, tries: 3 });
  resolver.setServers([`127.0.0.1:${await dnsPortBeside(master)}`]);
  return resolver;
}

/** The code of the error where there are none. */
function portsOf(resolver: Resolver, name: string): Promise<string> {
  return resolver.resolveSrv(name).then(
    (records) => String(records.map(({ port }) => port).sort()),
    ({ code }: NodeJS.ErrnoException) => String(code),
  );
}

function allSay(resolvers: readonly Resolver[], name: string, ports: string): Promise<unknown> {
  return Promise.all(
    resolvers.map((resolver) =>
      until(`${name} is ${ports}`, async () => (await portsOf(resolver, name)) === ports, {
        explain: () => portsOf(resolver, name),
      }),
    ),
  );
}

test('every master knows instances and runs by name, and goes on when the one that schedules is lost', async () => {
  const cluster = await startServicesCluster({ masters: 3, masterArgs: ['--dns-port', '0'] });
  onTestFinished(() => cluster.stop());
  const { apis, masters } = cluster;
  const resolvers = await Promise.all(masters.map(resolverOf));
  const portsAt = async (api: string, count: number) => {
    const { tasks } = await running(api, '/a/b', count);
    return String(tasks.flatMap(({ ports, state }) => (state === 'TASK_RUNNING' ? ports : [])).sort());
  };
  const [api = ''] = apis;
  await ask(api, '/v2/apps', { ...SLEEP, id: '/a/b', instances: 2, portDefinitions: [{ port: 0, name: 'http' }] });
  const ports = await portsAt(api, 2);
  await allSay(resolvers, SERVICE, ports);

  await ask(api, '/mesoctl/v1/jobs/report', { run: SLEEP }, 'PUT');
  await ask(api, '/mesoctl/v1/jobs/report/runs', {});
  await allSay(resolvers, 'report.marathon.mesos', 'ENODATA');
  await ask(api, '/v1/jobs/report?stopCurrentJobRuns=true', undefined, 'DELETE');
  await allSay(resolvers, 'report.marathon.mesos', 'ENOTFOUND');

  const lost = apis.indexOf((await ask(api, '/v2/apps')).headers.get('x-marathon-leader') ?? '');
  await masters[lost]?.kill();
  const [others, otherApis] = [resolvers.toSpliced(lost, 1), apis.toSpliced(lost, 1)];
  for (const resolver of others)
    await until('it follows the next one', async () => {
      for (const each of others) expect(await portsOf(each, SERVICE)).toBe(ports);
      const port = await portsOf(resolver, '_framework._tcp.marathon.mesos');
      return otherApis.some((other) => new URL(other).port === port);
    });

  const [other = ''] = otherApis;
  await ask(other, '/v2/apps/a/b?force=true', { instances: 1 }, 'PUT');
  await allSay(others, SERVICE, await portsAt(other, 1));
});
