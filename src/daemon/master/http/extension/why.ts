/**
 * WHY of the extension API: converts the call to an allocator query and the result to wire format. An unknown framework
 * or agent is a 404, never "no offers". Source: mesoctl/api.proto, `Why`.
 *
 * A query takes about 100 ms on a large cluster. Queries therefore run one at a time, in slices of `SLICE_MS`, so that
 * they cannot starve the core. Both the queue length and the waiting time are limited.
 */
import type { Clock, Instant } from '../../../../base/clock.js';
import { isRejection, type Rejection, reject } from '../../../../base/rejection.js';
import { formatAgeSince } from '../../../../base/text/format.js';
import type {
  ExplainEntry,
  ExplainQuery,
  ExplainReason,
  ExplainResult,
  ExplainViewer,
  IncrementalExplain,
  ResourceHolder,
  ShareRank,
} from '../../../../offers/explain/types.js';
import { Resources } from '../../../../offers/resources/resources.js';
import { validateResources } from '../../../../offers/resources/validation.js';
import { shareOf } from '../../../../security/rules/shares.js';
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import { isRecentFailure } from '../../core/model/task-evidence.js';
import type { MasterView } from '../../core/model/view.js';
import { createExplainMasterState } from '../../core/read/explain-context.js';
import { adviseOnRefusal } from '../../problems/framework-symptoms.js';
import type { MasterHandlerContext } from '../handler-context.js';
import { withSharing } from './why-sharing.js';

export type WhyContext = Pick<MasterHandlerContext, 'clock' | 'leader' | 'view' | 'explainInSlices'>;

const SLICE_MS = 4;
/** Work units between clock checks. A unit takes a few microseconds, and reading the clock about a tenth of one. */
const UNITS_PER_CLOCK_CHECK = 32;
/** Deadline of a query, including its time in the queue. */
const DEADLINE_MS = 10_000;
/** Maximum number of queued and running queries. A user or UI has only one or two in flight. */
const MAX_QUERIES = 32;

const BUSY = reject('unavailable', `Too many pending WHY queries (limit ${MAX_QUERIES}): try again later`);
const TIMED_OUT = reject(
  'unavailable',
  `The master is too busy to answer within ${DEADLINE_MS / 1000} s: try again later`,
);
const LEADER_CHANGED = reject('unavailable', 'The leader changed during the request: try again');

const OTHER_ROLE = reject(
  'forbidden',
  'Explaining offers requires permission to view all roles and frameworks, unless the query names a role that the account may view',
);

/** A caller that may not view the whole cluster. Callers with the same `owner` share one limit on queued queries. */
interface RestrictedCaller {
  readonly owner: string;
  readonly viewer: ExplainViewer;
}

/**
 * Handles a validated WHY call (wire/validation/extension-call). `isDisconnected` returns whether the client has disconnected.
 */
export type WhyHandler = (
  context: WhyContext,
  call: api.Call_Why,
  isDisconnected: () => boolean,
  restricted?: RestrictedCaller,
) => Promise<api.Response_Why | Rejection>;

/** Creates a master's WHY handler with its queue. */
export function createWhyHandler(): WhyHandler {
  /** The owner of each queued or running query. */
  const owners: (string | undefined)[] = [];
  let last: Promise<unknown> = Promise.resolve();
  return async (context, call, isDisconnected, restricted) => {
    const { owner, viewer } = restricted ?? {};
    if (viewer !== undefined && (call.role === undefined || !viewer.seesRole(call.role))) return OTHER_ROLE;
    const own = owners.filter((other) => other === owner).length;
    if (owners.length >= MAX_QUERIES || (owner !== undefined && own >= shareOf(MAX_QUERIES, owners.length - own)))
      return BUSY;
    owners.push(owner);
    const untilMs = context.clock.now().monotonicMs + DEADLINE_MS;
    const result = last.then(() =>
      explainOffers(context, call, viewer, () => abortReasonOf(context, untilMs, isDisconnected)),
    );
    last = result.catch(() => undefined).finally(() => owners.shift());
    return await result;
  };
}

function abortReasonOf(context: WhyContext, untilMs: number, isDisconnected: () => boolean): Rejection | undefined {
  if (isDisconnected() || context.leader().kind !== 'leading') return LEADER_CHANGED;
  return context.clock.now().monotonicMs > untilMs ? TIMED_OUT : undefined;
}

async function explainOffers(
  context: WhyContext,
  call: api.Call_Why,
  viewer: ExplainViewer | undefined,
  findAbortReason: () => Rejection | undefined,
): Promise<api.Response_Why | Rejection> {
  const view = context.view();
  const first = findAbortReason() ?? queryOf(view, call);
  if (isRejection(first)) return first;
  const work = context.explainInSlices({ ...first, viewer }, context.clock.now(), createExplainMasterState(view));
  for (let resumedAt: Instant | undefined; ; resumedAt = context.clock.now()) {
    const result = runSlice(context.clock, work, resumedAt);
    if (result !== undefined) {
      const [query, now] = [{ ...first, viewer }, context.clock.now()];
      return withRefusal(withSharing(describeResult(result), view, query, now), view, query, now);
    }
    await new Promise((resolve) => setImmediate(resolve));
    if (context.view() !== view) return LEADER_CHANGED;
    // The queried framework or agent may have been removed between slices.
    const stop = findAbortReason() ?? queryOf(view, call);
    if (isRejection(stop)) return stop;
  }
}

/** Puts a recent refusal of the queried framework first, because no offer helps while its requests are refused. */
function withRefusal(result: api.Response_Why, view: MasterView, query: ExplainQuery, now: Instant): api.Response_Why {
  const { frameworkId, viewer } = query;
  if (frameworkId === undefined) return result;
  const latest = [...view.taskEvidence.failures.values()].findLast(
    (group) =>
      group.frameworkId === frameworkId &&
      group.refused !== undefined &&
      isRecentFailure(group, now.unixMs / 1000) &&
      viewer?.seesOffer({ frameworkId, role: group.role ?? '' }) !== false,
  );
  if (latest === undefined) return result;
  const { at, message = '', refused, taskId } = latest;
  const age = formatAgeSince(at, now.unixMs / 1000);
  const { commands, text } = adviseOnRefusal(frameworkId);
  return {
    ...result,
    summary: `The master refused the ${refused} ${taskId} ${age} ago: ${message.replace(/\.$/, '')}. ${result.summary}`,
    first_step: `${text} About its offers: ${result.first_step}`,
    commands: [...commands, ...(result.commands ?? [])],
  };
}

function runSlice(clock: Clock, work: IncrementalExplain, resumedAt: Instant | undefined): ExplainResult | undefined {
  const endMs = clock.now().monotonicMs + SLICE_MS;
  let next = work.next(resumedAt);
  for (let units = 1; next.done !== true; units++) {
    if (units % UNITS_PER_CLOCK_CHECK === 0 && clock.now().monotonicMs >= endMs) return undefined;
    next = work.next(undefined);
  }
  return next.value;
}

function queryOf(view: MasterView, call: api.Call_Why): ExplainQuery | Rejection {
  const wire = call.resources ?? [];
  const frameworkId = call.framework_id?.value;
  const agentId = call.agent_id?.value;
  const wanted = validateResources(wire) ?? Resources.of(wire);
  if (isRejection(wanted)) return wanted;
  if (frameworkId !== undefined && !view.frameworks.has(frameworkId) && !view.completedFrameworks.has(frameworkId))
    return reject('not-found', `framework ${frameworkId} not found`);
  if (agentId !== undefined && !isKnownAgent(view, agentId)) return reject('not-found', `agent ${agentId} not found`);
  return {
    frameworkId,
    agentId,
    role: call.role,
    wanted,
    constraints: call.constraints,
    hasLimits: Object.keys(call.limits ?? {}).length > 0,
    listed: call.max_findings,
  };
}

function isKnownAgent({ agents, recoveredAgents, unreachableAgents }: MasterView, agentId: string): boolean {
  return agents.has(agentId) || recoveredAgents.has(agentId) || unreachableAgents.has(agentId);
}

function describeResult(result: ExplainResult): api.Response_Why {
  return {
    summary: result.summary,
    reasons: result.reasons.map(describeReason),
    first_step: result.firstStep,
    commands: [...result.commands],
    agents: result.agents,
    available: result.available,
    findings: result.findings.map(describeFinding),
  };
}

function describeReason(reason: ExplainReason): api.Response_Reason {
  return {
    code: reason.code,
    message: reason.message,
    agents: reason.agents,
    best_agent_id: idOf(reason.bestAgentId),
    best_hostname: reason.bestHostname,
    best_available: reason.bestAvailable?.toWire(),
    behind: [...reason.behind],
    frameworks: reason.frameworks,
    shortages: reason.shortages?.map((shortage) => ({ ...shortage })),
    holders: reason.holders?.map(describeHolder),
    role: reason.role,
    since: seconds(reason.sinceUnixMs),
    until: seconds(reason.untilUnixMs),
    offer_id: idOf(reason.offerId),
    constraint: reason.constraint,
    capability: reason.capability,
    lacked_by: reason.lackedBy,
    state: reason.state,
    region: reason.region,
    master_region: reason.masterRegion,
    ahead: reason.ahead?.map(describeShareRank),
    own: reason.own === undefined ? undefined : describeShareRank(reason.own),
    own_offer: reason.isOwn,
    drawn: reason.isDrawn,
    outstanding: reason.outstanding,
    max_offers: reason.maxOffers,
    fraction: reason.fraction,
  };
}

function describeHolder(holder: ResourceHolder) {
  return {
    framework_id: idOf(holder.frameworkId),
    framework_name: holder.frameworkName,
    role: holder.role,
    resources: holder.resources.toWire(),
    offer_id: idOf(holder.offerId),
    since: seconds(holder.sinceUnixMs),
    until: seconds(holder.untilUnixMs),
    held_until: seconds(holder.heldUntilUnixMs),
  } satisfies api.Response_Holder;
}

function describeShareRank({ role, frameworkId, frameworkName, share, weight }: ShareRank): api.Response_Standing {
  return { role, framework_id: { value: frameworkId }, framework_name: frameworkName, share, weight };
}

function describeFinding(finding: ExplainEntry): api.Response_Finding {
  return {
    agent_id: { value: finding.agentId },
    hostname: finding.hostname,
    framework_id: idOf(finding.frameworkId),
    framework_name: finding.frameworkName,
    role: finding.role,
    code: finding.code,
    message: finding.message,
    behind: [...finding.behind],
  };
}

function idOf(value: string | undefined): { value: string } | undefined {
  return value === undefined ? undefined : { value };
}

function seconds(unixMs: number | undefined): number | undefined {
  return unixMs === undefined ? undefined : unixMs / 1000;
}
