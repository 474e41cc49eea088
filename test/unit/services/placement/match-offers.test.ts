import { describe, expect, it } from 'vitest';
import type { PlacementResult } from '../../../../src/services/placement/placement.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import type { Constraint } from '../../../../src/services/spec/common-spec.js';
import { appSpec, demandOf, matchOffers, offerOf, passInput, schedulerAgentsOf, threeOffers } from './small-cluster.js';

/** Returns the number of tasks placed on each agent, such as "a2:2 a3:1". */
function spread({ placed }: PlacementResult): string {
  const counts = new Map<string, number>();
  for (const { place } of placed) counts.set(place.agentId, (counts.get(place.agentId) ?? 0) + 1);
  const texts = [...counts].map(([agent, count]) => `${agent}:${count}`);
  return texts.sort().join(' ');
}

function placedOf({ placed }: PlacementResult, id: string): number {
  return placed.filter(({ demandId }) => demandId === id).length;
}

/** Returns the number of declined offers by reason, without reasons that never applied. */
function declinedBy(result: PlacementResult, id = '/w'): Record<string, number> {
  const rejects = result.rejects.get(id) ?? [];
  return Object.fromEntries(rejects.flatMap(({ declined, reason }) => (declined > 0 ? [[reason, declined]] : [])));
}

describe('constraints that count instances', () => {
  const cases: readonly [string, Constraint[], number, RegExp, Record<string, number>][] = [
    ['UNIQUE hostname: one on each', [['hostname', 'UNIQUE']], 4, /^a1:1 a2:1 a3:1$/, { UnfulfilledConstraint: 3 }],
    ['CLUSTER rack: all in one', [['rack', 'CLUSTER']], 3, /^a[23]:3$/, {}],
    ['GROUP_BY rack 2: evenly', [['rack', 'GROUP_BY', '2']], 4, /^a2:2 a3:2$/, {}],
    ['GROUP_BY rack without a value: evenly, too', [['rack', 'GROUP_BY']], 4, /^a2:2 a3:2$/, {}],
    [
      'GROUP_BY rack 3, where there are two: one part waits',
      [['rack', 'GROUP_BY', '3']],
      4,
      /^a2:[12] a3:[12]$/,
      { UnfulfilledConstraint: 3 },
    ],
    ['MAX_PER hostname 2', [['hostname', 'MAX_PER', '2']], 5, /^a1:[12] a2:[12] a3:[12]$/, {}],
  ];
  it.each(cases)('%s', (_, constraints, wanted, expected, rejects) => {
    const spec = appSpec({ constraints, instances: wanted });
    const result = matchOffers(passInput([demandOf(spec, wanted)], threeOffers()));
    expect(spread(result)).toMatch(expected);
    expect(declinedBy(result)).toEqual(rejects);
    expect(result.placed.length + (Object.keys(rejects).length > 0 ? 1 : 0)).toBe(wanted);
  });

  it('include instances that are already placed', () => {
    const spec = appSpec({ constraints: [['hostname', 'UNIQUE']], instances: 3 });
    const first = matchOffers(passInput([demandOf(spec, 1)], threeOffers().slice(0, 1)));
    const placed = first.placed.map(({ place }) => place);
    expect(spread(matchOffers(passInput([demandOf(spec, 2, { placed })], threeOffers())))).toBe('a2:1 a3:1');
  });

  it('count across the runs of a job, which are separate demands', () => {
    const spec = appSpec({ constraints: [['hostname', 'UNIQUE']] });
    const runs = ['run-1', 'run-2'].map((id) => demandOf(spec, 1, { id }));
    expect(spread(matchOffers(passInput(runs, [offerOf('a1')])))).toBe('a1:1');
  });

  it('GROUP_BY does not wait for agents in another region', () => {
    const offers = [offerOf('a1', { region: 'home' }), offerOf('a2', { region: 'remote' })];
    const demand = demandOf(appSpec({ constraints: [['hostname', 'GROUP_BY']] }), 3);
    expect(spread(matchOffers(passInput([demand], offers, { agents: new Map(), region: 'home' })))).toBe('a1:3');
  });

  it('GROUP_BY does not wait for agents on which the app may not run', () => {
    const constraints: Constraint[] = [
      ['rack', 'GROUP_BY'],
      ['disk', 'LIKE', 'ssd'],
    ];
    const offers = [offerOf('a1', { attributes: 'rack:r1;disk:ssd' }), offerOf('a2', { attributes: 'rack:r2' })];
    expect(spread(matchOffers(passInput([demandOf(appSpec({ constraints }), 3)], offers)))).toBe('a1:3');
  });
});

describe('offer matching', () => {
  it('places a new small app ahead of a large app that waits for capacity', () => {
    const large = demandOf(appSpec({ id: '/large', instances: 1_000 }), 900);
    const placed = matchOffers(
      passInput([demandOf(large.spec, 100)], [offerOf('a0', { cpus: 50, mem: 10_000 })]),
    ).placed;
    const small = demandOf(appSpec({ id: '/small', instances: 3 }), 3);
    const demands = [{ ...large, placed: placed.map(({ place }) => place) }, small];
    const result = matchOffers(passInput(demands, [offerOf('a1', { cpus: 1.5 })]));
    expect([placed.length, placedOf(result, '/small'), placedOf(result, '/large')]).toEqual([100, 3, 0]);
    expect(declinedBy(result, '/large')).toEqual({ InsufficientCpus: 1 });
  });

  it('does not let an app that fits nowhere block other apps', () => {
    const huge = demandOf(appSpec({ id: '/huge', cpus: 64 }), 1);
    const result = matchOffers(passInput([huge, demandOf(appSpec(), 2)], threeOffers()));
    expect([placedOf(result, '/w'), placedOf(result, '/huge')]).toEqual([2, 0]);
    expect(result.rejects.get('/huge')?.slice(0, 6)).toEqual([
      { reason: 'UnfulfilledRole', declined: 0, processed: 3 },
      { reason: 'UnfulfilledConstraint', declined: 0, processed: 3 },
      { reason: 'NoCorrespondingReservationFound', declined: 0, processed: 3 },
      { reason: 'AgentMaintenance', declined: 0, processed: 3 },
      { reason: 'InsufficientCpus', declined: 3, processed: 3 },
      { reason: 'InsufficientMemory', declined: 0, processed: 0 },
    ]);
  });

  it('places the replacement of a lost instance first', () => {
    const other = demandOf(appSpec({ id: '/other' }), 1);
    const { placed, waiting, ...lost } = demandOf(appSpec({ id: '/lost' }), 1);
    const replaced = waiting.map((one) => ({ ...one, since: 1_000, isReplacement: true }));
    const result = matchOffers(
      passInput([other, { ...lost, placed, waiting: replaced }], [offerOf('a1', { cpus: 0.5 })]),
    );
    expect(result.placed.map(({ demandId }) => demandId)).toEqual(['/lost']);
  });

  it('spreads tasks evenly over agents', () => {
    expect(spread(matchOffers(passInput([demandOf(appSpec(), 6)], threeOffers())))).toBe('a1:2 a2:2 a3:2');
  });

  it('places all instances even if only one agent qualifies', () => {
    const offers = [...threeOffers(), offerOf('ssd', { cpus: 50, attributes: 'disk:ssd' })];
    const spec = appSpec({ constraints: [['disk', 'IS', 'ssd']] });
    expect(spread(matchOffers(passInput([demandOf(spec, 40)], offers)))).toBe('ssd:40');
  });

  it('limits launches in flight, and gives one app at most half while others wait', () => {
    const demands = [demandOf(appSpec({ id: '/a' }), 20), demandOf(appSpec({ id: '/b', cpus: 64 }), 1)];
    const offers = [offerOf('a1', { cpus: 32 }), offerOf('a2', { cpus: 32 })];
    const together = matchOffers(passInput(demands, offers, { maxLaunching: 10 }));
    expect([placedOf(together, '/a'), together.unused]).toEqual([5, []]);
    expect(placedOf(matchOffers(passInput(demands.slice(0, 1), offers, { maxLaunching: 10 })), '/a')).toBe(10);
    expect(matchOffers(passInput(demands.slice(0, 1), offers, { launching: 1_000 })).placed).toEqual([]);
  });
});

describe('offers', () => {
  const rejected = (changes: Partial<AppSpec>, offers = threeOffers(), more = {}) =>
    declinedBy(matchOffers(passInput([demandOf(appSpec(changes), 1)], offers, more)));

  it("are declined with the first applicable reason in Marathon's order", () => {
    expect(rejected({ role: 'web' })).toEqual({ UnfulfilledRole: 3 });
    expect(rejected({ acceptedResourceRoles: ['web'], role: '*' })).toEqual({ UnfulfilledRole: 3 });
    expect(rejected({ mem: 5_000 })).toEqual({ InsufficientMemory: 3 });
    expect(rejected({ disk: 50_000 })).toEqual({ InsufficientDisk: 3 });
    expect(rejected({ gpus: 1 })).toEqual({ InsufficientGpus: 3 });
    expect(rejected({ constraints: [['rack', 'IS', 'r1']], mem: 5_000 })).toEqual({
      UnfulfilledConstraint: 2,
      InsufficientMemory: 1,
    });
  });

  it('with GPUs go only to apps that use GPUs or are labelled unrestricted', () => {
    const offers = threeOffers({ gpus: 2 });
    expect(rejected({}, offers)).toEqual({ DeclinedScarceResources: 3 });
    expect(rejected({ labels: { GPU_SCHEDULING_BEHAVIOR: 'unrestricted' } }, offers)).toEqual({});
    expect(rejected({ gpus: 1 }, offers)).toEqual({});
  });

  it('are declined within ten minutes of maintenance, and used last within a day of it', () => {
    const offers = threeOffers();
    const at = 1_000_000;
    expect(rejected({}, offers, { agents: schedulerAgentsOf(offers, { unavailableAt: at + 500_000 }) })).toEqual({
      AgentMaintenance: 3,
    });
    expect(rejected({}, offers, { agents: schedulerAgentsOf(offers, { isDraining: true }) })).toEqual({
      AgentMaintenance: 3,
    });
    const soon = schedulerAgentsOf(offers.slice(0, 2), { unavailableAt: at + 3_600_000 });
    const leaving = new Map([...schedulerAgentsOf(offers), ...soon]);
    const result = matchOffers(passInput([demandOf(appSpec(), 1)], offers, { agents: leaving }));
    expect(spread(result)).toBe('a3:1');
  });

  it('from agents that are short of memory are used last', () => {
    const offers = threeOffers();
    const short = schedulerAgentsOf(offers.slice(0, 2), { isShortOfMemory: true });
    const agents = new Map([...schedulerAgentsOf(offers), ...short]);
    expect(spread(matchOffers(passInput([demandOf(appSpec(), 1)], offers, { agents })))).toBe('a3:1');
  });

  it('from agents without Docker Engine are declined only for containers that need it', () => {
    const docker = { image: 'nginx', forcePullImage: false, privileged: false, parameters: [] };
    const inEngine = (changes: Partial<typeof docker>): Partial<AppSpec> => ({
      container: { type: 'DOCKER', docker: { ...docker, ...changes }, volumes: [] },
    });
    const withEngine = { agents: schedulerAgentsOf(threeOffers(), { features: { docker: true } }) };
    expect(rejected(inEngine({}))).toEqual({});
    expect(rejected(inEngine({ privileged: true }))).toEqual({ UnfulfilledConstraint: 3 });
    expect(rejected(inEngine({ privileged: true }), threeOffers(), withEngine)).toEqual({});
    const { placed } = matchOffers(passInput([demandOf(appSpec(inEngine({})), 1)], threeOffers(), withEngine));
    expect(placed[0]?.task.container?.type).toBe('DOCKER');
  });

  it('run a pushed image in the built-in runtime, and not on an agent of an earlier release', () => {
    const docker = { image: 'cluster.internal/web', forcePullImage: false, privileged: false, parameters: [] };
    const app: Partial<AppSpec> = { container: { type: 'DOCKER', docker, volumes: [] } };
    const older = { agents: schedulerAgentsOf(threeOffers(), { features: { 'cluster-images': false } }) };
    expect(rejected(app, threeOffers(), older)).toEqual({ UnfulfilledConstraint: 3 });
    const withEngine = { agents: schedulerAgentsOf(threeOffers(), { features: { docker: true } }) };
    const { placed } = matchOffers(passInput([demandOf(appSpec(app), 1)], threeOffers(), withEngine));
    expect(placed[0]?.task.container?.type).toBe('MESOS');
  });

  it('from another region go only to apps with a region constraint', () => {
    const offers = [offerOf('far', { region: 'r9' })];
    expect(rejected({}, offers, { region: 'r1' })).toEqual({ UnfulfilledConstraint: 1 });
    expect(rejected({ constraints: [['@region', 'IS', 'r9']] }, offers, { region: 'r1' })).toEqual({});
  });

  it('are reported as unused if no task is placed on them', () => {
    expect(matchOffers(passInput([demandOf(appSpec(), 1)], threeOffers())).unused).toEqual(['offer-a2', 'offer-a3']);
    expect(matchOffers(passInput([], threeOffers())).unused).toHaveLength(3);
  });
});

describe('ports', () => {
  const port = (number: number) => ({ port: number, protocol: 'tcp' as const });

  it('in cooldown are used only if no others are offered', () => {
    const spec = appSpec({ portDefinitions: [port(10_000)] });
    const offers = [offerOf('a1', { ports: [31_005, 31_005] }), offerOf('a2')];
    const isPortCoolingDown = (_: string, number: number) => number === 31_005;
    const one = matchOffers(passInput([demandOf(spec, 1)], offers, { isPortCoolingDown }));
    expect(spread(one)).toBe('a2:1');
    const other = matchOffers(passInput([demandOf(spec, 1)], offers.slice(0, 1), { isPortCoolingDown }));
    expect(spread(other)).toBe('a1:1');
  });

  it('that an app requires limit it to one instance per agent', () => {
    const spec = appSpec({ portDefinitions: [port(31_005)], requirePorts: true, instances: 4 });
    const result = matchOffers(passInput([demandOf(spec, 4)], threeOffers()));
    expect(spread(result)).toBe('a1:1 a2:1 a3:1');
    expect(result.placed.map(({ place }) => place.ports)).toEqual([[31_005], [31_005], [31_005]]);
    expect(declinedBy(result)).toEqual({ InsufficientPorts: 3 });
  });

  it('are assigned once each, preferring those that are not in cooldown', () => {
    const spec = appSpec({ cpus: 0.01, portDefinitions: [port(10_000), port(10_001)] });
    const isPortCoolingDown = (agentId: string, number: number) => agentId === 'a1' && number < 31_095;
    const offers = [offerOf('a1', { ports: [31_090, 31_099] })];
    const two = matchOffers(passInput([demandOf(spec, 2)], offers, { isPortCoolingDown })).placed;
    const ports = two.flatMap(({ place }) => place.ports);
    expect(new Set(ports).size).toBe(4);
    expect(ports.every((number) => number !== null && number >= 31_095)).toBe(true);
    expect(matchOffers(passInput([demandOf(spec, 9)], offers, { isPortCoolingDown })).placed).toHaveLength(5);
  });
});
