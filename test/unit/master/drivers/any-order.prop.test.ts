/**
 * Sends well-formed messages of several drivers in random order, mixed with v1 schedulers, operator calls, broken
 * links, a slow registry and elections.
 */
import * as fc from 'fast-check';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import * as internal from '../../../../src/wire/gen/internal.js';
import type * as mesos from '../../../../src/wire/gen/mesos.js';
import * as scheduler from '../../../../src/wire/gen/scheduler.js';
import type { FakeAgent } from '../support/fake-agent.js';
import { taskInfo } from '../support/fake-scheduler.js';
import { checkView } from '../support/invariants.js';
import { INFO as LASTING, Term } from './term-fixture.js';

const PIDS = [4000, 4001, 4002].map((port) => `scheduler(1)@10.0.0.7:${port}`);
const INFO = { ...LASTING, failover_timeout: 60 };
const INFOS: readonly mesos.FrameworkInfo[] = [
  INFO,
  INFO,
  { ...INFO, failover_timeout: 0 },
  { ...INFO, failover_timeout: 5, principal: 'ann' },
  { ...INFO, role: '..' },
];
const LONGER_THAN_ANY_FAILOVER_MS = 660_000;

class World {
  term = new Term().elect();
  agent: FakeAgent = this.term.harness.agent().register();
  #count = 1;

  /** Picks a framework ID, usually that of an existing framework. */
  id(choice: number): mesos.FrameworkID {
    const ids = [...this.term.harness.core.view.frameworks.keys()];
    return { value: [...ids, ...ids, 'm1-0000', ''][choice % (ids.length * 2 + 2)] ?? '' };
  }

  /** Usually returns the ID of the driver's current or last framework, otherwise an arbitrary ID. */
  idOf(pid: string, choice: number): mesos.FrameworkID {
    const own = [...this.term.harness.core.view.frameworks.values()].findLast((one) => one.pid === pid);
    return own === undefined || choice % 5 === 0 ? this.id(choice) : { value: own.id };
  }

  linkTo(pid: string) {
    return this.term.links.findLast(({ isClosed, options }) => !isClosed && options.to === pid);
  }

  exit(pid: string): void {
    const link = this.linkTo(pid);
    link?.close();
    link?.options.onExited('it closed the connection');
  }

  launch(pid: string, choice: number): void {
    const framework_id = this.idOf(pid, choice);
    const [offer] = this.term.harness.core.view.frameworks.get(framework_id.value)?.offers.values() ?? [];
    const tasks = offer === undefined || choice % 3 === 0 ? [] : [taskInfo(offer.message, `t${this.#count++}`)];
    const offer_ids = [{ value: offer?.id ?? '' }];
    this.term.receive(internal.LaunchTasksMessage, { framework_id, offer_ids, tasks }, pid);
  }

  elect(isAgentBack: boolean): void {
    this.term.drivers.close();
    this.term = new Term(this.term).elect();
    this.agent = this.agent.moveTo(this.term.harness);
    if (isAgentBack) this.agent.reregister();
  }

  async rest(ms = 0): Promise<void> {
    this.term.harness.releaseProposals();
    await this.term.pass(ms);
  }
}

const info = (choice: number) => INFOS[choice % INFOS.length] ?? INFO;

const MOVES = {
  register: ({ term }, pid, n) => term.receive(internal.RegisterFrameworkMessage, { framework: info(n) }, pid),
  reregister: (world, pid, n) => {
    const framework = { ...info(n >> 4), id: world.idOf(pid, n) };
    world.term.receive(internal.ReregisterFrameworkMessage, { framework, failover: false }, pid);
  },
  succeed: (world, pid, n) => {
    const framework = { ...info(n >> 4), id: world.id(n) };
    world.term.receive(internal.ReregisterFrameworkMessage, { framework, failover: true }, pid);
  },
  unregister: (world, pid, n) =>
    world.term.receive(internal.UnregisterFrameworkMessage, { framework_id: world.idOf(pid, n) }, pid),
  abort: (world, pid, n) =>
    world.term.receive(internal.DeactivateFrameworkMessage, { framework_id: world.idOf(pid, n) }, pid),
  launch: (world, pid, n) => world.launch(pid, n),
  call: (world, pid, n) => {
    const framework_id = world.idOf(pid, n);
    const calls: scheduler.Call[] = [
      { type: 'REVIVE' },
      { type: 'SUPPRESS' },
      { type: 'RECONCILE', reconcile: {} },
      { type: 'KILL', kill: { task_id: { value: `t${n % 3}` } } },
      { type: 'UPDATE_FRAMEWORK', update_framework: { framework_info: { ...info(n >> 4), id: framework_id } } },
      { type: 'ACCEPT' },
      {},
    ];
    world.term.receive(scheduler.Call, { ...calls[n % calls.length], framework_id }, pid);
  },
  exit: (world, pid) => world.exit(pid),
  gap: (world, pid) => world.linkTo(pid)?.options.onGap?.(),
  v1: (world, _, n) => {
    const id = world.id(n);
    world.term.harness.scheduler({ ...INFO, id: id.value === '' ? undefined : id }).subscribe();
  },
  tearDown: (world, _, n) =>
    world.term.harness.operatorCall({ type: 'TEARDOWN', teardown: { framework_id: world.id(n) } }),
  slowRegistry: ({ term }) => Object.assign(term.harness, { holdsProposals: true }),
  step: ({ term }) => term.step(),
  rest: (world, _, n) => world.rest(n % 4 === 0 ? 11_000 : 0),
  elect: (world, _, n) => world.elect(n % 3 > 0),
} satisfies Record<string, (world: World, pid: string, choice: number) => unknown>;

const move = fc.tuple(
  fc.constantFrom(...(Object.keys(MOVES) as (keyof typeof MOVES)[]), 'register', 'rest', 'rest', 'step'),
  fc.constantFrom(...PIDS),
  fc.nat(255),
);

/** Asserts that open links correspond one-to-one to connected driver frameworks. */
function checkLinks({ harness, links }: Term): void {
  const connected = [...harness.core.view.frameworks.values()].filter((one) => one.connected);
  const open = links.filter(({ isClosed }) => !isClosed).map(({ options }) => options.to);
  expect(open.sort()).toEqual(connected.flatMap(({ pid }) => pid ?? []).sort());
}

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it('driver messages in any order preserve the core invariants and leak no state', async () => {
  const run = fc.property(fc.array(move, { maxLength: 40, size: 'max' }), async (moves) => {
    const world = new World();
    for (const [name, pid, choice] of moves) await MOVES[name](world, pid, choice);
    await world.rest();
    await world.rest(11_000);
    const { harness, records } = world.term;
    checkView(harness.core.view);
    checkLinks(world.term);
    for (const pid of PIDS) world.exit(pid);
    for (const one of harness.schedulers) one.disconnect();
    await world.rest();
    expect(records.all('driver').size).toBe(0);
    expect(vi.getTimerCount()).toBe(0);
    await world.rest(LONGER_THAN_ANY_FAILOVER_MS);
    expect([...harness.core.view.frameworks.keys()]).toEqual([]);
    expect([...harness.requests].filter((id) => !harness.answers.has(id))).toEqual([]);
  });
  await fc.assert(run, { numRuns: 60, plugins: [fc.beforeEach(() => void vi.clearAllTimers())] });
});
