// Tests how the state of schedulers and masters reaches the DNS zone of an active or standby process.
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Address } from '../../../../src/net/address.js';
import { type FollowClusterDeps, followAgents, followMasters } from '../../../../src/services/dns/follow-cluster.js';
import { type FollowTasksDeps, followTasks } from '../../../../src/services/dns/follow-tasks.js';
import { streamDnsTaskChanges } from '../../../../src/services/dns/task-feed.js';
import type { Zone } from '../../../../src/services/dns/zone.js';
import { type Instance, taskIdOf } from '../../../../src/services/records/instances.js';
import type { Job } from '../../../../src/services/records/jobs.js';
import type { JobSpec } from '../../../../src/services/spec/job-spec.js';
import { until } from '../../../harness/process.mjs';
import { silentLogger } from '../../http/fixture.js';
import { FakeServices } from '../http/fake-services.js';
import { startPort } from '../http/fixture.js';
import { queryZone, zoneOf } from './fixture.js';

const APP = { id: '/a/b', cmd: 'serve', portDefinitions: [{ port: 0, name: 'http' }] };
const IN_NETWORK = {
  id: '/c',
  cmd: 'serve',
  networks: [{ mode: 'container', name: 'inner' }],
  container: { type: 'MESOS', portMappings: [{ containerPort: 80, name: 'http' }] },
};
const hosts = { ipsOf: (host: string) => Promise.resolve([host]) };

function signalOfTest(): AbortSignal {
  const over = new AbortController();
  onTestFinished(() => over.abort());
  return over.signal;
}

function follow(source: Partial<FollowTasksDeps>): Zone {
  const zone = zoneOf();
  zone.hasTasks = false;
  zone.putAgent('S1', { ip: '10.0.1.1', port: 5051 });
  void followTasks(zone, {
    services: () => undefined,
    holder: () => undefined,
    address: { host: '127.0.0.1', port: 1 },
    access: undefined,
    hosts,
    logger: silentLogger,
    signal: signalOfTest(),
    ...source,
  });
  return zone;
}

/** Resolves when the zone returns `wanted` for `name`. SRV records are compared by port only. */
function untilRecords(zone: Zone, name: string, wanted: unknown, type = 'A'): Promise<boolean> {
  const found = () => {
    const said = queryZone(zone, `${name}.mesos`, type);
    return JSON.stringify(typeof said === 'string' ? said : said.map((text) => text.replace(/.*:/, '')).sort());
  };
  return until(`${name} is ${wanted}`, () => found() === JSON.stringify(wanted), { explain: found });
}

function ports(zone: Zone, wanted: readonly number[]): Promise<boolean> {
  return untilRecords(zone, '_http._b-a._tcp.marathon', wanted.map(String), 'SRV');
}

function change(services: FakeServices, instance: Instance, more: Partial<Instance>, type: string): void {
  services.instances.get(instance.appId)?.set(instance.id, { ...instance, ...more });
  services.publish(type, type === 'status_update_event' ? { taskId: taskIdOf(instance) } : { instanceId: instance.id });
}

describe.each(['schedules', 'does not schedule'])('DNS in a process that %s', (role) => {
  test('publishes only ready instances', async () => {
    const { address, services } = await startPort();
    services.run(APP);
    const [drains, sick, killed] = [services.start('/a/b'), services.start('/a/b'), services.start('/a/b')];
    const coming = services.start('/a/b', { phase: 'starting', isReady: false });
    const unchecked = services.start('/a/b', { isReady: false });
    const zone = follow(role === 'schedules' ? { services: () => services } : { holder: () => address });
    await ports(zone, [31_000, 31_001, 31_002]);

    change(services, drains, { phase: 'stopping' }, 'instance_changed_event');
    change(services, sick, { isHealthy: false, isReady: false }, 'instance_health_changed_event');
    change(services, killed, { task: { state: 'TASK_KILLING', addresses: [] } }, 'status_update_event');
    change(services, coming, { phase: 'running', isReady: true }, 'instance_changed_event');
    await ports(zone, [31_003]);

    change(services, sick, { isHealthy: true }, 'instance_health_changed_event');
    services.instances.get('/a/b')?.delete(coming.id);
    services.publish('instance_changed_event', { instanceId: coming.id });
    await ports(zone, [31_001]);

    change(services, unchecked, { isReady: true }, 'instance_ready_changed_event');
    await ports(zone, [31_001, 31_004]);
  });
});

test('keeps failing instances published only while the prober is cut off and their app has no ready one', async () => {
  const services = new FakeServices();
  services.run(APP);
  const failing = { isAlive: false, consecutiveFailures: 1 };
  const last = services.start('/a/b', { hasBeenReady: true });
  services.start('/a/b', { isHealthy: false, isReady: false, hasBeenReady: true, health: [failing] });
  services.start('/a/b', { isHealthy: false, isReady: false, health: [failing] });
  const zone = follow({ services: () => services });
  await ports(zone, [31_000]);
  services.isProberCutOff = true;
  for (const isReady of [false, true, false]) {
    change(services, last, { isReady }, 'instance_ready_changed_event');
    await ports(zone, isReady ? [31_000] : [31_000, 31_001]);
  }
  services.isProberCutOff = false;
  await untilRecords(zone, '_http._b-a._tcp.marathon', 'NXDOMAIN', 'SRV');
});

test('a run is published under the name of its job while it is running', async () => {
  const services = new FakeServices();
  const job = { spec: { id: 'team.report' } as JobSpec, version: '' };
  services.jobs.jobs.set('team.report', job);
  const place = { agentId: 'S1', host: 'a1', values: {}, ports: [], launchedAt: 0 };
  const run = services.startRun(job, { state: 'running', place });
  const zone = follow({ services: () => services });
  await untilRecords(zone, 'report-team.marathon', ['10.0.1.1']);
  services.runs.set('team.report', [{ ...run, state: 'succeeded' }]);
  services.publish('run_changed_event', { jobId: run.jobId, runId: run.id }, true);
  await untilRecords(zone, 'report-team.marathon', 'NXDOMAIN');
});

test('the running members of an array are published under the name of its job', async () => {
  const services = new FakeServices();
  const job = { spec: { id: 'sweep' } as JobSpec, version: '' };
  services.jobs.jobs.set('sweep', job);
  const members = { total: 1, waiting: 0, active: 1, succeeded: 0, failed: 0, stopped: 0 };
  const run = services.startRun(job, { id: 'sweep.20260101T000000Z', state: 'running', members });
  const place = { agentId: 'S1', host: 'a1', values: {}, ports: [], launchedAt: 0 };
  const active = new Map([[7, { ...run, id: `${run.id}_7`, index: 7, place }]]);
  services.jobs.activeMembersOf = () => active;
  const zone = follow({ services: () => services });
  await untilRecords(zone, 'sweep.marathon', ['10.0.1.1']);
  active.clear();
  services.publish('run_changed_event', { jobId: run.jobId, runId: run.id, index: 7 }, true);
  await untilRecords(zone, 'sweep.marathon', 'NXDOMAIN');
});

test('a run has no record while an app has the name of its job', async () => {
  const services = new FakeServices();
  const job = { spec: { id: 'b-a' } as JobSpec, version: '' };
  services.jobs.jobs.set('b-a', job);
  const place = { agentId: 'c-S9', host: 'a9', values: {}, ports: [], launchedAt: 0 };
  services.startRun(job, { state: 'running', place });
  const zone = follow({ services: () => services });
  await untilRecords(zone, 'b-a.marathon', ['10.0.1.9']);
  services.run(APP);
  services.publish('group_change_success');
  services.publish('instance_changed_event', { instanceId: services.start('/a/b').id });
  await untilRecords(zone, 'b-a.marathon', ['10.0.1.1']);
  services.apps.delete('/a/b');
  services.publish('app_terminated_event');
  await untilRecords(zone, 'b-a.marathon', ['10.0.1.1', '10.0.1.9']);
});

test('an app whose name belongs to an older app is published once that app is deleted', async () => {
  const services = new FakeServices();
  services.run(APP);
  services.start('/a/b');
  const zone = follow({ services: () => services });
  await ports(zone, [31_000]);
  services.put({ ...services.run({ ...APP, id: '/b-a' }), createdAt: services.nextVersion() });
  services.publish('group_change_success');
  const place = { agentId: 'S1', host: 'a1', values: {}, ports: [32_000], launchedAt: 0 };
  for (const { id } of [services.start('/b-a', { place }), services.start('/a/b')])
    services.publish('instance_changed_event', { instanceId: id });
  await ports(zone, [31_000, 31_001]);
  await ports(follow({ services: () => services }), [31_000, 31_001]);
  services.apps.delete('/a/b');
  services.instances.delete('/a/b');
  services.publish('app_terminated_event');
  await ports(zone, [31_000, 31_001, 32_000]);
});

test('a run whose name belongs to an older job is published once that job is deleted', async () => {
  const services = new FakeServices();
  const jobs = ['b.report', 'report-b'].map((id, serial) => ({ spec: { id } as JobSpec, version: '', serial }));
  for (const job of jobs) services.jobs.jobs.set(job.spec.id, job);
  const place = { agentId: 'c-S9', host: 'a9', values: {}, ports: [], launchedAt: 0 };
  services.startRun(jobs[1] as Job, { state: 'running', place });
  const zone = follow({ services: () => services });
  await untilRecords(zone, 'report-b.marathon', 'NXDOMAIN');
  services.jobs.jobs.delete('b.report');
  await untilRecords(zone, 'report-b.marathon', ['10.0.1.9']);
});

test('keeps the records of a lost scheduler until its successor reports newer state', async () => {
  const [first, second] = [await startPort(), await startPort()];
  for (const { services } of [first, second]) for (const app of [APP, IN_NETWORK]) services.run(app);
  first.services.start('/a/b');
  first.services.start('/a/b');
  const place = { agentId: 'S1', host: 'a1', values: {}, ports: [null], launchedAt: 0 };
  first.services.start('/c', { place });
  // The instances as loaded from the store. The second instance of /a/b has terminated in the meantime.
  second.services.start('/a/b', { task: undefined, isReady: false });
  const unheard = second.services.start('/c', { task: undefined, place });

  let holder: Address = first.address;
  let looks = 0;
  const zone = follow({
    holder() {
      looks += 1;
      return holder;
    },
  });
  await ports(zone, [31_000, 31_001]);
  first.services.isLoaded = false;
  const before = looks;
  await until('the stream has ended', () => looks > before);
  await ports(zone, [31_000, 31_001]);

  holder = second.address;
  await first.close();
  await untilRecords(zone, '_framework._tcp.marathon', [String(second.port)], 'SRV');
  await ports(zone, [31_000]);
  await untilRecords(zone, '_http._c._tcp.marathon', ['80'], 'SRV');
  expect(queryZone(zone, 'c.marathon.mesos')).toEqual(['10.0.0.1']);
  const addresses = [{ ipAddress: '10.0.0.9', protocol: 'IPv4' }] as const;
  change(second.services, unheard, { task: { state: 'TASK_RUNNING', addresses } }, 'status_update_event');
  await untilRecords(zone, 'c.marathon', ['10.0.0.9']);
});

test('a process that starts during a takeover publishes the instances that were ready', async () => {
  const services = new FakeServices();
  services.run(APP);
  services.start('/a/b', { task: undefined });
  services.start('/a/b', { task: undefined, isReady: false });
  await ports(follow({ services: () => services }), [31_000]);
});

test('the task feed sends a snapshot in batches, then each changed task once', async () => {
  const services = new FakeServices();
  services.run(APP);
  const { id } = Array.from({ length: 1_200 }, () => services.start('/a/b'))[5] as Instance;
  const told: unknown[] = [];
  for await (const { changes, isWhole } of streamDnsTaskChanges(services, () => told.length < 5)) {
    told.push(isWhole ?? changes.length);
    if (isWhole) for (let i = 0; i < 3; i++) services.publish('instance_changed_event', { instanceId: id });
  }
  expect(told).toEqual([500, 500, 200, true, 1]);
  expect(services.listeners.size).toBe(0);
});

function clusterOf(operator: object): FollowClusterDeps {
  return { operator, hosts, hostname: '10.0.0.3', logger: silentLogger, signal: signalOfTest() } as FollowClusterDeps;
}

test('agent records follow the last complete snapshot and later changes', async () => {
  const zone = zoneOf();
  const agent = (id: string, state: string, ip?: string) => ({ agent_id: { value: id }, state, ip, port: 5051 });
  const seen: unknown[] = [];
  const events = [
    { type: 'SUBSCRIBED' },
    { type: 'SNAPSHOT', snapshot: { agents: [agent('c-S9', 'RECOVERED'), agent('c-S1', 'ACTIVE', '10.0.1.1')] } },
    { type: 'SNAPSHOT_END' },
    { type: 'AGENTS_UPDATED', agents_updated: { agents: [agent('c-S9', 'UNREACHABLE', '10.0.1.9')] } },
    { type: 'AGENT_REMOVED', agent_removed: { agent_id: { value: 'c-S1' } } },
  ];
  async function* watch() {
    for (const event of events) {
      yield event;
      seen.push(queryZone(zone, 'slave.mesos'));
    }
  }
  void followAgents(zone, clusterOf({ watch }));
  await until('all events are received', () => seen.length >= events.length);
  expect(seen.slice(0, events.length)).toEqual([
    ['10.0.1.10', '10.0.1.9'],
    ['10.0.1.1', '10.0.1.10', '10.0.1.9'],
    ['10.0.1.1', '10.0.1.9'],
    ['10.0.1.1'],
    'NOERROR',
  ]);
});

test('leader.mesos keeps the previous leader during an election', async () => {
  const zone = zoneOf();
  const members = [{ api_address: '10.0.0.5:5050', leader: false }, { raft_address: '10.0.0.6:5060' }];
  void followMasters(zone, clusterOf({ members: () => Promise.resolve({ members: { members } }) }));
  await untilRecords(zone, 'master', ['10.0.0.5', '10.0.0.6']);
  expect([queryZone(zone, 'leader.mesos'), queryZone(zone, 'ns1.mesos')]).toEqual([['10.0.0.2'], ['10.0.0.3']]);
});
