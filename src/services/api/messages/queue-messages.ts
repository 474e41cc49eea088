/** Describes why a run waits. The problem list, `job queue`, `why job`, `top` and the web UI share these texts. Pure. */

import {
  formatCount,
  formatCountWithNoun,
  formatLocalDateTime,
  formatMegabytes,
  formatScalar,
} from '../../../base/text/format.js';
import { describeFeature } from '../../../wire/agent-features.js';
import { KEPT_TEXT } from '../../../wire/claims.js';
import type { ClaimProgress, QueuedRun, TaskSize, WaitReason } from '../../records/queues.js';
import { jobIdFromRunId, runIdFromTaskId } from '../../records/run-id.js';
import type { Advice } from '../../records/verdict.js';

const MAX_NAMED = 3;
export const RESOURCES = ['gpus', 'cpus', 'mem', 'disk'] as const;

const PRECEDENCE = {
  priority: 'which has a higher priority',
  app: 'because apps go before runs of the same priority',
  usage: 'whose account has used less recently',
  age: 'which has waited longer',
} as const;

const CLAIM_OBSTACLES = {
  pending: 'the master is choosing agents',
  'over-share': 'its role is above its fair share, so no agent is held for it',
  'no-agents': 'the master cannot hold agents for it',
} as const;

/** Whether the run cannot start even after all other work finishes, unless its definition or the cluster changes. */
export function canNeverStart({ needs, reason }: QueuedRun): boolean {
  if (reason.type === 'account-limit') return exceedsAccountLimit(needs, reason);
  if (reason.type === 'limit') return reason.isPermanent === true;
  return reason.type === 'too-large' || (reason.type === 'no-claims' && needs.isGang);
}

function exceedsAccountLimit(
  needs: QueuedRun['needs'],
  { limit, resource }: WaitReason & { type: 'account-limit' },
): boolean {
  return Math.round(1000 * (needs[resource] * (needs.isGang ? needs.count : 1) - limit)) > 0;
}

const QUOTA_STEPS = {
  'limit-used': 'Wait for other work of the role to finish, or ask for a higher limit.',
  'exceeds-limit': 'Request less, or ask for a higher limit.',
  'headroom-used': 'Wait for other tasks to finish, add agents, or ask for lower guarantees of the other roles.',
  'exceeds-headroom': 'Add agents, request less, or ask for lower guarantees of the other roles.',
} as const;

/** Returns advice for a workload that is blocked by its role's quota limit or by other roles' quota guarantees. */
export function adviseOnQuota(cause: keyof typeof QUOTA_STEPS): Advice {
  const isLimit = cause === 'limit-used' || cause === 'exceeds-limit';
  return { text: QUOTA_STEPS[cause], commands: [isLimit ? 'mesoctl quota list' : 'mesoctl role list'] };
}

/** Returns a phrase that follows the name of the job or run, such as "waits for render/k3x9ab". */
export function describeWaitReason({ needs, reason, role, since }: QueuedRun): string {
  const agents = needs.isGang ? formatCountWithNoun(needs.count, 'agent') : 'an agent';
  const need = `needs ${agents} with ${formatTaskSize(needs)}`;
  switch (reason.type) {
    case 'held':
      return `was suspended${reason.account === undefined ? '' : ` by ${reason.account}`}`;
    case 'parent':
      return `waits for ${formatFirst(reason.runIds.map(shortRunName))}`;
    case 'start-time':
      return `waits for its start time, ${formatLocalDateTime(reason.at / 1000).slice(0, 16)}`;
    case 'array-limit':
      return `runs at most ${formatCount(reason.limit)} of its indexes at a time`;
    case 'task-limit':
      return "waits because its account has reached its allowance of the cluster's limit on array and gang tasks";
    case 'account-limit': {
      const limit = formatTaskSize({ ...needs, [reason.resource]: reason.limit }, [reason.resource]);
      const verb = exceedsAccountLimit(needs, reason)
        ? 'needs more than'
        : "waits because its account's running and queued tasks take";
      return `${verb} the account limit of ${limit} in role ${reason.role}`;
    }
    case 'backoff':
      return `retries at ${formatTimeAfter(reason.until, since)}`;
    case 'secret':
    case 'volume':
      return `waits for a ${reason.type}: ${reason.message}`;
    case 'replacing':
      return 'waits until the run that it replaces has stopped';
    case 'behind':
      return `is behind ${shortRunName(reason.ahead)}, ${PRECEDENCE[reason.because]}`;
    case 'limit':
      return withCause(`would exceed a quota limit of role ${role}`, reason.message);
    case 'too-large':
      return `${need}, but ${describeShortage(reason, needs)}`;
    case 'claim':
      return `${need}: ${reason.isReclaiming ? "its role's lent guarantee is being returned, and " : ''}${describeClaim(reason, since)}`;
    case 'no-claims':
      return `${need}, but the leading master does not hold agents for waiting work: ${reason.message}`;
    case 'offers':
      return withCause('is waiting for an agent', reason.message);
    default:
      // The scheduler may be newer than this client.
      reason satisfies never;
      return 'is waiting';
  }
}

/**
 * Describes where and when the run is planned to start. Returns undefined if the run has no plan, or if its claim is
 * blocked by QUOTA_HEADROOM.
 */
export function describePlan(
  { estimatedStartAt, plan, reason }: QueuedRun,
  now: number,
  subject = 'It',
): string | undefined {
  // A plan would mislead for QUOTA_HEADROOM: the planner mistakes withheld resources for another framework's tasks.
  if (plan === undefined || (reason.type === 'claim' && reason.cause === 'QUOTA_HEADROOM')) return undefined;
  const { hosts, lacking, sparesGpus, yieldsTo } = plan;
  const reserve = sparesGpus === true ? ', where the free CPUs or memory are kept for GPUs' : '';
  const obstacle = lacking.length > 0 ? `, where it waits for ${lacking.join(' and ')}` : reserve;
  const named = `${hosts.slice(0, MAX_NAMED).join(', ')}${hosts.length > MAX_NAMED ? ' and others' : ''}`;
  const yields =
    yieldsTo === undefined ? '' : ` An earlier start would make ${shortRunName(yieldsTo)} miss its estimate.`;
  const start =
    estimatedStartAt === undefined
      ? 'Its start is unknown, because it depends on work with no known end.'
      : `It starts by ${formatStartBy(estimatedStartAt, now)}.`;
  return `${subject} is planned on ${named}${obstacle}.${yields} ${start}`;
}

/** Formats an estimated start time, rounded up to a minute because the estimate is an upper bound. */
function formatStartBy(at: number, now: number): string {
  return formatTimeAfter(Math.ceil(at / 60_000) * 60_000, now);
}

/** Formats the amounts that are not zero, such as "8 gpus, 2 cpus, 4G mem". */
export function formatTaskSize(size: TaskSize, names = RESOURCES.filter((name) => size[name] > 0)): string {
  return names
    .map((name) => `${(name === 'mem' || name === 'disk' ? formatMegabytes : formatScalar)(size[name])} ${name}`)
    .join(', ');
}

/** Shortens the id of a run to the JOB/RUN that commands accept. Other names are returned unchanged. */
export function shortRunName(id: string): string {
  if (runIdFromTaskId(`${id}.1`) !== id) return id;
  return `${jobIdFromRunId(id)}/${id.split(/[.-]/).at(-1)}`;
}

function describeShortage(reason: WaitReason & { type: 'too-large' }, needs: TaskSize): string {
  const { agents, largest, missingFeature, suitable } = reason;
  if (missingFeature) return `no agent has all features that it needs, such as ${describeFeature(missingFeature)}`;
  if (suitable === 0) return 'no active agent meets its constraints';
  if (agents > 0) return `only ${formatCountWithNoun(agents, 'agent')} could run it`;
  const lacking = RESOURCES.filter((name) => largest[name] < needs[name]);
  return `no agent has ${lacking.length === 0 ? 'all of that' : `more than ${formatTaskSize(largest, lacking)}`}`;
}

function describeClaim(progress: ClaimProgress, since: number): string {
  const { awaited, cause, held, isRoleWithinShare, message, state } = progress;
  if (isRoleWithinShare)
    return 'task launch or another framework of its role uses less and goes first, so no agent is held for it';
  const hasObstacle = state === 'holding' && cause !== undefined;
  if ((state === 'no-agents' || hasObstacle) && message) return message;
  if (state === 'pending' && cause === undefined && message) return `the request to hold agents failed: ${message}`;
  if (state !== 'holding') return CLAIM_OBSTACLES[state];
  if (held === 0 && awaited.length === 0) return CLAIM_OBSTACLES.pending;
  const busy = awaited.map(({ expectedAt, host, isKeptForReplacement, taskIds }) => {
    if (isKeptForReplacement) return `the free resources of ${host} are ${KEPT_TEXT}`;
    const names = [...new Set(taskIds.map((id) => shortRunName(runIdFromTaskId(id) ?? id)))];
    const when =
      expectedAt === undefined ? 'has room once tasks finish' : `is free by ${formatTimeAfter(expectedAt, since)}`;
    return `${host} ${when}${names.length === 0 ? '' : ` (${formatFirst(names)})`}`;
  });
  return formatFirst(held === 0 ? busy : [`${held} ${held === 1 ? 'is' : 'are'} held`, ...busy]);
}

/** Formats a local time. The date is omitted if it is that of `since`. */
function formatTimeAfter(at: number, since: number): string {
  const text = formatLocalDateTime(at / 1000);
  return text.slice(formatLocalDateTime(since / 1000).startsWith(text.slice(0, 10)) ? 11 : 0, 16);
}

function formatFirst(items: readonly string[]): string {
  const more = items.length > MAX_NAMED ? ` and ${formatCount(items.length - MAX_NAMED)} more` : '';
  return `${items.slice(0, MAX_NAMED).join(', ')}${more}`;
}

function withCause(text: string, cause: string | undefined): string {
  return cause ? `${text}: ${cause}` : text;
}
