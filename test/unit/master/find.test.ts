import { describe, expect, it } from 'vitest';
import { findEntities } from '../../../src/daemon/master/core/read/find.js';
import type * as api from '../../../src/wire/gen/mesoctl-api.js';
import { taskInfo } from './support/fake-scheduler.js';
import { Harness } from './support/harness.js';
import { realAllocator } from './support/real-allocator.js';
import { runningPair } from './support/scenarios.js';

type Found = {
  readonly total: number;
  readonly ids: readonly (string | undefined)[];
  readonly first?: api.Response_Match;
};

function find(harness: Harness, question: api.Call_Find): Found {
  const { total, matches = [] } = findEntities(harness.core.view, question);
  const ids = matches.map(
    ({ task, agent, framework, offer, role }) =>
      task?.task_id.value ??
      offer?.offer_id.value ??
      role?.name ??
      (question.kind === 'AGENTS' ? agent?.agent_id.value : framework?.framework_id.value),
  );
  return { total, ids, ...(matches[0] === undefined ? {} : { first: matches[0] }) };
}

describe('FIND of tasks', () => {
  const ids = ['web.1', 'web.2', 'webber', 'db-1', 'db-11'];
  const scene = () => runningPair(ids, {}, {}, { resources: [cpus(64), mem(64_000)] });
  const tasks = (reference: string, more: Partial<api.Call_Find> = {}): api.Call_Find => ({
    kind: 'TASKS',
    reference,
    ...more,
  });

  it.each([
    ['its name, before a prefix', 'webb', { id: 'x.1', name: 'webb' }, true],
    ['its id, before a prefix', 'webb', { id: 'webb' }, true],
    ['a prefix, before a suffix', 'ber', { id: 'berlin' }, true],
    ['a prefix, like the match', 'webb', { id: 'webbing' }, false],
    ['its name, after an id', 'db-1', { id: 'x.1', name: 'db-1' }, false],
    ['its id, which is in use again', 'db-1', { id: 'db-1' }, false],
  ])('reports a deleted task only if it fits better: %s', (_, reference, task, isReported) => {
    const deleted = { ...task, time: 1 };
    const found = findEntities(scene().harness.core.view, tasks(reference), [deleted]);
    expect([found.total, found.deleted]).toEqual([1, isReported ? deleted : undefined]);
  });

  it.each<[string, string, readonly string[]]>([
    ['a full id that is also a prefix of others', 'db-1', ['db-1']],
    ['a last-segment match before a prefix match', '11', ['db-11']],
    ['a prefix match before a suffix match', 'web', ['web.1', 'web.2', 'webber']],
    ['the end', 'ber', ['webber']],
    ['nothing', 'WEB', []],
  ])('matches %s', (_what, reference, expected) => {
    const found = find(scene().harness, tasks(reference));
    expect([...found.ids].sort()).toEqual(expected);
    expect(found.total).toBe(expected.length);
  });

  it('prefers a name to a partial ID', () => {
    const { harness, scheduler } = scene();
    harness.advance(6_000);
    const offer = scheduler.takeOffer();
    scheduler.launch(offer, taskInfo(offer, 'odd', { name: '11' }));
    expect(find(harness, tasks('11')).ids).toEqual(['odd']);
  });

  it('matches everything for an empty reference, up to the limit, with live and new tasks first', () => {
    const { harness, scheduler, agent } = scene();
    agent.update('web.1', 'TASK_FINISHED');
    scheduler.acknowledge(scheduler.lastUpdate);
    harness.advance(6_000);
    const offer = scheduler.takeOffer();
    scheduler.launch(offer, taskInfo(offer, 'new'));
    const all = find(harness, tasks(''));
    expect([all.total, all.ids[0], all.ids.at(-1)]).toEqual([6, 'new', 'web.1']);
    expect(find(harness, tasks('', { limit: 2 }))).toMatchObject({ total: 6, ids: ['new', 'db-1'] });
    expect(find(harness, tasks('', { limit: 0 }))).toMatchObject({ total: 6, ids: [] });
    expect(find(harness, tasks('', { framework_id: { value: 'nobody' } })).total).toBe(0);
  });

  it('returns a reused task ID once, with its agent and framework', () => {
    const { harness, scheduler, agent } = scene();
    agent.update('db-1', 'TASK_FAILED');
    scheduler.acknowledge(scheduler.lastUpdate);
    harness.advance(6_000);
    const offer = scheduler.takeOffer();
    scheduler.launch(offer, taskInfo(offer, 'db-1'));
    const { total, first } = find(harness, tasks('db-1'));
    expect(total).toBe(1);
    expect(first).toMatchObject({
      task: { state: 'TASK_STAGING' },
      agent: { agent_id: { value: agent.id } },
      framework: { framework_id: { value: scheduler.id } },
      task_detail: { task_id: { value: 'db-1' } },
    });
    expect(find(harness, tasks('web')).first?.task_detail).toBeUndefined();
  });

  it('completes ids, last parts and names in order', () => {
    const { harness } = scene();
    expect(find(harness, tasks('1', { complete: true })).ids).toEqual(['db-1', 'web.1', 'db-11']);
    expect(find(harness, tasks('we', { complete: true })).ids).toEqual(['web.1', 'web.2', 'webber']);
    expect(find(harness, tasks('ebber', { complete: true })).total).toBe(0);
  });
});

describe('FIND of other entities', () => {
  it('matches agents in any state by ID, last ID segment or hostname', () => {
    const before = new Harness();
    before.agent({ hostname: 'away' }).register();
    const harness = new Harness({ store: before.store, masterId: 'm2' });
    const agents = ['n1', 'n2', 'n2'].map((hostname) => harness.agent({ hostname }).register());
    const agent = (reference: string) => find(harness, { kind: 'AGENTS', reference });
    expect(agent('S1').ids).toEqual([agents[1]?.id]);
    expect(agent('n2').total).toBe(2);
    expect(agent('n1').first?.agent_detail?.agent_info.hostname).toBe('n1');
    expect(agent('N1').ids).toEqual([agents[0]?.id]);
    expect(agent('Away').first?.agent?.state).toBe('RECOVERED');
    harness.advance(700_000);
    expect(agent('away').first?.agent?.state).toBe('UNREACHABLE');
    expect(agent('m2-').total).toBe(3);
  });

  it('matches machine names, with or without the address, but prefers an advertised hostname', () => {
    const harness = new Harness();
    const ids = ['Oak', 'oak', 'elm'].map(
      (machineName, i) => harness.agent({ hostname: `10.0.0.${i}`, machineName }).register().id,
    );
    const agents = (reference: string) => find(harness, { kind: 'AGENTS', reference }).ids;
    expect(agents('oak')).toEqual([ids[0], ids[1]]);
    expect(agents('oak@10.0.0.1')).toEqual([ids[1]]);
    expect(agents('ELM')).toEqual([ids[2]]);
    const named = harness.agent({ hostname: 'elm' }).register();
    expect(agents('elm')).toEqual([named.id]);
  });

  it.each(['', 'localhost.localdomain', '10.0.0.9', 'a@10.0.0.9', '\u001b[2J', 'a'.repeat(65)])(
    'admits an agent with the machine name %j, and ignores that name',
    (machineName) => {
      const harness = new Harness();
      harness.agent({ hostname: '10.0.0.1', machineName }).register();
      const { first } = find(harness, { kind: 'AGENTS', reference: '10.0.0.1' });
      expect(first?.agent).toMatchObject({ state: 'ACTIVE', machine_name: undefined });
    },
  );

  it("returns an agent's version, or 0.1.0 if the agent reports none", () => {
    const harness = new Harness();
    const agents = [harness.agent({ hostname: 'old' }).register(), harness.agent({ hostname: 'new' }).register()];
    agents[1]?.reregister({ mesoctl_version: '0.2.0+650408f' });
    const versions = ['old', 'new'].map(
      (reference) => find(harness, { kind: 'AGENTS', reference }).first?.agent?.mesoctl_version,
    );
    expect(versions).toEqual(['0.1.0', '0.2.0+650408f']);
  });

  it('lists completed frameworks last', () => {
    const { harness, scheduler } = runningPair(['a']);
    scheduler.call({ type: 'TEARDOWN' });
    const other = harness.scheduler({ name: 'test' });
    other.subscribe();
    const frameworks = (reference: string) => find(harness, { kind: 'FRAMEWORKS', reference });
    expect(frameworks('test').ids).toEqual([other.id, scheduler.id]);
    expect(frameworks('0001').first?.framework_detail?.framework_info.name).toBe('test');
    expect(frameworks('0000').first?.framework?.state).toBe('COMPLETED');
  });

  it('returns an offer as it was sent, after its framework has changed its capabilities', () => {
    const harness = new Harness({ allocator: realAllocator() });
    harness.agent().register();
    const scheduler = harness.scheduler({ roles: ['eng'], capabilities: [{ type: 'MULTI_ROLE' }] });
    scheduler.subscribe();
    harness.settle();
    const offer = scheduler.takeOffer();
    const capabilities = [{ type: 'MULTI_ROLE' }, { type: 'RESERVATION_REFINEMENT' }] as const;
    const framework_info = { ...scheduler.info, id: offer.framework_id, capabilities: [...capabilities] };
    scheduler.call({ type: 'UPDATE_FRAMEWORK', update_framework: { framework_info } });
    harness.settle();
    expect(find(harness, { kind: 'OFFERS', reference: 'O0' }).first?.offer_detail).toEqual(offer);
  });

  it('matches offers and roles', () => {
    const harness = new Harness({ allocator: realAllocator() });
    const agent = harness.agent().register();
    const scheduler = harness.scheduler({ role: 'eng/web' });
    scheduler.subscribe();
    harness.settle();
    const offer = scheduler.takeOffer();
    expect(find(harness, { kind: 'OFFERS', reference: 'O0' })).toMatchObject({
      total: 1,
      ids: [offer.id.value],
      first: { agent: { agent_id: { value: agent.id } }, offer_detail: { id: offer.id } },
    });
    const roles = (reference: string) => find(harness, { kind: 'ROLES', reference }).ids;
    expect([roles('eng'), roles('web'), roles('')]).toEqual([['eng'], ['eng/web'], ['eng', 'eng/web']]);
  });
});

function cpus(value: number) {
  return { name: 'cpus', type: 'SCALAR' as const, scalar: { value } };
}

function mem(value: number) {
  return { name: 'mem', type: 'SCALAR' as const, scalar: { value } };
}
