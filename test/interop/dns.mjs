// BIND's dig against the DNS of a master.
import { execFile, spawnSync } from 'node:child_process';
import { isDeepStrictEqual, promisify } from 'node:util';
import { ask, dnsPortBeside, running, SLEEP, startServicesCluster } from '../e2e/services-fixture.ts';
import { until } from '../harness/process.mjs';

const DEADLINE_MS = 240_000;
const MANY = 200;
const HERE = '127.0.0.1';

let cluster;
let starting;

/** @param tier where the cases go. Returns what cleans up. */
export function addDnsCases(tier) {
  const skip = spawnSync('dig', ['-v']).status === 0 ? undefined : 'no dig: apt-get install bind9-dnsutils';
  const options = { deadlineMs: DEADLINE_MS, skip };
  tier.add('dig: finds every kind of record that mesos-dns has', findRecords, options);
  tier.add(`dig: ${MANY} instances are too many for UDP, and all come by TCP`, findMany, options);
  return () => cluster?.stop();
}

function started() {
  starting ??= start();
  return starting;
}

async function start() {
  cluster = await startServicesCluster({ agents: 0, masterArgs: ['--dns-port', '0'] });
  const agent = await cluster.addAgent({ resources: 'cpus:4;mem:8192;disk:1024;ports:[31000-31300]' });
  return { agent, api: cluster.apis[0], port: await dnsPortBeside(cluster.master) };
}

/** `-r`: whatever the user's own settings are. */
async function dig(...args) {
  const { port } = await started();
  const { stdout } = await promisify(execFile)('dig', ['-r', `@${HERE}`, '-p', String(port), ...args]);
  return stdout;
}

async function answers(...args) {
  return (await dig('+short', ...args)).split('\n').filter((line) => line !== '');
}

/** Resolves with what dig says, as soon as it `fits`. */
async function waitFor(args, fits) {
  let said;
  const look = async () => {
    said = await answers(...args);
    return fits(said) && said;
  };
  return until(`dig ${args.join(' ')}`, look, { pollMs: 250, explain: () => `${said}\n${cluster.logs()}` });
}

async function shows(pattern, ...args) {
  const said = await dig(...args);
  if (!pattern.test(said) || /malformed|mismatch|extra bytes/.test(said))
    throw new Error(`dig ${args.join(' ')} does not show ${pattern}:\n${said}`);
}

async function findRecords() {
  const { agent, api } = await started();
  await ask(api, '/v2/apps', { ...SLEEP, id: '/a/b', portDefinitions: [{ port: 0, name: 'http' }] });
  const [port] = (await running(api, '/a/b', 1)).tasks[0].ports;
  const [first] = await waitFor(['_b-a._tcp.marathon.mesos', 'SRV'], (said) => said.length === 1);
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
    await waitFor([`${name}.mesos`, type], (said) => isDeepStrictEqual(said, [record]));
  await shows(/flags: qr aa rd;.*^B-a\.Marathon\.MESOS\.\s+60\s+IN\s+A\s/ms, 'B-a.Marathon.MESOS', 'A');
  await shows(/status: NOERROR.*ANSWER: 0, AUTHORITY: 1.*SOA\s+ns1\.mesos\./s, 'b-a.marathon.mesos', 'MX');
  await shows(/ANSWER: 1.*NS\s+ns1\.mesos\./s, 'mesos', 'NS');
  await shows(/status: NXDOMAIN/, 'nobody.marathon.mesos', 'A');
  await shows(/status: REFUSED/, 'example.org', 'A');
  await shows(/status: BADVERS/, '+edns=1', '+noednsnegotiation', 'leader.mesos', 'A');
}

async function findMany() {
  const { api } = await started();
  const question = ['_many._tcp.marathon.mesos', 'SRV'];
  await ask(api, '/v2/apps', { ...SLEEP, id: '/many', instances: MANY });
  const { tasks } = await running(api, '/many', MANY);
  const ports = tasks.map((task) => String(task.ports[0])).sort();
  await waitFor(question, (said) => isDeepStrictEqual(said.map((line) => line.split(' ')[2]).sort(), ports));
  await shows(/flags: qr aa tc rd;.*\(UDP\)/s, '+ignore', ...question);
  await shows(/flags: qr aa tc rd;.*\(UDP\)/s, '+ignore', '+noedns', ...question);
  await shows(new RegExp(`retrying in TCP mode.*flags: qr aa rd;.*ANSWER: ${MANY},`, 's'), ...question);
}
