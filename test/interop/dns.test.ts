/** BIND's dig queries the DNS server of a master. */
import { isDeepStrictEqual } from 'node:util';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import {
  requestApi,
  running,
  type ServicesCluster,
  SLEEP,
  startServicesCluster,
  waitForDnsPort,
} from '../e2e/services-fixture.js';
import { get, type Json } from '../harness/api.mjs';
import type { Daemon } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import { TEST_TIMEOUT_MS } from './run-client.js';

vi.setConfig({ testTimeout: TEST_TIMEOUT_MS });

const MANY = 200;
const HERE = '127.0.0.1';

let cluster: ServicesCluster;
let agent: Daemon;
let api: string;
let dnsPort: number;

beforeAll(async () => {
  cluster = await startServicesCluster({ agents: 0, masterArgs: ['--dns-port', '0'] });
  agent = await cluster.addAgent({ resources: 'cpus:4;mem:8192;disk:1024;ports:[31000-31300]' });
  api = cluster.apis[0] as string;
  dnsPort = await waitForDnsPort(cluster.master);
});

afterAll(() => cluster?.stop());

/** `-r` ignores the user's ~/.digrc. */
async function dig(...args: readonly string[]): Promise<string> {
  return (await execa('dig', ['-r', `@${HERE}`, '-p', String(dnsPort), ...args])).stdout;
}

/** Repeats a query until `isExpected` accepts its records, and resolves with them. */
function waitFor(args: readonly string[], isExpected: (records: string[]) => boolean): Promise<string[]> {
  let records: string[] = [];
  const probe = async () => {
    records = (await dig('+short', ...args)).split('\n').filter((line) => line !== '');
    return isExpected(records) && records;
  };
  return until(`dig ${args.join(' ')}`, probe, { pollMs: 250, explain: () => `${records}\n${cluster.logs()}` });
}

async function expectOutput(pattern: RegExp, ...args: readonly string[]): Promise<void> {
  const output = await dig(...args);
  expect(output).toMatch(pattern);
  expect(output).not.toMatch(/malformed|mismatch|extra bytes/);
}

test('dig resolves every kind of record that Mesos-DNS serves', async () => {
  await requestApi(api, '/v2/apps', { ...SLEEP, id: '/a/b', portDefinitions: [{ port: 0, name: 'http' }] });
  const [port] = (await running(api, '/a/b', 1)).tasks[0]?.ports ?? [];
  const [first = ''] = await waitFor(['_b-a._tcp.marathon.mesos', 'SRV'], (records) => records.length === 1);
  const one = /^0 1 \d+ (b-a-[a-z0-9]{5}-s\d+\.marathon)\.mesos\.$/.exec(first)?.[1];
  const ofApp = ['b-a.marathon', 'b.a.marathon', 'b-a.marathon.slave', one, `${one}.slave`];
  for (const [name, type, record] of [
    ...[...ofApp, 'leader', 'master', 'master0', 'slave', 'marathon'].map((name) => [name, 'A', HERE]),
    ['_b-a._tcp.marathon', 'SRV', `0 1 ${port} ${one}.mesos.`],
    ['_http._b-a._tcp.marathon', 'SRV', `0 1 ${port} ${one}.mesos.`],
    ['_b-a._tcp.marathon.slave', 'SRV', `0 1 ${port} ${one}.slave.mesos.`],
    ['_leader._tcp', 'SRV', `0 1 ${cluster.master.port} leader.mesos.`],
    ['_slave._tcp', 'SRV', `0 1 ${agent.port} slave.mesos.`],
    ['_framework._tcp.marathon', 'SRV', `0 1 ${new URL(api).port} marathon.mesos.`],
  ])
    await waitFor([`${name}.mesos`, `${type}`], (records) => isDeepStrictEqual(records, [record]));
  await expectOutput(/flags: qr aa rd;.*^B-a\.Marathon\.MESOS\.\s+3\s+IN\s+A\s/ms, 'B-a.Marathon.MESOS', 'A');
  await expectOutput(/status: NOERROR.*ANSWER: 0, AUTHORITY: 1.*SOA\s+ns1\.mesos\./s, 'b-a.marathon.mesos', 'MX');
  await expectOutput(/ANSWER: 1.*NS\s+ns1\.mesos\./s, 'mesos', 'NS');
  await expectOutput(/status: NXDOMAIN/, 'nobody.marathon.mesos', 'A');
  await expectOutput(/status: REFUSED/, 'example.org', 'A');
  await expectOutput(/status: BADVERS/, '+edns=1', '+noednsnegotiation', 'leader.mesos', 'A');
});

test(`a response with ${MANY} instances is truncated over UDP and complete over TCP`, async () => {
  const question = ['_many._tcp.marathon.mesos', 'SRV'];
  await requestApi(api, '/v2/apps', { ...SLEEP, id: '/many', instances: MANY });
  // The response grows with each task, so this test polls less often than `running` does.
  const allRunning = async () => {
    const { app } = JSON.parse((await get(`${api}/v2/apps/many`)).text);
    return app.tasksRunning === MANY && app.deployments.length === 0 && app;
  };
  const { tasks } = await until(`${MANY} tasks run`, allRunning, {
    deadlineMs: 300_000,
    pollMs: 500,
    explain: cluster.logs,
  });
  const ports = tasks.map((task: Json) => String(task.ports[0])).sort();
  await waitFor(question, (records) => isDeepStrictEqual(records.map((line) => line.split(' ')[2]).sort(), ports));
  await expectOutput(/flags: qr aa tc rd;.*\(UDP\)/s, '+ignore', ...question);
  await expectOutput(/flags: qr aa tc rd;.*\(UDP\)/s, '+ignore', '+noedns', ...question);
  await expectOutput(new RegExp(`retrying in TCP mode.*flags: qr aa rd;.*ANSWER: ${MANY},`, 's'), ...question);
});
