/** The recent offers and shares that the model derives from the stream of a real master core. */
import { expect, it } from 'vitest';
import type { Caller } from '../../../../src/security/caller.js';
import { createApprover } from '../../../../src/security/rules/create-approver.js';
import type { Naming } from '../../../../src/views/model/model-state.js';
import { createClusterModel } from '../../../../src/views/model/stream-model.js';
import { RowSerializer } from '../../../../src/views/web-backend/row-serializer.js';
import { taskInfo } from '../../master/support/fake-scheduler.js';
import { Harness, type HarnessOptions } from '../../master/support/harness.js';
import { realAllocator } from '../../master/support/real-allocator.js';

const ADMIN: Caller = { proof: 'token', principal: 'ada', level: 'admin' };

function createCluster(agents: number, options: HarnessOptions = {}) {
  const approver = createApprover({ hasAccounts: true });
  const harness = new Harness({ allocator: realAllocator(), approver, ...options });
  const machines = Array.from({ length: agents }, () => harness.agent().register());

  function subscribe(name: string, roles = ['*'], caller = ADMIN) {
    const scheduler = harness.scheduler({ name, roles, capabilities: [{ type: 'MULTI_ROLE' }] });
    scheduler.caller = caller;
    scheduler.subscribe();
    harness.settle();
    return scheduler;
  }

  function watch(caller = ADMIN, naming: Naming = 'display', model = createClusterModel(undefined, naming)) {
    harness.caller = caller;
    const { events } = harness.watch();
    let applied = 0;
    const catchUp = () => {
      for (const event of events.slice(applied)) model.apply(event, event.time * 1000);
      applied = events.length;
      model.tick(harness.now().unixMs);
      return model;
    };
    return {
      events,
      catchUp,
      outcomes(filter = '') {
        const view = catchUp().tables.offers.open({ filter, order: { column: 'offer', descending: false } });
        return view.window(0, view.size).map((row) => new RowSerializer('offers', {}).write(row).cells.outcome);
      },
      /** Takes a sample, and returns each framework's share and fair share. */
      sample() {
        harness.advance(2000);
        const { frameworks } = catchUp().shares;
        return Object.fromEntries(frameworks.map((one) => [one.name, [one.shares.at(-1), one.fairShares.at(-1)]]));
      },
    };
  }
  return { harness, machines, subscribe, watch };
}

it('lists each offer with its outcome, and counts only the tasks that the master launched', () => {
  const { machines, subscribe, watch } = createCluster(5);
  const [top, listCommand] = [watch(), watch(ADMIN, 'advertised')];
  const scheduler = subscribe('batch');
  const [used, misused, declined, lost] = scheduler.takeOffers();
  if (!used || !misused || !declined || !lost) throw new Error('expected an offer for each agent');
  const machineOf = ({ agent_id }: typeof used) => machines.find(({ id }) => id === agent_id.value);
  scheduler.launch(used, taskInfo(used, 'a'), taskInfo(used, 'b'));
  machineOf(used)?.update('a', 'TASK_RUNNING');
  scheduler.launch(misused, taskInfo(misused, 'c', { command: undefined }));
  scheduler.decline([declined]);
  machineOf(lost)?.disconnect();
  const expected = ['launched 2', 'accepted', 'declined', 'rescinded', 'held'];
  expect(top.outcomes()).toEqual(expected);
  expect(top.outcomes('outcome=launched')).toEqual(['launched 2']);
  expect(top.catchUp().totals.offerCount).toBe(1);
  expect(listCommand.outcomes()).toEqual(['held']);
  expect(watch(ADMIN, 'display', top.catchUp()).outcomes(), 'after reconnecting').toEqual(expected);
});

it('does not flag an ended offer as held too long, and keeps the newest 1,000', () => {
  const { harness, subscribe, watch } = createCluster(50);
  const top = watch();
  const scheduler = subscribe('batch');
  const first = scheduler.offers[0]?.id.value ?? '';
  for (let round = 0; round < 21; round++) {
    harness.advance(1000);
    expect(top.catchUp().tables.offers.get(first)).toBeDefined();
    scheduler.decline(scheduler.takeOffers(), 0);
  }
  scheduler.call({ type: 'SUPPRESS' });
  harness.advance(120_000);
  expect(top.outcomes('severity=normal')).toHaveLength(1000);
  expect(top.catchUp().tables.offers.get(first)).toBeUndefined();
});

it('divides the fair share of a role among its subroles and the frameworks that want offers', () => {
  const { subscribe, watch } = createCluster(1, { config: { weights: { eng: 3, 'eng/web': 2 } } });
  const top = watch();
  const one = subscribe('one', ['eng']);
  const offer = one.takeOffer();
  one.launch(offer, taskInfo(offer, 'a'));
  subscribe('both', ['eng', 'ops']);
  const web = subscribe('web', ['eng/web']);
  expect(top.sample()).toEqual({ one: [0.25, 0.125], both: [0, 0.375], web: [0, 0.5] });
  one.call({ type: 'SUPPRESS' });
  web.call({ type: 'TEARDOWN' });
  expect(top.sample()).toEqual({ one: [0.25, 0], both: [0, 1] });
  expect(top.catchUp().shares.frameworks[0]?.fairShares).toEqual([0.375, 1]);
});

it('keeps five minutes of shares for the twelve largest frameworks', () => {
  const { subscribe, watch } = createCluster(0);
  const top = watch();
  for (let index = 0; index < 13; index++) subscribe(`small-${index}`);
  subscribe('large', ['ops']);
  for (let round = 0; round < 152; round++) top.sample();
  const { frameworks, times, total } = top.catchUp().shares;
  expect([frameworks.length, total, times.length]).toEqual([12, 14, 150]);
  expect(frameworks[0]).toMatchObject({ name: 'large', fairShares: Array(150).fill(0.5) });
});

it('shows a restricted account only the offers and the fair shares of its roles', () => {
  const { subscribe, watch } = createCluster(1);
  const member = watch({ proof: 'token', principal: 'vic', level: 'view', roles: ['eng'] });
  const hidden = subscribe('hidden', ['ops']);
  const offer = hidden.takeOffer();
  hidden.launch(offer, taskInfo(offer, 'a'));
  expect(member.outcomes()).toEqual([]);
  subscribe('shared', ['eng', 'ops']);
  expect(member.sample()).toEqual({ shared: [0, 0.5] });
});

it('shows outcomes and shares, but no fair share, if the leader does not report one', () => {
  const { harness, subscribe, watch } = createCluster(1);
  const top = watch();
  const scheduler = subscribe('batch');
  const offer = scheduler.takeOffer();
  scheduler.launch(offer, taskInfo(offer, 'a'));
  harness.advance(2000);
  for (const role of top.events.flatMap(({ roles_updated }) => roles_updated?.roles ?? []))
    role.framework_fair_share = undefined;
  expect(top.outcomes()).toEqual(['launched 1']);
  expect(top.catchUp().shares.frameworks).toMatchObject([{ shares: [0.25], fairShares: [0] }]);
});
