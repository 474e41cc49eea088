/**
 * Tests browser clients over a manually fed model: when they get updates, and what is frozen while a window is held.
 */

import { beforeEach, describe, expect, it } from 'vitest';
import { createClusterModel } from '../../../../src/views/model/stream-model.js';
import { applySubscriptionPatch } from '../../../../src/views/web/live/apply-patch.js';
import type {
  AgentMapPayload,
  BrowserMessage,
  EventsPayload,
  MasterMessage,
  SubscriptionRequest,
  TablePayload,
} from '../../../../src/views/web/protocol.js';
import { BrowserClientManager } from '../../../../src/views/web-backend/browser-client-manager.js';
import { parseBrowserMessage } from '../../../../src/views/web-backend/read-message.js';
import { SharedViewPool } from '../../../../src/views/web-backend/shared-views.js';
import type { BrowserClientContext } from '../../../../src/views/web-backend/subscriptions/subscription.js';
import type * as api from '../../../../src/wire/gen/mesoctl-api.js';
import { info } from '../model/fixtures.js';

const START = 1_790_000_000;

class ClientHarness {
  nowMs = START * 1000;
  readonly model = createClusterModel();
  readonly sent: MasterMessage[] = [];
  readonly desk: BrowserClientManager;
  readonly parts = new Map<string, Readonly<Record<string, unknown>>>();
  readonly faults: number[] = [];
  retries = 0;
  #leave: (() => void)[] = [];

  constructor({ hasSnapshot = true } = {}) {
    const nobody = () => {
      throw new Error('nobody is asked');
    };
    const clock = { unixMs: () => this.nowMs, pause: () => new Promise<void>(() => undefined) };
    const views = new SharedViewPool(this.model);
    const context = { model: this.model, views, client: {}, connect: nobody, clock, servedBy: 'm1', version: '1' };
    this.desk = new BrowserClientManager({
      contextOf: () => context as unknown as BrowserClientContext,
      models: () => [this.model],
      clock,
      version: '1',
      send: (_, text) => {
        this.#receive(JSON.parse(text));
        return new Promise((resolve) => this.#leave.push(resolve));
      },
      onRetry: () => this.retries++,
      onError: (tab) => this.faults.push(tab),
    });
    this.apply({ type: 'SUBSCRIBED', subscribed: { info, heartbeat_interval_seconds: 1 } });
    if (hasSnapshot) this.apply({ type: 'SNAPSHOT_END' });
    this.desk.open(1);
  }

  apply(...events: readonly Omit<api.Event, 'time'>[]): void {
    for (const event of events) this.model.apply({ ...event, time: this.nowMs / 1000 }, this.nowMs);
  }

  agents(...hosts: readonly string[]): void {
    const agents = hosts.map((hostname) => ({ agent_id: { value: hostname }, hostname, state: 'ACTIVE' as const }));
    this.apply({ type: 'AGENTS_UPDATED', agents_updated: { reason: 'REGISTERED', agents } });
  }

  say(message: BrowserMessage): void {
    this.desk.receive(1, JSON.stringify(message));
  }

  open(part: SubscriptionRequest, id = 1): void {
    this.say({ type: 'open', id, part });
  }

  /** Simulates that the browser has received all pending messages. */
  async leave(): Promise<void> {
    for (const resolve of this.#leave.splice(0)) resolve();
    await Promise.resolve();
    await Promise.resolve();
  }

  async tick(ms = 250): Promise<void> {
    await this.leave();
    this.nowMs += ms;
    this.desk.tick();
    await this.leave();
  }

  #receive(message: MasterMessage): void {
    this.sent.push(message);
    if (message.type !== 'update') return;
    for (const [id, update] of Object.entries(message.parts ?? {}))
      this.parts.set(id, applySubscriptionPatch(this.parts.get(id), update));
  }
}

let context: ClientHarness;
beforeEach(() => {
  context = new ClientHarness();
});

const badAgent = { agent_id: { value: 'a' }, state: 'ACTIVE', attributes: 1 } as unknown as api.Agent;
const hostsOf = (part: unknown) => (part as TablePayload).rows.map(({ key }) => key);
const byHost: SubscriptionRequest = {
  part: 'table',
  table: 'agents',
  from: 0,
  count: 3,
  order: { column: 'host', descending: false },
};

describe('updates to a browser client', () => {
  it('are sent immediately for a new subscription, then at least once a second', async () => {
    expect(context.sent).toEqual([{ type: 'hello', protocol: 1, version: '1' }]);
    context.open({ part: 'totals' });
    expect(context.parts.get('1')).toMatchObject({ agentCount: 0, taskCount: 0 });
    await context.leave();
    const before = context.sent.length;
    await context.tick(500);
    expect(context.sent).toHaveLength(before);
    await context.tick(500);
    expect(context.sent.slice(before)).toEqual([{ type: 'update', now: START + 1, heard: START }]);
  });

  it('report an empty cluster only after the first snapshot is complete', async () => {
    context = new ClientHarness({ hasSnapshot: false });
    context.open({ part: 'totals' }, 1);
    context.open(byHost, 2);
    await context.tick();
    expect([...context.parts.keys()]).toEqual([]);
    context.apply({ type: 'SNAPSHOT_END' });
    await context.tick();
    expect([...context.parts.values()]).toMatchObject([{ agentCount: 0 }, { total: 0 }]);
  });

  it('include the rows received so far during the first snapshot', async () => {
    context = new ClientHarness({ hasSnapshot: false });
    context.agents('a');
    context.open({ part: 'totals' }, 1);
    context.open(byHost, 2);
    await context.tick();
    expect([...context.parts.values()]).toMatchObject([{ agentCount: 1 }, { total: 1 }]);
  });

  it('wait until the previous message is delivered, then combine all changes', async () => {
    context.open(byHost);
    await context.leave();
    context.agents('a');
    context.desk.tick();
    const before = context.sent.length;
    for (const host of ['b', 'c']) {
      context.agents(host);
      context.desk.tick();
    }
    expect(context.sent).toHaveLength(before);
    await context.leave();
    expect(context.sent).toHaveLength(before + 1);
    expect(hostsOf(context.parts.get('1'))).toEqual(['a', 'b', 'c']);
  });

  it('stop for a closed subscription', async () => {
    context.open(byHost);
    await context.leave();
    context.say({ type: 'close', id: 1 });
    context.agents('a');
    await context.tick();
    expect(hostsOf(context.parts.get('1'))).toEqual([]);
  });
});

it('the agent map groups by rack, or else by the most common attribute', async () => {
  const agentIn = (id: string, ...names: readonly string[]): api.Agent => ({
    agent_id: { value: id },
    state: 'ACTIVE',
    attributes: names.map((name) => ({ name, type: 'TEXT', text: { value: `${name} of ${id}` } })),
  });
  const join = (agent: api.Agent) =>
    context.apply({ type: 'AGENTS_UPDATED', agents_updated: { reason: 'REGISTERED', agents: [agent] } });
  join(agentIn('a', 'zone', 'os'));
  join(agentIn('b', 'zone'));
  context.open({ part: 'map' });
  expect(context.parts.get('1')).toMatchObject({ by: 'zone', rows: [{ group: 'zone of a' }, { group: 'zone of b' }] });
  join(agentIn('c', 'rack'));
  await context.tick(2_000);
  expect(context.parts.get('1')).toMatchObject({ by: 'rack' });
  context.open({ part: 'map', by: 'os' });
  expect(context.parts.get('1')).toMatchObject({ by: 'os' });
});

it.each([
  ['zone', 'z0: n0 – n238'],
  ['serial', 's0 – s119'],
  ['', 'n0 – n119'],
])('the map of a large cluster by "%s" reaches every agent through labelled groups', async (by, label) => {
  const agents = Array.from(
    { length: 600 },
    (_, i): api.Agent => ({
      agent_id: { value: `a${i}` },
      hostname: `n${i}`,
      state: i === 0 ? 'UNREACHABLE' : 'ACTIVE',
      attributes: Object.entries({ zone: `z${i % 2}`, serial: `s${i}` }).map(([name, value]) => ({
        name,
        type: 'TEXT',
        text: { value },
      })),
    }),
  );
  context.apply({ type: 'AGENTS_UPDATED', agents_updated: { reason: 'REGISTERED', agents } });
  const open = async (group?: string) => {
    await context.leave();
    context.open({ part: 'map', by, group });
    return context.parts.get('1') as unknown as AgentMapPayload;
  };
  const { groups, rows } = await open();
  expect(rows).toEqual([]);
  expect(groups[0]).toMatchObject({ label, agents: 120, problems: [{ count: 1, severity: 'unknown' }] });
  const hosts = new Set<string>();
  for (const { key } of groups) for (const { host } of (await open(key)).rows) hosts.add(host);
  expect(hosts.size).toBe(600);
});

it('an error while serving one browser client closes only that client', async () => {
  context.desk.open(2);
  context.open({ part: 'map' });
  await context.leave();
  // A malformed agent, which no real master sends.
  context.apply({ type: 'AGENTS_UPDATED', agents_updated: { reason: 'CHANGED', agents: [badAgent] } });
  await context.tick(2_000);
  expect(context.faults).toEqual([1]);
  expect(context.desk.size).toBe(1);
});

describe('a window', () => {
  it('of a table can be scrolled, frozen and released', async () => {
    context.agents('b', 'd', 'f', 'h');
    context.open(byHost);
    expect(hostsOf(context.parts.get('1'))).toEqual(['b', 'd', 'f']);
    await context.leave();
    context.open({ ...byHost, hold: true });
    context.agents('a');
    await context.tick();
    expect(hostsOf(context.parts.get('1'))).toEqual(['b', 'd', 'f']);
    expect(context.parts.get('1')).toMatchObject({ held: 1, size: 5 });
    context.open(byHost);
    await context.tick();
    expect(hostsOf(context.parts.get('1'))).toEqual(['a', 'b', 'd']);
    context.open({ ...byHost, from: 100 });
    await context.tick();
    expect(context.parts.get('1')).toMatchObject({ from: 2, held: 0 });
    expect(hostsOf(context.parts.get('1'))).toEqual(['d', 'f', 'h']);
  });

  it('of events holds back new events while it is frozen', async () => {
    context.agents('a');
    context.open({ part: 'events', count: 10, hold: true });
    context.agents('b');
    await context.tick();
    const held = context.parts.get('1') as unknown as EventsPayload;
    expect(held).toMatchObject({ held: 1, total: held.rows.length + 1 });
    context.open({ part: 'events', count: 10, about: 'b' });
    await context.tick();
    expect((context.parts.get('1') as unknown as EventsPayload).rows.map(({ key }) => key)).toEqual(['b']);
  });
});

describe('an invalid browser message', () => {
  it('is ignored, or gets BAD_INPUT if it is a request', async () => {
    for (const text of ['', '{', '[]', '{"type":"open","id":-1}', '{"type":"open","id":1,"part":{"part":"x"}}'])
      context.desk.receive(1, text);
    expect(context.sent).toHaveLength(1);
    context.desk.receive(1, '{"type":"ask","id":7,"question":{"ask":"x"}}');
    await context.tick();
    expect(context.sent[1]).toMatchObject({ type: 'refusal', id: 7, error: { code: 'BAD_INPUT' } });
    expect(parseBrowserMessage('{"type":"retry","more":1}')).toEqual({ type: 'retry' });
    context.say({ type: 'retry' });
    expect(context.retries).toBe(1);
  });
});
