/** Apps, agents and offers for tests of placement: three agents, one without a rack, one in r1, one in r2. */
import { seededRandom } from '../../../../src/base/random.js';
import { isRejection } from '../../../../src/base/rejection.js';
import { parseAttributes } from '../../../../src/offers/resources/attributes.js';
import { matchOffersInTimeSlices } from '../../../../src/services/placement/matching/match-offers.js';
import type {
  PlacementDemand,
  PlacementInput,
  PlacementResult,
  WaitingTask,
} from '../../../../src/services/placement/placement.js';
import type { SchedulerAgent } from '../../../../src/services/placement/scheduler-agent.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import type * as mesos from '../../../../src/wire/gen/mesos.js';
import { appSpec as specOf } from '../../../sim/services/specs.js';

export const VERSION = '2026-01-02T10:00:00.000Z';

/** Builds an app that runs `sleep 1000` with 0.5 CPUs. */
export function appSpec(changes: Partial<AppSpec> = {}): AppSpec {
  return specOf('/w', changes);
}

export function demandOf(spec: AppSpec, count: number, changes: Partial<PlacementDemand> = {}): PlacementDemand {
  const waiting = Array.from({ length: count }, (_, i): WaitingTask => {
    const instanceId = `${spec.id.slice(1).replaceAll('/', '_')}.instance-${i}`;
    return { taskId: `${instanceId}._app.1`, instanceId, since: i, isReplacement: false };
  });
  return { id: spec.id, spec, configId: VERSION, waiting, placed: [], launching: 0, ...changes };
}

export interface AgentOptions {
  readonly cpus?: number;
  readonly mem?: number;
  readonly gpus?: number;
  /** Attributes in the syntax of `--attributes`. */
  readonly attributes?: string;
  readonly role?: string;
  readonly region?: string;
  readonly ports?: readonly [number, number];
}

export function attributesOf(text: string): mesos.Attribute[] {
  const attributes = parseAttributes(text);
  if (isRejection(attributes)) throw new Error(attributes.message);
  return attributes;
}

export function offerOf(name: string, options: AgentOptions = {}): mesos.Offer {
  const { attributes = '', cpus = 4, gpus = 0, mem = 4096, ports = [31_000, 31_099], region, role = '*' } = options;
  const allocation_info = { role };
  const scalar = (resource: string, value: number): mesos.Resource => {
    return { name: resource, type: 'SCALAR', scalar: { value }, allocation_info };
  };
  const range = { begin: ports[0], end: ports[1] };
  return {
    id: { value: `offer-${name}` },
    framework_id: { value: 'marathon' },
    agent_id: { value: name },
    hostname: `${name}.lan`,
    resources: [
      scalar('cpus', cpus),
      scalar('mem', mem),
      scalar('disk', 10_000),
      ...(gpus > 0 ? [scalar('gpus', gpus)] : []),
      { name: 'ports', type: 'RANGES', ranges: { range: [range] }, allocation_info },
    ],
    attributes: attributesOf(attributes),
    allocation_info,
    ...(region === undefined ? {} : { domain: { fault_domain: { region: { name: region }, zone: { name: 'z' } } } }),
  };
}

export function threeOffers(options: AgentOptions = {}): mesos.Offer[] {
  return [
    offerOf('a1', options),
    offerOf('a2', { attributes: 'rack:r1', ...options }),
    offerOf('a3', { attributes: 'rack:r2', ...options }),
  ];
}

export function schedulerAgentsOf(
  offers: readonly mesos.Offer[],
  changes: Partial<SchedulerAgent> = {},
): Map<string, SchedulerAgent> {
  return new Map(
    offers.map(({ agent_id, attributes = [], hostname }) => {
      return [agent_id.value, { id: agent_id.value, host: hostname, isDraining: false, attributes, ...changes }];
    }),
  );
}

export function passInput(
  demands: readonly PlacementDemand[],
  offers: readonly mesos.Offer[],
  changes: Partial<PlacementInput> = {},
): PlacementInput {
  return {
    offers,
    demands,
    agents: schedulerAgentsOf(offers),
    random: seededRandom(1),
    at: 1_000_000,
    isPortCoolingDown: () => false,
    maxLaunching: 1_000,
    ...changes,
  };
}

/** Runs a placement pass to completion. */
export function matchOffers(input: PlacementInput): PlacementResult {
  const pass = matchOffersInTimeSlices(input);
  for (;;) {
    const { done, value } = pass.next();
    if (done === true) return value;
  }
}
