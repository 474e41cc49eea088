/**
 * Explain scenarios with a known cause, run on the real allocator. Each result must name the primary cause with the
 * right numbers. If there are several causes, it must name the one that masks the others, and list those.
 */
import { describe, expect, it } from 'vitest';
import type {
  ExplainQuery,
  ExplainReason,
  ExplainReasonCode,
  ExplainResult,
} from '../../../../src/offers/explain/types.js';
import { Resources } from '../../../../src/offers/resources/resources.js';
import { res } from '../fixtures.js';
import { constraints, ExplainCluster, rack, START_UNIX_MS } from './plant.js';

interface Scenario {
  readonly plant: () => ExplainCluster;
  readonly ask: Partial<ExplainQuery>;
  readonly cause: ExplainReasonCode;
  /** Expected fields of the first reason. */
  readonly numbers?: object;
  readonly behind?: readonly ExplainReasonCode[];
  /** Codes of all reasons, in order. */
  readonly all?: readonly ExplainReasonCode[];
  /** Pattern that the summary must match. */
  readonly says?: RegExp;
  /** Pattern that the suggested first step and its commands must match. */
  readonly first?: RegExp;
}

const HOUR = 3_600_000;
const reserved = (text: string, role: string) =>
  Resources.of(
    res(text)
      .toWire()
      .map((resource) => ({ ...resource, reservations: [{ type: 'DYNAMIC' as const, role }] })),
  );
const revocable = (text: string) =>
  Resources.of(
    res(text)
      .toWire()
      .map((resource) => ({ ...resource, revocable: {} })),
  );
const mountDisk = (value: number) =>
  Resources.of([
    { name: 'disk', type: 'SCALAR', scalar: { value }, disk: { source: { type: 'MOUNT', mount: { root: '/mnt/a' } } } },
  ]);
const lacks = (name: string, wanted: number, has: number) => [{ name, wanted, has, lacks: wanted - has }];
const where = (...texts: readonly string[]) => ({ constraints: { role_constraints: { '*': constraints(...texts) } } });

const SITUATIONS: Readonly<Record<string, Scenario>> = {
  // No agents, or no framework that can receive offers.
  'a cluster without agents': {
    plant: () => new ExplainCluster().framework('f'),
    ask: { frameworkId: 'f' },
    cause: 'NO_AGENTS',
    numbers: { agents: 0 },
  },
  'a task for a cluster without agents': {
    plant: () => new ExplainCluster(),
    ask: { wanted: res('cpus:1') },
    cause: 'NO_AGENTS',
    says: /No offer of cpus 1: no agent is registered/,
  },
  'an unknown framework': {
    plant: () => new ExplainCluster().agent('a', 'cpus:4;mem:4096'),
    ask: { frameworkId: 'ghost' },
    cause: 'NOT_SUBSCRIBED',
    says: /ghost is not subscribed to any role/,
  },
  'a role without frameworks': {
    plant: () => new ExplainCluster().agent('a', 'cpus:4;mem:4096').framework('f', ['ops']),
    ask: { role: 'eng' },
    cause: 'NOT_SUBSCRIBED',
    numbers: { role: 'eng', agents: 1 },
    says: /no framework is subscribed to role eng/i,
  },
  'a framework under a role it does not have': {
    plant: () => new ExplainCluster().agent('a', 'cpus:4;mem:4096').framework('f', ['ops']),
    ask: { frameworkId: 'f', role: 'eng' },
    cause: 'NOT_SUBSCRIBED',
    says: /f is not subscribed to role eng/,
  },
  'a disconnected framework': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .framework('f')
        .do((allocator) => allocator.deactivateFramework('f'))
        .do((_, plant) => plant.states.set('f', { state: 'DISCONNECTED', sinceUnixMs: START_UNIX_MS }))
        .after(720_000),
    ask: { frameworkId: 'f' },
    cause: 'NOT_SUBSCRIBED',
    numbers: { state: 'DISCONNECTED', sinceUnixMs: START_UNIX_MS, agents: 1 },
    says: /f is DISCONNECTED for 12m/,
  },
  'a paused allocator': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .framework('f')
        .do((allocator) => allocator.pause()),
    ask: { frameworkId: 'f' },
    cause: 'PAUSED',
    numbers: { agents: 1 },
  },
  'a task while the allocator is paused': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .agent('b', 'cpus:1;mem:64')
        .do((allocator) => allocator.pause()),
    ask: { wanted: res('cpus:2') },
    cause: 'PAUSED',
    numbers: { agents: 1 },
    all: ['PAUSED', 'TOO_SMALL'],
  },
  'a framework that suppressed its role': {
    plant: () => new ExplainCluster().agent('a', 'cpus:4;mem:4096').framework('f', ['eng'], { suppressed: ['eng'] }),
    ask: { frameworkId: 'f' },
    cause: 'SUPPRESSED',
    numbers: { role: 'eng', agents: 1 },
  },
  'suppression takes precedence over exhausted resources': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .framework('g')
        .allocate()
        .launch('g', 'a', 'cpus:4;mem:4096')
        .framework('f', ['eng'], { suppressed: ['eng'] }),
    ask: { frameworkId: 'f' },
    cause: 'SUPPRESSED',
    numbers: { agents: 0 },
    all: ['SUPPRESSED', 'IN_USE'],
  },
  'one role suppressed and the other one served': {
    plant: () =>
      new ExplainCluster().agent('a', 'cpus:4;mem:4096').framework('f', ['eng', 'ops'], { suppressed: ['eng'] }),
    ask: { frameworkId: 'f', role: 'eng' },
    cause: 'SUPPRESSED',
    numbers: { role: 'eng' },
  },
  'a suppressed role is listed after a waiting role': {
    plant: () =>
      new ExplainCluster().agent('a', 'cpus:4;mem:4096').framework('f', ['eng', 'ops'], { suppressed: ['eng'] }),
    ask: { frameworkId: 'f', wanted: res('cpus:8') },
    cause: 'TOO_SMALL',
    all: ['TOO_SMALL', 'SUPPRESSED'],
  },
  'a back-pressured framework': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .framework('f')
        .do((allocator) => allocator.setBackPressure('f', true)),
    ask: { frameworkId: 'f' },
    cause: 'BACKPRESSURE',
    numbers: { agents: 1 },
  },
  'a role whose only framework is back-pressured and suppressed': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .framework('f', ['eng'], { suppressed: ['eng'] })
        .do((allocator) => allocator.setBackPressure('f', true)),
    ask: { role: 'eng' },
    cause: 'BACKPRESSURE',
  },
  'disconnection takes precedence over suppression': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .framework('f', ['eng'], { suppressed: ['eng'], active: false }),
    ask: { frameworkId: 'f' },
    cause: 'NOT_SUBSCRIBED',
    numbers: { state: 'DISCONNECTED' },
  },

  // Agents that are not offered at all.
  'an agent whose link is lost': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .framework('f')
        .deactivate('a', { code: 'UNREACHABLE', state: 'DISCONNECTED', sinceUnixMs: START_UNIX_MS })
        .after(30_000),
    ask: { frameworkId: 'f', wanted: res('cpus:1') },
    cause: 'UNREACHABLE',
    numbers: { state: 'DISCONNECTED', sinceUnixMs: START_UNIX_MS, agents: 1, bestAgentId: 'a' },
    says: /DISCONNECTED for 30s/,
  },
  'an agent that is unreachable': {
    plant: () =>
      new ExplainCluster().framework('f').do((_, { absent }) =>
        absent.push({
          id: 'x',
          hostname: 'x.example',
          code: 'UNREACHABLE',
          state: 'UNREACHABLE',
          sinceUnixMs: START_UNIX_MS,
        }),
      ),
    ask: { frameworkId: 'f' },
    cause: 'UNREACHABLE',
    numbers: { state: 'UNREACHABLE', agents: 1, bestHostname: 'x.example' },
  },
  'a query about an unreachable agent': {
    plant: () =>
      new ExplainCluster()
        .framework('f')
        .agent('a', 'cpus:4;mem:4096')
        .do((_, { absent }) => absent.push({ id: 'x', hostname: undefined, code: 'UNREACHABLE', state: 'RECOVERED' })),
    ask: { agentId: 'x' },
    cause: 'UNREACHABLE',
    numbers: { state: 'RECOVERED', agents: 1 },
  },
  'a draining agent': {
    plant: () =>
      new ExplainCluster().agent('a', 'cpus:4;mem:4096').framework('f').deactivate('a', { code: 'DRAINING' }),
    ask: { frameworkId: 'f', wanted: res('cpus:1') },
    cause: 'DRAINING',
    numbers: { agents: 1, bestHostname: 'a.example' },
    behind: [],
    first: /^Wait until the tasks on a.example have terminated/,
  },
  'a drained agent that would be too small as well': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .framework('f')
        .deactivate('a', { code: 'DRAINING', state: 'DRAINED' }),
    ask: { frameworkId: 'f', wanted: res('cpus:8') },
    cause: 'DRAINING',
    numbers: { state: 'DRAINED' },
    behind: ['TOO_SMALL'],
    says: /is drained/,
  },
  'a draining agent ranks before one that is too small': {
    plant: () =>
      new ExplainCluster()
        .agent('small', 'cpus:1;mem:64')
        .agent('big', 'cpus:8;mem:4096')
        .framework('f')
        .deactivate('big', { code: 'DRAINING' }),
    ask: { frameworkId: 'f', wanted: res('cpus:4') },
    cause: 'DRAINING',
    all: ['DRAINING', 'TOO_SMALL'],
  },
  'a deactivated agent': {
    plant: () =>
      new ExplainCluster().agent('a', 'cpus:4;mem:4096').framework('f').deactivate('a', { code: 'DEACTIVATED' }),
    ask: { frameworkId: 'f' },
    cause: 'DEACTIVATED',
    numbers: { agents: 1 },
  },
  'a query about a deactivated agent': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .framework('f')
        .framework('g')
        .deactivate('a', { code: 'DEACTIVATED' }),
    ask: { agentId: 'a' },
    cause: 'DEACTIVATED',
    numbers: { frameworks: 2, agents: 1 },
  },
  'a machine down for maintenance': {
    plant: () =>
      new ExplainCluster().framework('f').do((_, { absent }) =>
        absent.push({
          id: 'x',
          hostname: 'x.example',
          code: 'MAINTENANCE',
          sinceUnixMs: START_UNIX_MS,
          untilUnixMs: START_UNIX_MS + HOUR,
        }),
      ),
    ask: { frameworkId: 'f' },
    cause: 'MAINTENANCE',
    numbers: { sinceUnixMs: START_UNIX_MS, untilUnixMs: START_UNIX_MS + HOUR },
    says: /x.example is down for maintenance for 1h/,
    first: /^Bring x.example up when its maintenance is over \(STOP_MAINTENANCE\)\.$/,
  },
  'a connected agent whose machine is down': {
    plant: () =>
      new ExplainCluster().agent('a', 'cpus:4;mem:4096').framework('f').deactivate('a', { code: 'MAINTENANCE' }),
    ask: { frameworkId: 'f', wanted: res('cpus:1') },
    cause: 'MAINTENANCE',
    numbers: { bestAgentId: 'a' },
  },
  'an agent that is inactive for an unknown reason': {
    plant: () => new ExplainCluster().agent('a', 'cpus:4;mem:4096').framework('f').deactivate('a'),
    ask: { frameworkId: 'f' },
    cause: 'INACTIVE',
    numbers: { agents: 1 },
  },
  'an inactive agent takes precedence over the whitelist': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .framework('f')
        .deactivate('a')
        .do((allocator) => allocator.updateWhitelist(new Set())),
    ask: { agentId: 'a', frameworkId: 'f' },
    cause: 'INACTIVE',
    behind: ['WHITELIST'],
  },
  'agents that are not on the whitelist': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .agent('b', 'cpus:4;mem:4096')
        .framework('f')
        .do((allocator) => allocator.updateWhitelist(new Set(['other.example']))),
    ask: { frameworkId: 'f' },
    cause: 'WHITELIST',
    numbers: { agents: 2 },
  },
  'the whitelist takes precedence over a constraint': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096', rack('b1'))
        .framework('f', ['*'], where('rack=b2'))
        .do((allocator) => allocator.updateWhitelist(new Set())),
    ask: { frameworkId: 'f', wanted: res('cpus:1') },
    cause: 'WHITELIST',
    behind: ['CONSTRAINT'],
  },

  // Incompatible agents and frameworks.
  'GPUs for a framework that cannot use them': {
    plant: () => new ExplainCluster().agent('a', 'cpus:4;mem:4096;gpus:2').framework('f'),
    ask: { frameworkId: 'f' },
    cause: 'CAPABILITY',
    numbers: { capability: 'GPU_RESOURCES', lackedBy: 'framework', bestAgentId: 'a' },
  },
  'an agent without MULTI_ROLE': {
    plant: () =>
      new ExplainCluster().agent('a', 'cpus:4;mem:4096', { capabilities: new Set() }).framework('f', ['eng']),
    ask: { frameworkId: 'f' },
    cause: 'CAPABILITY',
    numbers: { capability: 'MULTI_ROLE', lackedBy: 'agent' },
  },
  'an agent without HIERARCHICAL_ROLE': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096', { capabilities: new Set(['MULTI_ROLE']) })
        .framework('f', ['eng/web']),
    ask: { role: 'eng/web', wanted: res('cpus:1') },
    cause: 'CAPABILITY',
    numbers: { capability: 'HIERARCHICAL_ROLE', lackedBy: 'agent' },
  },
  'limits on an agent that does not support them': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .framework('f')
        .do((_, { unlimited }) => unlimited.add('a')),
    ask: { frameworkId: 'f', wanted: res('cpus:1'), hasLimits: true },
    cause: 'CAPABILITY',
    numbers: { capability: 'TASK_RESOURCE_LIMITS', lackedBy: 'agent' },
  },
  'revocable cpus for a framework that does not take them': {
    plant: () => new ExplainCluster().agent('a', res('cpus:1;mem:4096').add(revocable('cpus:8'))).framework('f'),
    ask: { frameworkId: 'f', wanted: res('cpus:4') },
    cause: 'CAPABILITY',
    numbers: { capability: 'REVOCABLE_RESOURCES', lackedBy: 'framework' },
  },
  'a revocable request on an agent without revocable resources': {
    plant: () => new ExplainCluster().agent('a', 'cpus:8;mem:4096').framework('f'),
    ask: { frameworkId: 'f', wanted: revocable('cpus:4') },
    cause: 'TOO_SMALL',
    says: /a.example has no revocable resources/,
  },
  'a missing GPU capability takes precedence over agent size': {
    plant: () => new ExplainCluster().agent('a', 'cpus:4;mem:4096;gpus:2').framework('f'),
    ask: { frameworkId: 'f', wanted: res('cpus:16') },
    cause: 'CAPABILITY',
    behind: ['TOO_SMALL'],
  },
  'an agent in another region': {
    plant: () =>
      new ExplainCluster({ domain: { fault_domain: { region: { name: 'eu' }, zone: { name: 'z' } } } })
        .agent('a', 'cpus:4;mem:4096', { region: 'us' })
        .framework('f'),
    ask: { frameworkId: 'f' },
    cause: 'REGION',
    numbers: { region: 'us', masterRegion: 'eu' },
    says: /in us, the master in eu/,
  },
  'the region takes precedence over resources in use': {
    plant: () =>
      new ExplainCluster({ domain: { fault_domain: { region: { name: 'eu' }, zone: { name: 'z' } } } })
        .agent('a', 'cpus:4;mem:4096', { region: 'us' })
        .framework('g', ['*'], { capabilities: ['REGION_AWARE'] })
        .allocate()
        .launch('g', 'a', 'cpus:4;mem:4096')
        .framework('f'),
    ask: { frameworkId: 'f', wanted: res('cpus:1') },
    cause: 'REGION',
    behind: ['IN_USE'],
  },
  'a rack that no agent has': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096', rack('b1'))
        .agent('b', 'cpus:4;mem:4096')
        .framework('f', ['*'], where('rack=b2')),
    ask: { frameworkId: 'f' },
    cause: 'CONSTRAINT',
    numbers: { agents: 2, constraint: 'rack = b2 (it has b1)' },
  },
  'constraints of the query override those of the framework': {
    plant: () => new ExplainCluster().agent('a', 'cpus:4;mem:4096', rack('b1')).framework('f', ['*'], where('rack=b1')),
    ask: { frameworkId: 'f', wanted: res('cpus:1'), constraints: constraints('rack~c.*', 'hostname=z.example') },
    cause: 'CONSTRAINT',
    numbers: { constraint: 'rack matches c.* (it has b1) or hostname = z.example (it has a.example)' },
  },
  'the second of two constraints that must hold': {
    plant: () =>
      new ExplainCluster().agent('a', 'cpus:4;mem:4096', rack('b1')).framework('f', ['*'], where('rack=b1&zone?')),
    ask: { frameworkId: 'f' },
    cause: 'CONSTRAINT',
    numbers: { constraint: 'zone exists (it has none)' },
  },

  // Agent resources.
  'a task larger than every agent': {
    plant: () => new ExplainCluster().agent('a', 'cpus:2;mem:4096').agent('b', 'cpus:3;mem:4096'),
    ask: { wanted: res('cpus:4;mem:1024') },
    cause: 'TOO_SMALL',
    numbers: { agents: 2, bestAgentId: 'b', shortages: lacks('cpus', 4, 3) },
    says: /2 agents are too small even when idle: the closest match, b.example, has 3 of the 4 cpus needed/,
  },
  'a task too large in two ways': {
    plant: () => new ExplainCluster().agent('a', 'cpus:2;mem:512').framework('f'),
    ask: { frameworkId: 'f', wanted: res('cpus:4;mem:1024') },
    cause: 'TOO_SMALL',
    numbers: { shortages: [...lacks('cpus', 4, 2), ...lacks('mem', 1024, 512)] },
  },
  'ports that no agent has': {
    plant: () => new ExplainCluster().agent('a', 'cpus:2;mem:512;ports:[31000-31009]'),
    ask: { wanted: res('cpus:1;ports:[31005-31014]') },
    cause: 'TOO_SMALL',
    numbers: { shortages: lacks('ports', 10, 5) },
  },
  'more ports than any agent has': {
    plant: () => new ExplainCluster().agent('a', 'cpus:2;mem:512;ports:[31000-31009]'),
    ask: { wanted: Resources.of([{ name: 'ports', type: 'SCALAR', scalar: { value: 12 } }]) },
    cause: 'TOO_SMALL',
    numbers: { shortages: lacks('ports', 12, 10) },
  },
  'an agent below the smallest offer even when idle': {
    plant: () =>
      new ExplainCluster({ minAllocatable: [res('cpus:1;mem:128')] }).agent('a', 'cpus:0.5;mem:128').framework('f'),
    ask: { frameworkId: 'f' },
    cause: 'TOO_SMALL',
    numbers: { shortages: lacks('cpus', 1, 0.5) },
  },
  'resources reserved for other roles': {
    plant: () => new ExplainCluster().agent('a', 'cpus:1;mem:64;cpus(eng):8').framework('f', ['ops']),
    ask: { frameworkId: 'f', wanted: res('cpus:4') },
    cause: 'RESERVED',
    numbers: { holders: [{ role: 'eng', resources: expect.anything() }], shortages: lacks('cpus', 4, 1) },
    says: /a.example has enough resources only with other roles' reservations: it reserves cpus 8 for role eng/,
  },
  'an agent that is reserved as a whole': {
    plant: () => new ExplainCluster().agent('a', 'cpus(eng/web):4;mem(eng/web):512').framework('f', ['eng']),
    ask: { role: 'eng' },
    cause: 'RESERVED',
    numbers: { holders: [{ role: 'eng/web', resources: expect.anything() }] },
  },
  'a reservation takes precedence over a quota': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:1;mem:64;cpus(eng):8')
        .framework('f', ['ops'])
        .quota('ops', {}, { cpus: 1 }),
    ask: { frameworkId: 'f', wanted: res('cpus:4') },
    cause: 'RESERVED',
    behind: [],
  },
  'an agent full of tasks': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .framework('g', ['ops'])
        .allocate()
        .launch('g', 'a', 'cpus:3;mem:4096')
        .framework('f'),
    ask: { frameworkId: 'f', wanted: res('cpus:2') },
    cause: 'IN_USE',
    numbers: {
      shortages: lacks('cpus', 2, 1),
      holders: [{ frameworkId: 'g', role: 'ops', resources: expect.anything() }],
      bestAgentId: 'a',
    },
    says: /has only 1 of the 2 cpus needed; g uses cpus 3, mem 4G/,
  },
  'an agent full of apps': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .framework('services-0123456789ab', ['ops'])
        .allocate()
        .launch('services-0123456789ab', 'a', 'cpus:3;mem:4096')
        .framework('f'),
    ask: { frameworkId: 'f', wanted: res('cpus:2') },
    cause: 'IN_USE',
    numbers: { shortages: lacks('cpus', 2, 1) },
    says: /needed; apps and jobs of role ops use cpus 3, mem 4G/,
  },
  'a query about a fully used agent': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .framework('g')
        .allocate()
        .launch('g', 'a', 'cpus:4;mem:4096')
        .framework('f'),
    ask: { agentId: 'a' },
    cause: 'IN_USE',
    numbers: { frameworks: 2, agents: 1 },
  },
  'tasks and offers that only together fill an agent': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .framework('g')
        .allocate()
        .launch('g', 'a', 'cpus:1;mem:64')
        .framework('h', ['ops'])
        .allocate(),
    ask: { wanted: res('cpus:4') },
    cause: 'IN_USE',
    numbers: { holders: [{ frameworkId: 'g', role: '*', resources: expect.anything() }] },
  },
  'resources in use take precedence over a filter, and further limits are listed': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .framework('g')
        .allocate()
        .launch('g', 'a', 'cpus:3;mem:64')
        .framework('f', ['ops'])
        .allocate()
        .launch('f', 'a', 'cpus:1;mem:64')
        .quota('ops', {}, { cpus: 2 }),
    ask: { frameworkId: 'f', wanted: res('cpus:2') },
    cause: 'IN_USE',
    behind: ['QUOTA_LIMIT'],
  },
  'a limit that forbids it even when the agent is free again': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .framework('g')
        .allocate()
        .launch('g', 'a', 'cpus:4;mem:4096')
        .framework('f', ['ops'])
        .quota('ops', {}, { cpus: 1 }),
    ask: { frameworkId: 'f', wanted: res('cpus:2') },
    cause: 'QUOTA_LIMIT',
    numbers: { role: 'ops', shortages: [{ name: 'cpus', wanted: 2, has: 1, lacks: 1, limit: 1, consumed: 0 }] },
    first: /^Raise the limit of role ops to cpus 2\. Next blocker: IN_USE/,
    behind: ['IN_USE'],
  },
  'a limit that forbids it even when nothing is offered': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .framework('g')
        .allocate()
        .framework('f', ['ops'])
        .quota('ops', {}, { cpus: 1 }),
    ask: { frameworkId: 'f', wanted: res('cpus:2') },
    cause: 'QUOTA_LIMIT',
    behind: ['OFFERED'],
  },
  'a limit that tasks have used up, while the rest of the agent is offered to another role': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .framework('f', ['ops'])
        .allocate()
        .launch('f', 'a', 'cpus:1;mem:64')
        .quota('ops', {}, { cpus: 1 })
        .framework('g')
        .allocate(),
    ask: { frameworkId: 'f', wanted: res('cpus:1') },
    cause: 'QUOTA_LIMIT',
    behind: ['OFFERED'],
  },
  'an agent offered to another framework': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .framework('g', ['ops'])
        .after(5000)
        .allocate()
        .after(40_000)
        .framework('f'),
    ask: { frameworkId: 'f' },
    cause: 'OFFERED',
    numbers: {
      sinceUnixMs: START_UNIX_MS + 5000,
      holders: [
        {
          frameworkId: 'g',
          role: 'ops',
          offerId: 'O0',
          sinceUnixMs: START_UNIX_MS + 5000,
          resources: expect.anything(),
        },
      ],
    },
    says: /a.example is offered to g in role ops, offer O0 for 40s/,
  },
  'an offer that the framework holds itself': {
    plant: () => new ExplainCluster().agent('a', 'cpus:4;mem:4096').framework('f').allocate().after(60_000),
    ask: { frameworkId: 'f', wanted: res('cpus:1') },
    cause: 'OFFERED',
    numbers: { isOwn: true, sinceUnixMs: START_UNIX_MS },
    says: /already offered to f/,
  },
  'a task while all is offered': {
    plant: () =>
      new ExplainCluster().agent('a', 'cpus:4;mem:4096').agent('b', 'cpus:4;mem:64').framework('f').allocate(),
    ask: { wanted: res('cpus:1;mem:512') },
    cause: 'OFFERED',
    numbers: { agents: 1, bestAgentId: 'a' },
    all: ['OFFERED', 'TOO_SMALL'],
  },

  'an offer that times out': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .framework('g', ['ops'])
        .do((_, { takenBackAfterMs }) => {
          takenBackAfterMs.timeout = 30_000;
          takenBackAfterMs.held = 60_000;
        })
        .allocate()
        .after(12_000)
        .framework('f'),
    ask: { frameworkId: 'f' },
    cause: 'OFFERED',
    numbers: { holders: [expect.objectContaining({ untilUnixMs: START_UNIX_MS + 30_000 })] },
    says: /offer O0 for 12s, to be rescinded in 18s\./,
  },
  'an offer that a framework holds without responding': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .framework('g', ['ops'])
        .do((_, { takenBackAfterMs }) => {
          takenBackAfterMs.held = 60_000;
        })
        .allocate()
        .after(15_000)
        .framework('f'),
    ask: { frameworkId: 'f' },
    cause: 'OFFERED',
    numbers: { holders: [expect.objectContaining({ heldUntilUnixMs: START_UNIX_MS + 60_000 })] },
    says: /offer O0 for 15s, to be rescinded in 45s if another framework is waiting/,
  },

  // Limits on the number and size of offers.
  'a framework at its offer limit': {
    plant: () =>
      new ExplainCluster({ maxOffersPerFramework: 2 })
        .agent('a', 'cpus:4;mem:4096')
        .agent('b', 'cpus:4;mem:4096')
        .agent('c', 'cpus:4;mem:4096')
        .framework('f')
        .after(1000)
        .allocate()
        .after(90_000),
    ask: { frameworkId: 'f' },
    cause: 'OFFER_LIMIT',
    numbers: { outstanding: 2, maxOffers: 2, sinceUnixMs: START_UNIX_MS + 1000, agents: 1, role: '*' },
    all: ['OFFER_LIMIT', 'OFFERED'],
    says: /f holds the maximum of 2 offers, the oldest for 90s/,
  },
  'the offer limit takes precedence over exhausted resources': {
    plant: () =>
      new ExplainCluster({ maxOffersPerFramework: 1 })
        .agent('a', 'cpus:4;mem:4096')
        .framework('f', ['eng', 'ops'])
        .allocate()
        .after(3000),
    ask: { frameworkId: 'f', role: 'ops' },
    cause: 'OFFER_LIMIT',
    numbers: { outstanding: 1, maxOffers: 1, sinceUnixMs: START_UNIX_MS, agents: 0, role: 'ops' },
    says: /f holds the maximum of 1 offer, for 3s/,
  },
  'an agent whose only candidates are at their offer limit': {
    plant: () =>
      new ExplainCluster({ maxOffersPerFramework: 1 })
        .agent('a', 'cpus:4;mem:4096')
        .framework('f')
        .allocate()
        .agent('b', 'cpus:4;mem:4096'),
    ask: { agentId: 'b' },
    cause: 'OFFER_LIMIT',
    numbers: { outstanding: 1, frameworks: 1 },
    says: /b.example has free resources, but f holds the maximum of 1 offer/,
  },
  'a framework at its offer limit whose offer ended': {
    plant: () =>
      new ExplainCluster({ maxOffersPerFramework: 1 })
        .agent('a', 'cpus:4;mem:4096')
        .framework('f')
        .allocate()
        .launch('f', 'a', 'cpus:4;mem:4096')
        .agent('b', 'cpus:4;mem:4096'),
    ask: { frameworkId: 'f' },
    cause: 'AVAILABLE',
    all: ['AVAILABLE', 'IN_USE'],
  },
  'frameworks at their offer limit are not ranked ahead': {
    plant: () =>
      new ExplainCluster({ maxOffersPerFramework: 1 })
        .agent('a', 'cpus:4;mem:4096;disk:9')
        .framework('g', ['ops'])
        .allocate()
        .agent('b', 'cpus:4;mem:4096')
        .framework('f', ['zzz'])
        .do((allocator) => allocator.updateWeights(new Map([['ops', 1000]]))),
    ask: { frameworkId: 'f', agentId: 'b' },
    cause: 'AVAILABLE',
  },
  'a task larger than the maximum offer fraction': {
    plant: () =>
      new ExplainCluster({ maxOfferFraction: 0.5 }).agent('a', 'cpus:4;mem:4096').agent('b', 'cpus:2;mem:64'),
    ask: { wanted: res('cpus:3;mem:512') },
    cause: 'OFFER_FRACTION',
    numbers: { fraction: 0.5, shortages: lacks('cpus', 3, 2), agents: 1, bestAgentId: 'a' },
    all: ['OFFER_FRACTION', 'TOO_SMALL'],
    says: /one offer holds at most 50.0% of an agent: on a.example that is 2 of the 3 cpus needed/,
  },
  'an offer fraction on an agent that is also in use': {
    plant: () =>
      new ExplainCluster({ maxOfferFraction: 0.25 })
        .agent('a', 'cpus:4;mem:4096')
        .framework('f')
        .allocate()
        .launch('f', 'a', 'cpus:1;mem:1024'),
    ask: { frameworkId: 'f', wanted: res('cpus:2') },
    cause: 'OFFER_FRACTION',
    numbers: { fraction: 0.25, shortages: lacks('cpus', 2, 1) },
    behind: [],
  },
  'a declined offer fraction': {
    plant: () =>
      new ExplainCluster({ maxOfferFraction: 0.5 })
        .agent('a', 'cpus:4;mem:4096')
        .framework('f')
        .allocate()
        .decline('f', 'a', 60_000),
    ask: { frameworkId: 'f' },
    cause: 'FILTERED',
    numbers: { offerId: 'O0', untilUnixMs: START_UNIX_MS + 60_000 },
  },

  // Quota.
  'a limit that is used up': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:8;mem:4096')
        .framework('f', ['ops'])
        .quota('ops', {}, { cpus: 3 })
        .allocate()
        .launch('f', 'a', 'cpus:3;mem:64'),
    ask: { frameworkId: 'f', wanted: res('cpus:1') },
    cause: 'QUOTA_LIMIT',
    numbers: { role: 'ops', shortages: [{ name: 'cpus', wanted: 1, has: 0, lacks: 1, limit: 3, consumed: 3 }] },
    says: /limit of role ops leaves 0 of the 1 cpus needed \(3 of 3 consumed\)/,
  },
  'a limit that was set below what is used': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:8;mem:4096')
        .framework('f', ['ops'])
        .allocate()
        .launch('f', 'a', 'cpus:3;mem:64')
        .quota('ops', {}, { cpus: 2 }),
    ask: { frameworkId: 'f', wanted: res('cpus:1') },
    cause: 'QUOTA_LIMIT',
    numbers: { role: 'ops', shortages: [{ name: 'cpus', wanted: 1, has: 0, lacks: 1, limit: 2, consumed: 3 }] },
    first: /to cpus 4,/,
  },
  'a limit of an ancestor': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:8;mem:4096')
        .framework('g', ['eng'])
        .quota('eng', {}, { cpus: 5 })
        .quota('eng/web', {}, { cpus: 4 })
        .allocate()
        .launch('g', 'a', 'cpus:3;mem:64')
        .framework('f', ['eng/web']),
    ask: { frameworkId: 'f', wanted: res('cpus:4') },
    cause: 'QUOTA_LIMIT',
    numbers: { role: 'eng', shortages: [{ name: 'cpus', wanted: 4, has: 2, lacks: 2, limit: 5, consumed: 3 }] },
  },
  'a limit on the only resource that the agent has': {
    plant: () => new ExplainCluster().agent('a', 'mem:4096').framework('f', ['ops']).quota('ops', {}, { mem: 16 }),
    ask: { frameworkId: 'f' },
    cause: 'QUOTA_LIMIT',
    numbers: { role: 'ops', shortages: [{ name: 'mem', wanted: 32, has: 16, lacks: 16, limit: 16, consumed: 0 }] },
  },
  'a limit that leaves nothing, without a minimum offer': {
    plant: () =>
      new ExplainCluster({ minAllocatable: [] })
        .agent('a', 'cpus:4')
        .framework('f', ['ops'])
        .quota('ops', {}, { cpus: 0 }),
    ask: { frameworkId: 'f' },
    cause: 'QUOTA_LIMIT',
    says: /limit of role ops leaves too little/,
  },
  'a limit that is smaller than a MOUNT disk': {
    plant: () =>
      new ExplainCluster()
        .agent('a', res('cpus:4').add(mountDisk(1000)))
        .framework('f', ['ops'])
        .quota('ops', {}, { disk: 500 }),
    ask: { frameworkId: 'f', wanted: res('disk:100') },
    cause: 'QUOTA_LIMIT',
    says: /limit of role ops leaves .* a MOUNT disk cannot be split/,
    first: /^Raise the limit of role ops,/,
  },
  'limits of two roles on different resources': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:8;mem:4096')
        .quota('eng', {}, { mem: 64 })
        .quota('eng/web', {}, { cpus: 1 }),
    ask: { role: 'eng/web', wanted: res('cpus:2;mem:128') },
    cause: 'QUOTA_LIMIT',
    numbers: { role: 'eng/web', shortages: [{ name: 'cpus', wanted: 2, has: 1, lacks: 1, limit: 1, consumed: 0 }] },
  },
  'headroom that leaves a role its own guarantee': {
    plant: () => new ExplainCluster().agent('a', 'cpus:8;mem:4096').quota('eng', { cpus: 6 }).quota('ops', { cpus: 1 }),
    ask: { role: 'ops', wanted: res('cpus:4') },
    cause: 'HEADROOM',
    numbers: { shortages: lacks('cpus', 4, 2) },
  },
  'a limit on a role without frameworks': {
    plant: () => new ExplainCluster().agent('a', 'cpus:8;mem:4096').quota('eng', {}, { cpus: 2 }),
    ask: { role: 'eng/new', wanted: res('cpus:4') },
    cause: 'QUOTA_LIMIT',
    numbers: { role: 'eng', shortages: [{ name: 'cpus', wanted: 4, has: 2, lacks: 2, limit: 2, consumed: 0 }] },
  },
  'reservations consume a limit': {
    plant: () =>
      new ExplainCluster()
        .agent('a', res('cpus:4;mem:4096').add(reserved('cpus:2', 'ops')))
        .framework('f', ['ops'])
        .quota('ops', {}, { cpus: 3 }),
    ask: { frameworkId: 'f', wanted: res('cpus:4') },
    cause: 'QUOTA_LIMIT',
    numbers: { role: 'ops', shortages: [{ name: 'cpus', wanted: 4, has: 3, lacks: 1, limit: 3, consumed: 2 }] },
  },
  'what is kept for a guarantee': {
    plant: () => new ExplainCluster().agent('a', 'cpus:8;mem:4096').framework('f', ['ops']).quota('eng', { cpus: 6 }),
    ask: { frameworkId: 'f', wanted: res('cpus:4') },
    cause: 'HEADROOM',
    numbers: { shortages: lacks('cpus', 4, 2), holders: [{ role: 'eng', resources: expect.anything() }] },
    says: /cpus 6 for role eng; that leaves 2 of the 4 cpus needed/,
  },
  'all resources are headroom for the guarantees of two roles': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .framework('f', ['ops'])
        .quota('eng', { cpus: 3, mem: 4096 })
        .quota('night', { cpus: 1 }),
    ask: { frameworkId: 'f' },
    cause: 'HEADROOM',
    numbers: {
      shortages: lacks('cpus', 0.01, 0),
      holders: [
        { role: 'eng', resources: expect.anything() },
        { role: 'night', resources: expect.anything() },
      ],
    },
  },
  'a limit takes precedence over headroom': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:8;mem:4096')
        .framework('f', ['ops'])
        .quota('eng', { cpus: 8 })
        .quota('ops', {}, { cpus: 1 }),
    ask: { frameworkId: 'f', wanted: res('cpus:2') },
    cause: 'QUOTA_LIMIT',
    numbers: { role: 'ops' },
  },

  // Minimum offer sizes and decline filters.
  'the remaining resources are below the minimum offer': {
    plant: () =>
      new ExplainCluster({ minAllocatable: [res('cpus:1')] })
        .agent('a', 'cpus:4;mem:4096')
        .framework('f')
        .allocate()
        .launch('f', 'a', 'cpus:3.5;mem:64'),
    ask: { frameworkId: 'f', wanted: res('mem:64') },
    cause: 'BELOW_MINIMUM',
    numbers: { shortages: lacks('cpus', 1, 0.5) },
  },
  'a framework that wants larger offers than there are': {
    plant: () =>
      new ExplainCluster().agent('a', 'cpus:4;mem:4096').framework('f', ['*'], {
        offerFilters: { '*': { min_allocatable_resources: { quantities: [{ quantities: { cpus: { value: 6 } } }] } } },
      }),
    ask: { frameworkId: 'f', wanted: res('cpus:1') },
    cause: 'BELOW_MINIMUM',
    numbers: { shortages: lacks('cpus', 6, 4) },
  },
  'an offer that was declined': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .framework('f')
        .allocate()
        .decline('f', 'a', 60_000)
        .after(20_000),
    ask: { frameworkId: 'f' },
    cause: 'FILTERED',
    numbers: { untilUnixMs: START_UNIX_MS + 60_000, sinceUnixMs: START_UNIX_MS, offerId: 'O0', agents: 1 },
    says: /declined with offer O0 20s ago, and is not offered again for 40s/,
  },
  'the earliest expiry among several filters': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .agent('b', 'cpus:4;mem:4096')
        .framework('f')
        .allocate()
        .decline('f', 'a', 60_000)
        .decline('f', 'b', 30_000),
    ask: { frameworkId: 'f', wanted: res('cpus:4') },
    cause: 'FILTERED',
    numbers: { agents: 2, bestAgentId: 'b', untilUnixMs: START_UNIX_MS + 30_000 },
  },
  'a filter takes precedence over the DRF order': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .framework('f')
        .allocate()
        .decline('f', 'a', 60_000)
        .framework('g'),
    ask: { agentId: 'a', frameworkId: 'f' },
    cause: 'FILTERED',
    behind: [],
  },
  'an expired filter': {
    plant: () =>
      new ExplainCluster().agent('a', 'cpus:4;mem:4096').framework('f').allocate().decline('f', 'a', 5000).after(5000),
    ask: { frameworkId: 'f' },
    cause: 'AVAILABLE',
    numbers: { agents: 1 },
  },

  // Fair sharing.
  'a role with a smaller share comes first': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:10;mem:10000')
        .framework('f', ['ops'])
        .allocate()
        .launch('f', 'a', 'cpus:4;mem:1000')
        .framework('g', ['eng']),
    ask: { frameworkId: 'f' },
    cause: 'DRF_ORDER',
    numbers: {
      ahead: [{ role: 'eng', frameworkId: 'g', share: 0, weight: 1 }],
      own: { role: 'ops', frameworkId: 'f', share: 0.4, weight: 1 },
    },
    says: /role eng \(g\) with share 0.0% at weight 1, before role ops \(f\) with share 40.0% at weight 1/,
  },
  'a greater weight comes first': {
    plant: () =>
      new ExplainCluster()
        .do((allocator) => allocator.updateWeights(new Map([['eng', 4]])))
        .agent('a', 'cpus:10;mem:10000')
        .framework('g', ['eng'])
        .allocate()
        .launch('g', 'a', 'cpus:4;mem:1000')
        .framework('f', ['ops'])
        .allocate()
        .launch('f', 'a', 'cpus:2;mem:1000'),
    ask: { frameworkId: 'f', wanted: res('cpus:1') },
    cause: 'DRF_ORDER',
    numbers: {
      ahead: [{ role: 'eng', frameworkId: 'g', share: 0.4, weight: 4 }],
      own: { role: 'ops', frameworkId: 'f', share: 0.2, weight: 1 },
    },
  },
  'another framework of the same role comes first': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:10;mem:10000')
        .framework('f')
        .allocate()
        .launch('f', 'a', 'cpus:1;mem:100')
        .framework('g'),
    ask: { agentId: 'a', frameworkId: 'f' },
    cause: 'DRF_ORDER',
    numbers: {
      ahead: [{ role: undefined, frameworkId: 'g', share: 0, weight: 1 }],
      own: { role: undefined, frameworkId: 'f', share: 0.1, weight: 1 },
    },
  },
  'a framework that has declined is not ranked ahead': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:10;mem:10000')
        .framework('f', ['ops'])
        .allocate()
        .launch('f', 'a', 'cpus:5;mem:100')
        .framework('g', ['eng'])
        .allocate()
        .decline('g', 'a', 60_000),
    ask: { frameworkId: 'f' },
    cause: 'AVAILABLE',
  },
  'frameworks that are drawn at random': {
    plant: () =>
      new ExplainCluster({ roleSorter: 'random', frameworkSorter: 'random' })
        .agent('a', 'cpus:10;mem:10000')
        .framework('f', ['ops'])
        .framework('g', ['eng']),
    ask: { frameworkId: 'f' },
    cause: 'DRF_ORDER',
    numbers: { isDrawn: true, ahead: [{ role: 'eng', frameworkId: 'g', share: 0, weight: 1 }] },
  },
  'no blocking reason': {
    plant: () => new ExplainCluster().agent('a', 'cpus:4;mem:4096').agent('b', 'cpus:1;mem:64'),
    ask: { wanted: res('cpus:2') },
    cause: 'AVAILABLE',
    numbers: { agents: 1, bestAgentId: 'a' },
    all: ['AVAILABLE', 'TOO_SMALL'],
  },
  'an agent about to be offered': {
    plant: () =>
      new ExplainCluster()
        .agent('a', 'cpus:4;mem:4096')
        .framework('f')
        .framework('g', ['eng'], { suppressed: ['eng'] }),
    ask: { agentId: 'a' },
    cause: 'AVAILABLE',
    numbers: { frameworks: 1 },
    says: /a.example will be offered to f in the next allocation/,
  },
  'an agent without candidate frameworks': {
    plant: () => new ExplainCluster().agent('a', 'cpus:4;mem:4096'),
    ask: { agentId: 'a' },
    cause: 'NOT_SUBSCRIBED',
    numbers: { frameworks: 0 },
  },
};

describe('offer explanations', () => {
  it.each(Object.entries(SITUATIONS))(
    'name the primary cause: %s',
    (_, { plant, ask, cause, numbers = {}, behind, all, says, first: step }) => {
      const answer = plant().ask(ask);
      const [first] = answer.reasons as [ExplainReason];
      expect(first.code, answer.summary).toBe(cause);
      expect(first).toMatchObject(numbers);
      if (behind !== undefined) expect(first.behind).toEqual(behind);
      if (all !== undefined) expect(answer.reasons.map(({ code }) => code)).toEqual(all);
      if (says !== undefined) expect(answer.summary).toMatch(says);
      if (step !== undefined) expect([answer.firstStep, ...answer.commands].join(' ')).toMatch(step);
      expectWellFormed(answer);
    },
  );

  it.each(Object.entries(SITUATIONS))('are identical when computed in slices: %s', (_, { plant, ask }) => {
    const planted = plant();
    const whole = planted.ask(ask);
    expect(planted.askInSlices(ask, () => false)).toEqual(whole);
    expect(planted.askInSlices(ask, () => true)).toEqual(whole);
  });

  it('reflect changes made between slices', () => {
    const planted = new ExplainCluster().framework('f');
    for (const id of ['a', 'b', 'c', 'd', 'e']) planted.agent(id, 'cpus:4;mem:4096');
    let pieces = 0;
    const answer = planted.askInSlices({ frameworkId: 'f', wanted: res('cpus:1') }, () => {
      pieces++;
      if (pieces === 4) planted.deactivate('a').do((allocator) => allocator.removeAgent('b'));
      return true;
    });
    expect(answer.findings.map(({ agentId, code }) => [agentId, code])).toEqual([
      ['c', 'AVAILABLE'],
      ['d', 'AVAILABLE'],
      ['e', 'AVAILABLE'],
      ['a', 'INACTIVE'],
    ]);
    expect(answer.agents).toBe(4);
    expect(answer.available).toBe(3);
    const gone = planted.askInSlices({ frameworkId: 'f' }, () => {
      planted.do((allocator) => allocator.removeFramework('f'));
      return true;
    });
    expect(gone.reasons[0]?.code).toBe('NOT_SUBSCRIBED');
  });

  it.each([
    { left: 'b1', joined: 'b2', offered: [] },
    { left: 'b2', joined: 'b1', offered: ['new'] },
  ])('do not apply the constraint result of a removed agent in $left to a new one in $joined', (racks) => {
    const planted = new ExplainCluster()
      .framework('f', ['*'], where('rack=b1'))
      .agent('old', 'cpus:4', rack(racks.left));
    planted.askInSlices({ frameworkId: 'f' }, () => {
      planted.allocator.removeAgent('old');
      return true;
    });
    planted.agent('new', 'cpus:4', rack(racks.joined));
    expect(planted.allocator.allocate(undefined, 0).offers.map(({ agentId }) => agentId)).toEqual(racks.offered);
  });

  it('handle a minimum with 200,000 alternatives', () => {
    const quantities = Array.from({ length: 200_000 }, () => ({ quantities: { cpus: { value: 8 } } }));
    const offerFilters = { '*': { min_allocatable_resources: { quantities } } };
    const planted = new ExplainCluster().framework('f', ['*'], { offerFilters }).agent('a', 'cpus:4');
    expect(planted.ask({ frameworkId: 'f' }).reasons[0]?.code).toBe('TOO_SMALL');
  });

  it('are tested by at least 60 scenarios, and at least two per code', () => {
    const causes = Object.values(SITUATIONS).map(({ cause }) => cause);
    expect(causes.length).toBeGreaterThanOrEqual(60);
    const counted = new Map<ExplainReasonCode, number>();
    for (const cause of causes) counted.set(cause, (counted.get(cause) ?? 0) + 1);
    expect([...counted].filter(([, count]) => count < 2)).toEqual([]);
    expect(counted.size).toBe(ALL_CODES.length);
  });
});

const ALL_CODES: readonly ExplainReasonCode[] = [
  'NO_AGENTS',
  'PAUSED',
  'NOT_SUBSCRIBED',
  'BACKPRESSURE',
  'OFFER_LIMIT',
  'SUPPRESSED',
  'UNREACHABLE',
  'DEACTIVATED',
  'DRAINING',
  'MAINTENANCE',
  'INACTIVE',
  'WHITELIST',
  'CAPABILITY',
  'REGION',
  'CONSTRAINT',
  'TOO_SMALL',
  'RESERVED',
  'OFFER_FRACTION',
  'IN_USE',
  'OFFERED',
  'QUOTA_LIMIT',
  'HEADROOM',
  'BELOW_MINIMUM',
  'FILTERED',
  'DRF_ORDER',
  'AVAILABLE',
];

it('does not mistake a framework for a role because of its name', () => {
  const cluster = new ExplainCluster().agent('a', 'cpus:4;mem:4096');
  cluster.framework('role manager', ['eng'], { suppressed: ['eng'] });
  expect(cluster.ask({ frameworkId: 'role manager' }).firstStep).toMatch(/^Framework role manager must send REVIVE/);
});

/** Asserts the invariants of every explain result. */
function expectWellFormed(answer: ExplainResult): void {
  expect(answer.reasons.length).toBeGreaterThan(0);
  expect(answer.firstStep).toMatch(/^[A-Z].*\.$/);
  expect(answer.summary).toMatch(/^\S.*\.$/);
  for (const text of [answer.summary, answer.firstStep, ...answer.reasons.map(({ message }) => message)])
    expect(text).not.toMatch(/undefined|NaN|Infinity|\[object/);
  const counted = answer.reasons.reduce((sum, { agents }) => sum + agents, 0);
  if (answer.findings.every(({ frameworkId }) => frameworkId === undefined)) expect(counted).toBe(answer.agents);
}
