/** A framework says in REQUEST calls which offers it needs. */
import { describe, expect, it } from 'vitest';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import {
  encodeOfferRequestUpdate,
  OFFER_REQUEST_LIMITS,
  OFFER_REQUESTS_RESOURCE,
  type OfferRequest,
  type OfferRequestUpdate,
  offerRequestIdOf,
  parseOfferReport,
} from '../../../src/wire/offer-requests.js';
import { ClaimCluster } from './support/claim-cluster.js';
import { cpusMem } from './support/harness.js';

/** Agent nI has I CPUs. */
function start(agents = 3) {
  const { harness } = new ClaimCluster(0);
  const addAgent = (cpus: number) => harness.agent({ hostname: `n${cpus}`, resources: cpusMem(cpus, 4096) }).register();
  for (let cpus = 1; cpus <= agents; cpus++) addAgent(cpus);
  const scheduler = harness.scheduler({ roles: ['a', 'b'], capabilities: [{ type: 'MULTI_ROLE' }] });
  scheduler.subscribe({ suppressed_roles: ['a', 'b'] });
  const held: mesos.OfferID[] = [];
  let sequence = 0;
  const send = (requests: mesos.Request[]) => scheduler.call({ type: 'REQUEST', request: { requests } });
  const update = (listed: readonly Partial<OfferRequest>[], more: Partial<OfferRequestUpdate> = {}) => {
    const requests = listed.map((one): OfferRequest => ({ id: 1, count: 1, priority: 0, prefers: 'empty', ...one }));
    const whole = { role: 'a', sequence: sequence++, isWhole: false, requests, withdrawn: [], ...more };
    return send(encodeOfferRequestUpdate(whole, { role: 'a', offers: 0 }));
  };
  /** Returns offers as `HOST:REQUEST`, and reports as `#SEQUENCE` followed by the unmet requests. */
  const events = (afterMs = 0) => {
    harness.advance(afterMs);
    return scheduler.events.splice(0).flatMap(({ message, offers: { offers = [] } = {} }) => {
      const report = message && parseOfferReport(message);
      if (report) return [`#${report.sequence}`, ...report.unmet.map(({ id, reason }) => `${id} ${reason}`)].join(' ');
      held.push(...offers.map(({ id }) => id));
      return offers.map((offer) => `${offer.hostname}:${offerRequestIdOf(offer) ?? ''}`).sort();
    });
  };
  const revive = () => scheduler.call({ type: 'REVIVE', revive: { roles: ['a'] } });
  const suppress = () => scheduler.call({ type: 'SUPPRESS', suppress: { roles: ['a'] } });
  const decline = (refuse_seconds: number) =>
    scheduler.call({ type: 'DECLINE', decline: { offer_ids: held.splice(0), filters: { refuse_seconds } } });
  update([]);
  revive();
  expect(events(2_000)).toEqual(['#0']);
  return { addAgent, decline, events, harness, revive, scheduler, send, suppress, update };
}

const cpus = (amount: number) => ({ minimum: { cpus: amount } });

it('answers at once with the matching offers and then the report, and serves the rest when an agent appears', () => {
  const { addAgent, events, update } = start();
  update([{ count: 3, ...cpus(2) }]);
  expect(events()).toEqual(['n2:1', 'n3:1', '#1 1 no-match']);
  addAgent(4);
  expect(events(10)).toEqual(['n4:1']);
  addAgent(5);
  expect(events(5_000)).toEqual([]);
});

it('counts an offer against the request with the highest priority, and then the lowest id', () => {
  const { events, update } = start(1);
  update([{ id: 1 }, { id: 3, priority: 1 }, { id: 2, priority: 1 }]);
  expect(events()).toEqual(['n1:2', '#1 3 no-match 1 no-match']);
});

it('hides a declined offer only from its request, until the filter ends', () => {
  const { decline, events, revive, update } = start(1);
  update([{}]);
  events();
  decline(10);
  revive();
  update([{}, { id: 2 }]);
  expect(events()).toEqual(['n1:2', '#2 1 no-match']);
  decline(0);
  expect([events(9_000), events(2_000)]).toEqual([[], ['n1:1']]);
});

it('offers returned resources to the next update at once, and to a standing request at the next interval', () => {
  const { decline, events, update } = start(1);
  update([{}]);
  events();
  decline(0);
  update([{ count: 2 }]);
  expect(events()).toEqual(['n1:1', '#2 1 no-match']);
  decline(0);
  expect([events(), events(1_000)]).toEqual([[], ['n1:1']]);
});

it('drops the requests on SUPPRESS, and lets a later update wait for REVIVE', () => {
  const { addAgent, events, revive, suppress, update } = start(1);
  update([cpus(2)]);
  suppress();
  update([{ id: 2 }]);
  suppress();
  update([{ id: 3, ...cpus(3) }]);
  for (const size of [2, 3]) addAgent(size);
  expect(events(2_000)).toEqual(['#1 1 no-match', '#2']);
  revive();
  expect([events(), events(2_000)]).toEqual([['n3:3', '#3'], []]);
});

it.each([{ isWhole: true }, { withdrawn: [1] }])('drops a request with %o', (more) => {
  const { addAgent, events, update } = start(0);
  update([{}]);
  update([], more);
  addAgent(1);
  expect(events(2_000)).toEqual(['#1 1 no-match', '#2']);
});

it('keeps the requests through UPDATE_FRAMEWORK, but not through SUBSCRIBE', () => {
  const { addAgent, events, scheduler, update } = start(1);
  update([cpus(2)]);
  const suppressed_roles = ['b'];
  scheduler.call({ type: 'UPDATE_FRAMEWORK', update_framework: { framework_info: scheduler.info, suppressed_roles } });
  addAgent(2);
  expect(events(2_000)).toEqual(['#1 1 no-match', 'n2:1']);
  scheduler.subscribe({ suppressed_roles });
  expect(events(2_000)).toEqual(['n1:', 'n2:']);
});

it('returns to ordinary offers after the lifetime, and ignores their filters in the next update', () => {
  const { decline, events, update } = start(1);
  update([]);
  expect([events(OFFER_REQUEST_LIMITS.lifetimeMs - 1), events(1_001)]).toEqual([['#1'], ['n1:']]);
  decline(100);
  events(2_000);
  update([{}]);
  expect(events()).toEqual(['n1:1', '#2']);
});

it('reports quota only where an agent would match, and serves the request when the limit is raised', () => {
  const { events, harness, update } = start();
  const limit = (value: number) =>
    harness.operatorCall({
      type: 'UPDATE_QUOTA',
      update_quota: { quota_configs: [{ role: 'a', limits: { cpus: { value } } }] },
    });
  limit(2);
  update([cpus(3), { id: 2, ...cpus(4) }]);
  expect(events(2_000)).toEqual(['#1 1 quota 2 no-match']);
  limit(3);
  expect(events(1_000)).toEqual(['n3:1']);
});

describe('refuses', () => {
  const many = <T>(length: number, item: (index: number) => T) => Array.from({ length }, (_, index) => item(index));
  const matching = (regex: string, count = 1) => ({
    groups: [
      {
        attribute_constraints: many(count, () => ({
          selector: { attribute_name: 'x' },
          predicate: { text_matches: { regex } },
        })),
      },
    ],
  });
  const expectRefusal = (outcome: unknown, reason: string) => {
    expect(outcome).toMatchObject({ status: 400 });
    expect(JSON.stringify(outcome)).toContain(reason);
  };

  it.each<[string, object]>([
    ["requests[1]: 'count' must be an integer from 1 to 1024", { count: 1025 }],
    ["'count' must be", { count: 0 }],
    ["'id' must be an integer", { id: '2' }],
    ['the id 1 must occur only once', { id: 1 }],
    ["'priority' must be a number", { priority: null }],
    ["'prefers' must be", { prefers: 'any' }],
    ["'minimum' must be", cpus(-1)],
    ["'agentIds' must be a list of at most 4096", { agentIds: many(4097, String) }],
    ["'excludedAgentIds' must be", { excludedAgentIds: [1] }],
    ['at most 512 attribute constraints', { constraints: matching('a', 513) }],
    ['not a valid RE2', { constraints: matching('(') }],
    ['selector', { constraints: { groups: [{ attribute_constraints: [{}] }] } }],
  ])('the whole update: %s', (reason, request) => {
    const { events, update } = start();
    expectRefusal(update([{}, { id: 2, ...request }]), reason);
    expect(events(2_000)).toEqual([]);
  });

  it.each([
    ['{', 'is not valid JSON'],
    ['null', 'must be a JSON object'],
    ['{}', "'role' must be"],
  ])('the text %s', (text, reason) => {
    expectRefusal(
      start().send([{ resources: [{ name: OFFER_REQUESTS_RESOURCE, type: 'SET', set: { item: [text] } }] }]),
      reason,
    );
  });

  it('a role to which the framework is not subscribed', () => {
    expectRefusal(start().update([], { role: 'c' }), "not subscribed to role 'c'");
  });

  it('more requests than the limit in all roles together', () => {
    const { update } = start(0);
    update(many(OFFER_REQUEST_LIMITS.requests, (id) => ({ id })));
    expectRefusal(update([{}], { role: 'b' }), 'would have 4097 requests');
    expect(update([{ id: 5000 }, { id: 2 }], { withdrawn: [1] })).toMatchObject({ status: 202 });
  });
});
