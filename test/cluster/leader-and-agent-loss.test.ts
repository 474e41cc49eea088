// Each way to lose a leader or an agent, as four schedulers see it: with and without PARTITION_AWARE, with and without checkpointing.
// The `mesos` column gives the function of Mesos 1.11 that decides the case, and its result where that differs from ours.
// src/wire/proto/DESIGN.md#how-streams-end and src/wire/proto/DESIGN.md#lost-agents have the same table.
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { OperatorClient } from '../../src/client/operator-client.js';
import { CliRun, mesoctl } from '../e2e/cli-process.js';
import { taskInfo } from '../e2e/scheduler-fixture.js';
import { get, type Json, postJson, TestScheduler } from '../harness/api.mjs';
import { type Cluster, type Daemon, startCluster, untilAgentsActive } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import { createSteps } from '../harness/steps.js';

interface LeaderLoss {
  readonly how: string;
  lose(leader: Daemon, followers: readonly Daemon[]): unknown;
  restore?(leader: Daemon, followers: readonly Daemon[]): unknown;
  /** `cut` is a FIN without the last chunk. */
  readonly stream: 'cut' | 'open';
  readonly mesos: string;
}

/** After each of these, reconciliation reports the tasks as TASK_RUNNING, as `Master::reconcile` does. */
const LEADER_LOSSES: readonly LeaderLoss[] = [
  {
    how: 'SIGUSR1',
    lose: async (leader) => {
      leader.signal('SIGUSR1');
      await until('the master logs the signal', () => leader.log().includes('ignoring SIGUSR1'));
    },
    stream: 'open',
    mesos: 'the master installs no handler, so the signal kills it and the stream is cut',
  },
  {
    how: 'a transfer of leadership',
    lose: async (leader, [next]) => {
      const transfer = await mesoctl(['--master', leader.address, 'master', 'transfer', next?.name ?? '']);
      expect(transfer).toMatchObject({ status: 0 });
    },
    stream: 'cut',
    mesos: 'Master::detected exits when another master leads',
  },
  {
    how: 'a partition from the majority',
    lose: (_leader, followers) => followers.map((follower) => follower.signal('SIGSTOP')),
    restore: (_leader, followers) => followers.map((follower) => follower.signal('SIGCONT')),
    stream: 'cut',
    mesos: 'Master::lostCandidacy exits',
  },
  {
    how: 'SIGTERM',
    lose: (leader) => leader.stop(),
    restore: (leader) => leader.restart(),
    stream: 'cut',
    mesos: 'logging::handler raises the signal again, which kills the master',
  },
  { how: 'kill -9', lose: (leader) => leader.kill(), stream: 'cut', mesos: 'the kernel closes the socket' },
];

interface AgentLoss {
  readonly how: string;
  lose(agentId: Json): unknown;
  restore?(agentId: Json): unknown;
  /** State, source and reason of the first update after TASK_RUNNING, for a PARTITION_AWARE framework and for another one. */
  readonly aware: string;
  readonly other: string;
  /** Whether the schedulers get FAILURE with the agent's id. */
  readonly isRemoved: boolean;
  /** The update of each task after `restore`, if the task has survived. */
  readonly back?: string;
  readonly mesos: string;
}

const UNREACHABLE = 'TASK_UNREACHABLE SOURCE_MASTER REASON_AGENT_REMOVED';
const LOST = 'TASK_LOST SOURCE_MASTER REASON_AGENT_REMOVED';
const DRAINED = 'TASK_KILLED SOURCE_EXECUTOR REASON_AGENT_DRAINING';
const SILENT = {
  aware: UNREACHABLE,
  other: LOST,
  isRemoved: true,
  back: 'TASK_RUNNING SOURCE_MASTER REASON_AGENT_REREGISTERED',
};
const EXITED =
  'Master::__removeSlave, then Master::__reregisterSlave; without checkpointing, Master::exited sends TASK_LOST with REASON_AGENT_DISCONNECTED at once';
const MACHINES = [{ hostname: 'node-1', ip: '127.0.0.1' }];

/** The streams of schedulers stay open in each of these, as they do with Mesos. */
const AGENT_LOSSES: readonly AgentLoss[] = [
  { how: 'kill -9', lose: () => agent.kill(), restore: () => agent.restart(), ...SILENT, mesos: EXITED },
  { how: 'SIGTERM', lose: () => agent.stop(), restore: () => agent.restart(), ...SILENT, mesos: EXITED },
  {
    how: 'a partition',
    lose: () => agent.signal('SIGSTOP'),
    restore: () => agent.signal('SIGCONT'),
    ...SILENT,
    mesos: 'Master::__removeSlave, then Master::__reregisterSlave',
  },
  {
    how: 'a drain',
    lose: (agent_id) => operate({ type: 'DRAIN_AGENT', drain_agent: { agent_id } }),
    restore: async (agent_id) => {
      await until('the agent is drained', async () => (await readAgents())[0].drain_info?.state === 'DRAINED');
      await operate({ type: 'REACTIVATE_AGENT', reactivate_agent: { agent_id } });
    },
    aware: DRAINED,
    other: DRAINED,
    isRemoved: false,
    mesos: 'Slave::drain, Slave::statusUpdate',
  },
  {
    how: 'SIGUSR1',
    lose: async () => expect(await agent.unregister()).toMatchObject({ code: 0 }),
    restore: () => agent.restart(),
    aware: LOST,
    other: LOST,
    isRemoved: true,
    mesos: 'Slave::shutdown, Master::_removeSlave',
  },
  {
    how: 'the start of maintenance',
    lose: async () => {
      const windows = [{ machine_ids: MACHINES, unavailability: { start: { nanoseconds: 0 } } }];
      await operate({ type: 'UPDATE_MAINTENANCE_SCHEDULE', update_maintenance_schedule: { schedule: { windows } } });
      await operate({ type: 'START_MAINTENANCE', start_maintenance: { machines: MACHINES } });
    },
    restore: async () => {
      await operate({ type: 'STOP_MAINTENANCE', stop_maintenance: { machines: MACHINES } });
      await restartAfterExit();
    },
    aware: LOST,
    other: LOST,
    isRemoved: true,
    mesos: 'Master::Http::_startMaintenance, Master::_removeSlave',
  },
  {
    how: 'being marked gone',
    lose: (agent_id) => operate({ type: 'MARK_AGENT_GONE', mark_agent_gone: { agent_id } }),
    restore: restartAfterExit,
    aware: 'TASK_GONE_BY_OPERATOR SOURCE_MASTER REASON_AGENT_REMOVED_BY_OPERATOR',
    other: LOST,
    isRemoved: true,
    mesos: 'Master::markGone, Master::__removeSlave',
  },
  {
    how: 'a drain that marks it gone',
    lose: (agent_id) => operate({ type: 'DRAIN_AGENT', drain_agent: { agent_id, mark_gone: true } }),
    restore: () => until('the agent exits', () => !agent.running),
    aware: 'TASK_GONE_BY_OPERATOR SOURCE_EXECUTOR REASON_AGENT_DRAINING',
    other: DRAINED,
    isRemoved: true,
    mesos: 'Slave::statusUpdate, Master::checkAndTransitionDrainingAgent',
  },
];

const FOR_AN_HOUR = { refuse_seconds: 3600 };

/** A framework that runs one task at a time, acknowledges every update and declines all other offers. */
class Framework {
  scheduler!: TestScheduler;
  /** Events since the latest task reached TASK_RUNNING, or since the latest subscription. */
  events: Json[] = [];
  agentId: Json;
  readonly #uuids = new Set<string | undefined>();
  #launches = 0;
  #wantsOffer = false;
  #acknowledged: Promise<unknown> | undefined;

  constructor(
    readonly isAware: boolean,
    readonly checkpoint: boolean,
  ) {}

  get name(): string {
    return `${this.isAware ? 'aware' : 'other'}-${this.checkpoint ? 'with' : 'without'}-checkpoint`;
  }

  get #taskId(): string {
    return `task-${this.#launches}`;
  }

  /** State, source and reason of each update of the latest task. */
  updates(): readonly string[] {
    return this.events
      .map(({ update }) => update?.status)
      .filter((status) => status?.task_id.value === this.#taskId)
      .map(({ state, source, reason }) => `${state} ${source} ${reason}`);
  }

  async subscribe(url: string): Promise<void> {
    const capabilities = this.isAware ? [{ type: 'PARTITION_AWARE' }] : [];
    const { name, checkpoint } = this;
    const info = { id: { value: name }, user: 'root', name, checkpoint, capabilities, failover_timeout: 3600 };
    const scheduler = await TestScheduler.subscribe(url, info);
    this.scheduler = scheduler;
    this.events = [];
    // A call fails if the leader is lost meanwhile.
    scheduler.onEvent = (event) => void this.#handle(scheduler, event).catch(() => undefined);
    for (const event of scheduler.events) scheduler.onEvent(event);
  }

  async launch(): Promise<void> {
    this.#launches += 1;
    this.#wantsOffer = true;
    const isRunning = () => this.updates().some((update) => update.startsWith('TASK_RUNNING'));
    await until(`${this.name} runs a task`, async () => {
      // A DECLINE that was already on its way may set a filter after the first REVIVE.
      if (this.#wantsOffer) await this.scheduler.call({ type: 'REVIVE' });
      return isRunning();
    });
    await this.#acknowledged;
    this.events = [];
  }

  async #handle(scheduler: TestScheduler, event: Json): Promise<void> {
    // An agent repeats an update if it was lost before the acknowledgement reached it.
    const uuid = event.update?.status.uuid;
    if (uuid === undefined || !this.#uuids.has(uuid)) this.events.push(event);
    this.#uuids.add(uuid);
    if (event.type === 'UPDATE') {
      this.#acknowledged = scheduler.acknowledge(event.update.status);
      await this.#acknowledged;
    }
    for (const offer of event.offers?.offers ?? []) {
      const tasks = this.#wantsOffer ? [taskInfo(this.#taskId, 'sleep 1000')] : [];
      this.#wantsOffer = false;
      this.agentId = offer.agent_id;
      await scheduler.launch(offer, tasks, FOR_AN_HOUR);
    }
  }
}

const frameworks = [true, false].flatMap((isAware) => [true, false].map((kept) => new Framework(isAware, kept)));
let cluster: Cluster;
let agent: Daemon;
let leader: Daemon;
let proxy: CliRun;
let operator: OperatorClient;
/** Event types that a subscriber on the SDK has seen. */
const sdkEvents: unknown[] = [];
const finished = new AbortController();

async function operate(call: Json): Promise<void> {
  expect(await postJson(`${leader.url}/api/v1`, call)).toMatchObject({ status: 200 });
}

async function readAgents(): Promise<Json[]> {
  return JSON.parse((await get(`${leader.url}/slaves`)).text).slaves;
}

async function restartAfterExit(): Promise<void> {
  await until('the agent exits', () => !agent.running);
  await agent.restart();
}

/** Finds the leader and subscribes all frameworks. Those without checkpointing go through `mesoctl proxy`. */
async function subscribeAll(): Promise<void> {
  await untilAgentsActive(cluster);
  leader = await until('a master leads', async () => {
    for (const master of cluster.masters.filter(({ running }) => running))
      if ((await get(`${master.url}/slaves`)).status === 200) return master;
    return undefined;
  });
  const proxyUrl = `http://${proxy.stdout.trim()}`;
  await Promise.all(frameworks.map((framework) => framework.subscribe(framework.checkpoint ? leader.url : proxyUrl)));
}

async function launchAll(): Promise<void> {
  await untilAgentsActive(cluster);
  await Promise.all(frameworks.map((framework) => framework.launch()));
}

/** Waits for the update number `index` of each framework's task, and compares it with the expected one. */
async function expectUpdates(index: number, aware: string, other: string): Promise<void> {
  await until('each framework has an update', () => frameworks.every((one) => one.updates().length > index), {
    explain: cluster.logs,
  });
  expect(frameworks.map((one) => [one.name, one.updates()[index]])).toEqual(
    frameworks.map((one) => [one.name, one.isAware ? aware : other]),
  );
}

const streams = () => frameworks.map(({ scheduler }) => scheduler.ending ?? 'open');
const countOf = (type: string) => sdkEvents.filter((seen) => seen === type).length;

beforeAll(async () => {
  cluster = await startCluster({
    masters: 3,
    master: { args: ['--agent-ping-timeout', '2secs', '--max-agent-ping-timeouts', '4'] },
    agent: { resources: 'cpus:8;mem:4096', args: ['--no-switch-user', '--hostname', 'node-1'] },
  });
  [agent] = cluster.agents as [Daemon];
  const masters = cluster.masters.map(({ address }) => address).join();
  proxy = new CliRun(['proxy', '--listen', '127.0.0.1:0', '--master', masters]);
  await proxy.shows('stdout', '\n');
  await subscribeAll();
  await launchAll();
  operator = new OperatorClient({ masters });
  void (async () => {
    for await (const { type } of operator.events(finished.signal)) sdkEvents.push(type);
  })();
}, 120_000);

afterAll(async () => {
  finished.abort();
  operator?.close();
  proxy?.child.kill('SIGKILL');
  for (const daemon of [...(cluster?.masters ?? []), ...(cluster?.agents ?? [])])
    if (daemon.running) daemon.signal('SIGCONT');
  await cluster?.stop();
});

const step = createSteps();

describe('loss of the leader', () => {
  for (const { how, lose, restore, stream } of LEADER_LOSSES)
    step(`by ${how}: the stream is ${stream}, and tasks keep running`, async () => {
      await until(
        'the SDK is subscribed',
        () => sdkEvents.lastIndexOf('SUBSCRIBED') > sdkEvents.lastIndexOf('DISCONNECTED'),
      );
      const subscriptions = countOf('SUBSCRIBED');
      const followers = cluster.masters.filter((master) => master !== leader);
      await lose(leader, followers);
      if (stream !== 'open') await until('the streams close', () => !streams().includes('open'));
      expect(streams()).toEqual(frameworks.map(() => stream));
      await restore?.(leader, followers);
      if (stream !== 'open') {
        await subscribeAll();
        await until('the SDK subscribes again', () => countOf('SUBSCRIBED') > subscriptions);
      }
      for (const framework of frameworks) {
        framework.events = [];
        await framework.scheduler.call({ type: 'RECONCILE', reconcile: {} });
      }
      const running = 'TASK_RUNNING SOURCE_MASTER REASON_RECONCILIATION';
      await expectUpdates(0, running, running);
    });
});

describe('loss of an agent', () => {
  for (const { how, lose, restore, aware, other, isRemoved, back } of AGENT_LOSSES)
    step(`by ${how}: tasks are ${aware.split(' ')[0]}, or ${other.split(' ')[0]} without PARTITION_AWARE`, async () => {
      await launchAll();
      const agentId = frameworks[0]?.agentId;
      await lose(agentId);
      await expectUpdates(0, aware, other);
      const hasFailure = ({ events }: Framework) =>
        events.some(({ failure }) => failure?.agent_id?.value === agentId.value && failure.executor_id === undefined);
      if (isRemoved) await until('each framework gets FAILURE', () => frameworks.every(hasFailure));
      await restore?.(agentId);
      if (back !== undefined) await expectUpdates(1, back, back);
      expect(frameworks.map((one) => one.updates().slice(1))).toEqual(frameworks.map(() => (back ? [back] : [])));
      expect(frameworks.map(hasFailure)).toEqual(frameworks.map(() => isRemoved));
      expect(streams()).toEqual(frameworks.map(() => 'open'));
    });
});

describe('loss of a subscription without a leader change', () => {
  step('by a failover: ERROR and a complete response, as in Master::failoverFramework', async () => {
    const before = frameworks.map(({ scheduler }) => scheduler);
    const errors: Json[] = [];
    for (const scheduler of before) scheduler.onEvent = ({ error }) => void (error && errors.push(error.message));
    await subscribeAll();
    await until('the streams close', () => before.every(({ closed }) => closed));
    expect(before.map(({ ending }) => ending)).toEqual(before.map(() => 'complete'));
    expect(errors).toEqual(before.map(() => 'Framework failed over'));
  });

  step('by a teardown: a complete response, as in Master::removeFramework', async () => {
    for (const { scheduler } of frameworks) await scheduler.call({ type: 'TEARDOWN' });
    await until('the streams close', () => !streams().includes('open'));
    expect(streams()).toEqual(frameworks.map(() => 'complete'));
  });
});
