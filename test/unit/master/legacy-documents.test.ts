// What tools of Mesos read from a master's documents and from GET_ROLES: which things are in them, as Mesos writes them.
import { describe, expect, it } from 'vitest';
import type { MasterHandlerContext } from '../../../src/daemon/master/http/handler-context.js';
import { handleTasks } from '../../../src/daemon/master/http/legacy/read-endpoints.js';
import { writeRoles } from '../../../src/daemon/master/http/legacy/roles.js';
import { writeSummary } from '../../../src/daemon/master/http/legacy/state-summary.js';
import type { Exchange } from '../../../src/http/exchange.js';
import { taskInfo } from './support/fake-scheduler.js';
import { cpusMem, Harness, resource } from './support/harness.js';
import { getRoles, writeNow } from './support/read-documents.js';
import { realAllocator } from './support/real-allocator.js';
import { getFrameworks } from './support/whole-state.js';

function siteOf(harness: Harness): MasterHandlerContext {
  const { view } = harness.core;
  return { view: () => view, masterInfo: view.masterInfo, config: {} } as unknown as MasterHandlerContext;
}

// Master::ReadOnlyHandler::stateSummary models `frameworks.registered`, and nothing of those that are completed.
describe('/state-summary', () => {
  it('keeps non-ASCII characters in framework names', () => {
    const harness = new Harness();
    harness.scheduler({ name: 'größe-測定' }).subscribe();
    harness.settle();
    const summary = JSON.parse(writeNow((draft) => writeSummary(siteOf(harness), draft)).toString());
    expect(summary.frameworks).toMatchObject([{ name: 'größe-測定' }]);
  });

  it('counts tasks of registered frameworks only, and names no other', () => {
    const harness = new Harness({ allocator: realAllocator() });
    const agent = harness.agent();
    agent.register();
    const ids = ['gone', 'here'].map((name) => {
      const scheduler = harness.scheduler({ name });
      scheduler.subscribe();
      harness.advance(6_000);
      const offer = scheduler.takeOffer();
      scheduler.launch(offer, taskInfo(offer, `task-${name}`));
      agent.update(`task-${name}`, 'TASK_FINISHED');
      if (name === 'gone')
        harness.operatorCall({ type: 'TEARDOWN', teardown: { framework_id: { value: scheduler.id } } });
      harness.settle();
      return scheduler.id;
    });
    expect([...harness.core.view.completedFrameworks.keys()]).toEqual([ids[0]]);
    const summary = JSON.parse(writeNow((draft) => writeSummary(siteOf(harness), draft)).toString());
    expect(summary).toMatchObject({
      slaves: [{ id: agent.id, TASK_FINISHED: 1, framework_ids: [ids[1]] }],
      frameworks: [{ id: ids[1], TASK_FINISHED: 1, slave_ids: [agent.id] }],
    });
  });
});

describe('/tasks', () => {
  it('is shared by who wants the same, whatever pages add to get past caches', async () => {
    const names: string[] = [];
    const documents = {
      ask: async (name: string) => {
        names.push(name);
        return [];
      },
    };
    const site = { documents, leader: () => ({ kind: 'leading' }) } as unknown as MasterHandlerContext;
    for (const query of ['_=1', 'jsonp=f&_=2', 'limit=5&_=3'])
      await handleTasks(site, { query: new URLSearchParams(query), sendJson() {} } as unknown as Exchange);
    expect(names[1]).toBe(names[0]);
    expect(names[2]).not.toBe(names[0]);
  });
});

// Master::knownRoles: subscribed, reserved, with weight or quota, and all above them; with --roles, the listed ones.
describe('roles', () => {
  const reserved = (role: string, name: string, value: number) => ({
    ...resource(name, value),
    reservations: [{ type: 'STATIC' as const, role }],
  });

  function cluster(): Harness {
    const harness = new Harness({ allocator: realAllocator() });
    harness.agent({ resources: [...cpusMem(4, 4096), reserved('ops/db', 'cpus', 2)] }).register();
    const scheduler = harness.scheduler({ role: 'eng/web' });
    scheduler.subscribe();
    harness.settle();
    return harness;
  }

  it('are the same in /roles and GET_ROLES: with those above, and those that only have a reservation', () => {
    const harness = cluster();
    const names = ['eng', 'eng/web', 'ops', 'ops/db'];
    const { roles = [] } = getRoles(harness.core.view);
    expect(roles.map(({ name }) => name)).toEqual(names);
    // Sums of the whole subtree: `resources` are plain scalars, whatever they are reserved to.
    const held = [
      { name: 'cpus', type: 'SCALAR', scalar: { value: 4 } },
      { name: 'mem', type: 'SCALAR', scalar: { value: 4096 } },
    ];
    expect(roles.map(({ resources = [] }) => resources)).toEqual([held, held, [], []]);
    expect(roles.map(({ frameworks = [] }) => frameworks.length)).toEqual([0, 1, 0, 0]);
    const document = JSON.parse(writeNow((draft) => writeRoles(harness.core.view, undefined, draft)).toString());
    expect(document.roles).toMatchObject(names.map((name) => ({ name, weight: 1 })));
    // ResourceQuantities have only the names that are there.
    expect(document.roles[2]).toMatchObject({ reserved: { cpus: 2 }, quota: { consumed: { cpus: 2 } } });
    expect(document.roles[2]).toHaveProperty('resources', {});
    expect(document.roles[1]).toHaveProperty('resources', { cpus: 4, mem: 4096 });
  });

  it('are those of --roles where it lists them, and *', () => {
    const { roles = [] } = getRoles(cluster().core.view, ['eng/web', 'hr']);
    expect(roles.map(({ name }) => name)).toEqual(['*', 'eng', 'eng/web', 'hr']);
  });
});

// The master's own Offer, not what a framework without MULTI_ROLE is sent of it.
describe('GET_FRAMEWORKS', () => {
  it('says to which role offers are allocated, also for frameworks that are not told', () => {
    const harness = new Harness({ allocator: realAllocator() });
    harness.agent().register();
    const scheduler = harness.scheduler({ role: 'web' });
    scheduler.subscribe();
    harness.settle();
    expect(scheduler.takeOffer()).not.toHaveProperty('allocation_info.role');
    const [offer] = getFrameworks(harness.core.view).frameworks?.[0]?.offers ?? [];
    const allocation_info = { role: 'web' };
    expect(offer).toMatchObject({ allocation_info, resources: [{ allocation_info }, { allocation_info }] });
  });
});
