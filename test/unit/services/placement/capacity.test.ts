/** The groups of agents give the same results as a test of each agent, and last until placement is affected. */
import { expect, it } from 'vitest';
import { applyAgentUpdates } from '../../../../src/services/core/agents/maintenance-drain.js';
import { ClusterCapacity } from '../../../../src/services/placement/capacity.js';
import { resourceProfileOf } from '../../../../src/services/placement/resource-profile.js';
import type { SchedulerAgent } from '../../../../src/services/placement/scheduler-agent.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { NO_FEATURES } from '../../../../src/wire/agent-features.js';
import { appSpec } from '../../../sim/services/specs.js';
import { createContext } from '../bare-context.js';

const agentAt = (i: number): SchedulerAgent => ({
  id: `a${i}`,
  host: `n${i}`,
  attributes: i % 13 === 0 ? [] : [{ name: 'rack', type: 'TEXT', text: { value: `r${i % 10}` } }],
  total: { cpus: 2 ** (i % 4), mem: 4096, disk: 0, gpus: i % 7 === 0 ? 2 : 0 },
  region: i % 17 === 0 ? 'far' : 'home',
  zone: `z${i % 3}`,
  isDraining: i % 11 === 0,
  features: i % 5 === 0 ? NO_FEATURES : undefined,
  unavailableAt: i % 19 === 0 ? i * 60_000 : undefined,
});
const agents = Array.from({ length: 300 }, (_, i) => agentAt(i));
const profileOf = (spec: Partial<AppSpec>) => resourceProfileOf(appSpec('/web', spec));
const shared = new ClusterCapacity(agents, 'home');

it.each<Partial<AppSpec>>([
  { cpus: 1 },
  { cpus: 3 },
  { cpus: 64 },
  { gpus: 1 },
  { scope: 'shop' },
  { constraints: [['rack', 'UNLIKE', 'r[12]']] },
  { constraints: [['hostname', 'LIKE', 'n1.*']] },
  {
    constraints: [
      ['@zone', 'IS', 'z1'],
      ['rack', 'IS', 'r4'],
    ],
  },
])('equals a count of single agents for %j', (spec) => {
  const profile = profileOf(spec);
  const singles = agents.map((agent) => new ClusterCapacity([agent], 'home'));
  for (const name of ['suitable', 'agents', 'tasks'] as const)
    expect(shared.of(profile)[name]).toBe(singles.reduce((sum, one) => sum + one.of(profile)[name], 0));
  expect(shared.of(profile).outOfService).toEqual(singles.flatMap((one) => one.of(profile).outOfService));
  for (const at of [0, 6_000_000])
    expect(shared.usableAgents(profile, at)).toEqual(singles.flatMap((one) => one.usableAgents(profile, at)));
});

it('shares one list among the profiles that fit the same agents', () => {
  const list = shared.usableAgents(profileOf({ cpus: 3 }), 0);
  expect(shared.usableAgents(profileOf({ cpus: 4, constraints: [['rack', 'UNLIKE', 'x']] }), 0)).toBe(list);
});

it('is replaced only by the agent events that affect placement', () => {
  const context = createContext();
  const isReplacedBy = (changed: SchedulerAgent[], gone: string[] = [], isWhole = false) => {
    const before = context.capacity;
    applyAgentUpdates(context, { changed, gone, isWhole });
    return context.capacity !== before;
  };
  expect(isReplacedBy([1, 2, 3].map(agentAt), [], true)).toBe(true);
  expect(isReplacedBy([1, 2, 3].map(agentAt), [], true)).toBe(false);
  expect(isReplacedBy([{ ...agentAt(1), reserved: [], hasPendingOperations: true }], ['unknown'])).toBe(false);
  expect(isReplacedBy([1, 2].map(agentAt), [], true)).toBe(true);
  expect(isReplacedBy([{ ...agentAt(1), isAway: true }])).toBe(true);
  expect(isReplacedBy([{ ...agentAt(2), attributes: [] }])).toBe(true);
  expect(isReplacedBy([agentAt(4)], ['a1'])).toBe(true);
  expect(isReplacedBy([], ['a2'])).toBe(true);
});
