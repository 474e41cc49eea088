/**
 * Finds idle reservations of other frameworks that keep an app from an agent. The master reports those of the app's own
 * role as free, because it offers them, but the scheduler never uses them.
 */
import { sh } from '../../base/text/shell-word.js';
import { containsRanges } from '../../offers/resources/resource-value.js';
import { Resources } from '../../offers/resources/resources.js';
import type { AppReport } from '../../services/api/reports.js';
import type { AppSpec } from '../../services/spec/app-spec.js';
import { fixedHostPortsOf } from '../../services/spec/app-traits.js';
import { volumeDiskOf } from '../../services/spec/network-volumes.js';
import type * as master from '../../wire/gen/master.js';
import type { WhyExplanation } from '../fields/health/problems.js';
import { foreignReservationsOf, formatReserved } from '../operations/reservations.js';
import { type ExplainClient, toEvidence } from './explanation.js';

/** The master's reasons for an agent that would suit the app if it had room. */
const SUITABLE = new Set(['AVAILABLE', 'DRF_ORDER', 'FILTERED', 'IN_USE', 'OFFERED', 'RESERVED', 'SUPPRESSED']);
const MAX_SHOWN = 3;

/** `placement` is the master's explanation, whose findings name the closest agents. */
export async function explainForeignReservations(
  client: Pick<ExplainClient, 'find'>,
  { spec, verdict }: AppReport,
  placement: WhyExplanation | undefined,
  signal: AbortSignal,
): Promise<WhyExplanation | undefined> {
  if (verdict.code !== 'unplaced') return undefined;
  const suitable = (placement?.findings ?? []).filter(({ code }) => SUITABLE.has(code));
  const explanations = await Promise.all(
    [...new Set(suitable.map(({ agent_id }) => agent_id.value))].map(async (reference) => {
      const found = await client.find({ kind: 'AGENTS', reference, limit: 1 }, { signal }).catch(() => undefined);
      const agent = found?.matches?.[0]?.agent_detail;
      return agent && describeBlockers(agent, spec);
    }),
  );
  return explanations.find(Boolean);
}

function describeBlockers(agent: master.Response_GetAgents_Agent, spec: AppSpec): WhyExplanation | undefined {
  const foreign = foreignReservationsOf(agent).filter(({ frameworkId }) => frameworkId !== undefined);
  const idle = foreign.filter(({ isInUse }) => !isInUse);
  const free = Resources.of(agent.total_resources ?? [])
    .subtract(Resources.of(agent.allocated_resources ?? []).unallocated())
    .subtract(Resources.sum(foreign.map(({ resources }) => resources)))
    .allocatableTo(spec.role)
    .filter(({ kind }) => !kind.isReservedForApp && !kind.revocable);
  const lacks = (resources: Resources) => countShortages(spec, free.add(resources));
  if (lacks(Resources.sum(idle.map(({ resources }) => resources))) > 0) return undefined;
  const shortages = lacks(Resources.empty);
  if (shortages === 0) return undefined;
  // If no single reservation ends a shortage, they cause it together.
  const decisive = idle.filter(({ resources }) => lacks(resources) < shortages);
  const blockers = decisive.length > 0 ? decisive : idle;
  const named = blockers.slice(0, MAX_SHOWN).map((one) => `${one.instanceId} (${formatReserved(one.resources)})`);
  const more = blockers.length > MAX_SHOWN ? ` and ${blockers.length - MAX_SHOWN} more` : '';
  const frameworkId = blockers[0]?.frameworkId ?? '';
  return toEvidence(
    `It would fit on ${agent.agent_info.hostname}, but framework ${frameworkId} keeps resources reserved there for ${named.join(', ')}${more}.`,
    {
      text: `Delete those apps in that framework once their data is copied. If the framework is removed, run "${sh`mesoctl framework unreserve ${frameworkId}`}".`,
      commands: [sh`mesoctl framework reservations ${frameworkId}`],
    },
  );
}

function countShortages(spec: AppSpec, free: Resources): number {
  const { cpus, gpus, mem } = spec;
  const disk = spec.disk + volumeDiskOf(spec);
  const amounts = Object.entries({ cpus, disk, gpus, mem }).filter(([name, amount]) => free.scalar(name) < amount);
  const ports = fixedHostPortsOf(spec).filter((port) => !containsRanges(free.ranges('ports'), [port, port]));
  return amounts.length + ports.length;
}
