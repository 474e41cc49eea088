/** Formats explain reasons as sentences with a recommended first step, written for an on-call operator. Pure. */

import { formatCountWithNoun, formatElapsedMs, formatShare, shortId } from '../../base/text/format.js';
import { sh } from '../../base/text/shell-word.js';
import { isBuiltInFrameworkId } from '../../wire/app-reservations.js';
import { describeFrameworkName } from '../../wire/framework-names.js';
import { STUCK_AGENT_REMEDY } from '../../wire/launch-wait.js';
import { formatAmounts, formatExactAmounts } from '../resources/amount-text.js';
import { fromMilli } from '../resources/resource-value.js';
import { Resources } from '../resources/resources.js';
import type {
  ExplainQuery,
  ExplainReasonCode,
  ReasonDetail,
  ResourceHolder,
  ResourceShortfall,
  ShareRank,
} from './types.js';

/** The data needed to format one reason. */
export interface ReasonMessageContext {
  readonly detail: ReasonDetail;
  readonly agents: number;
  /** Number of frameworks with this reason. Set only for a query about one agent. */
  readonly frameworks: number | undefined;
  /** Whether the message concerns one agent, which is then named instead of counted. */
  readonly isSingle: boolean;
  /** Hostname or id of the representative agent. */
  readonly best: string;
  readonly nowUnixMs: number;
  /** Display name of the queried framework or role. */
  readonly subjectName: string;
  /** True if `subjectName` names a role rather than a framework. */
  readonly isRole?: boolean | undefined;
  readonly frameworkId: string | undefined;
  /** OFFERED: the number of the agents on which the queried framework itself holds an offer. */
  readonly ownOffers?: number | undefined;
}

const TURNS_ADVICE =
  ' While batch work runs, the master collects resources for a framework up to its fair share. For more, give its role a quota guarantee.';

/** Short labels for the per-reason agent counts in the summary. */
export const REASON_LABELS: Readonly<Partial<Record<ExplainReasonCode, string>>> = {
  AVAILABLE: 'free',
  DRF_ORDER: 'free, others first',
  FILTERED: 'recently declined',
  NOT_REQUESTED: 'not requested',
  OFFERED: 'offered to others',
  CLAIMED: 'held for a claim',
  IN_USE: 'in use',
  BELOW_MINIMUM: 'below the minimum offer',
  HEADROOM: 'held for quota guarantees',
  QUOTA_LIMIT: 'over quota',
  MAINTENANCE: 'in maintenance',
  DRAINING: 'draining',
  DEACTIVATED: 'deactivated',
  FULL: 'full',
  INACTIVE: 'not active',
  WHITELIST: 'not on the whitelist',
  UNREACHABLE: 'unreachable',
  CONSTRAINT: 'excluded by constraints',
  RESERVED: 'reserved for others',
  OFFER_FRACTION: 'too small for one offer',
  OFFER_LIMIT: 'blocked by the offer limit',
  CAPABILITY: 'with a capability mismatch',
  REGION: 'in another region',
  TOO_SMALL: 'too small',
};

export function formatReason(context: ReasonMessageContext): string {
  const { detail, subjectName } = context;
  const agents = countedOf(context);
  const best = bestOf(context);
  const is = context.isSingle ? 'is' : 'are';
  switch (detail.code) {
    case 'NO_AGENTS':
      return 'no agent is registered';
    case 'PAUSED':
      return 'offers are paused: the new leader is waiting for agents to re-register';
    case 'NOT_SUBSCRIBED':
      if (detail.state === undefined) return unsubscribedSentence(context);
      return `${untakenText(context)}${inactiveFrameworkText(context)}`;
    case 'BACKPRESSURE':
      return `${untakenText(context)}${subjectName} reads its events too slowly: no offers until it has caught up`;
    case 'OFFER_LIMIT':
      return `${untakenText(context)}${offerLimitText(context)}`;
    case 'SUPPRESSED':
      return `${untakenText(context)}${subjectName} suppressed offers${detail.role === undefined || subjectName === `role ${detail.role}` ? '' : ` for role ${detail.role}`}`;
    case 'UNREACHABLE':
      return `${agents} cannot be reached: ${best} ${UNAVAILABLE_TEXTS[detail.state ?? ''] ?? 'is unreachable'}${forText(detail.sinceUnixMs, context)}`;
    case 'DEACTIVATED':
      return `${agents} ${is} deactivated by an operator${forText(detail.sinceUnixMs, context)}${named(context)}`;
    case 'DRAINING':
      return `${agents} ${detail.state === 'DRAINED' ? `${is} drained` : `${is} draining`}${forText(detail.sinceUnixMs, context)}${named(context)}`;
    case 'MAINTENANCE':
      return `${agents} ${is} down for maintenance${named(context)}${untilText(detail, context)}`;
    case 'FULL':
      if (detail.state === 'STUCK')
        return `${agents} ${context.isSingle ? 'accepts' : 'accept'} no tasks, because ${best} is stuck`;
      return `${agents} ${context.isSingle ? 'accepts' : 'accept'} no tasks because of resource pressure: on ${best} ${detail.state}`;
    case 'INACTIVE':
      return `${agents} ${is} not active${named(context)}`;
    case 'WHITELIST':
      return `${agents} ${is} not on the master's whitelist${named(context)}`;
    case 'CAPABILITY':
      return capabilitySentence(context, agents);
    case 'REGION':
      return `${agents} ${is} in another region: ${best} ${context.isSingle ? 'is ' : ''}in ${detail.region}, the master in ${detail.masterRegion}`;
    case 'CONSTRAINT':
      return `${agents} ${is} excluded by offer constraints: ${best} fails ${detail.constraint ?? 'all of them'}`;
    case 'TOO_SMALL':
      if (detail.hasNoRevocable === true)
        return `${agents} ${context.isSingle ? 'has' : 'have'} no revocable resources`;
      return `${agents} ${is} too small even when idle: ${nearest(context)} has ${formatShortfalls(detail.shortages)}`;
    case 'RESERVED':
      return `${agents} ${context.isSingle ? 'has' : 'have'} enough resources only with ${detail.holders?.some(isForApps) ? 'the reservations of apps or other roles' : "other roles' reservations"}${holdersText(detail.holders, `: ${best} reserves `)}`;
    case 'OFFER_FRACTION':
      return `one offer holds at most ${formatShare(detail.fraction ?? 1)} of an agent: on ${context.isSingle ? context.best : `the closest match, ${context.best},`} that is ${formatShortfalls(detail.shortages)}`;
    case 'IN_USE':
      return `${agents} ${is} in use: ${nearest(context)} has only ${formatShortfalls(detail.shortages)}${usedText(detail.holders)}${lentText(detail.lent)}`;
    case 'OFFERED':
      return offeredSentence(context, agents, is);
    case 'CLAIMED':
      return `${agents} ${is} held for waiting work${claimText(detail.holders?.[0], best)}`;
    case 'QUOTA_LIMIT':
      return `the quota limit of role ${detail.role} leaves ${limitText(detail.shortages)}`;
    case 'HEADROOM':
      return `free resources are held for unmet quota guarantees${holdersText(detail.holders, ': ')}; that leaves ${formatShortfalls(detail.shortages)}`;
    case 'BELOW_MINIMUM':
      return `${agents} ${context.isSingle ? 'has' : 'have'} less free than the minimum offer: ${best} has ${formatShortfalls(detail.shortages)}`;
    case 'FILTERED':
      return filteredSentence(context, agents);
    case 'NOT_REQUESTED':
      return `${agents} ${context.isSingle ? 'has' : 'have'} free resources${named(context)}, but ${subjectName} has not requested them or has declined them`;
    case 'DRF_ORDER':
      return orderSentence(context, agents, is);
    case 'AVAILABLE':
      return context.frameworks === undefined
        ? `${agents} ${is} available${named(context)}: an offer follows in the next allocation`
        : `${agents} will be offered to ${subjectName} in the next allocation`;
  }
}

const UNAVAILABLE_TEXTS: Readonly<Record<string, string>> = {
  UNREACHABLE: 'has been UNREACHABLE',
  DISCONNECTED: 'has been DISCONNECTED',
  RECOVERED: 'has not re-registered with the new leader',
  REACTIVATED: 'was drained and must re-register',
};

/** Returns the recommended next step as a sentence, with commands to paste. */
export function recommendedStepFor(
  context: ReasonMessageContext,
  query: ExplainQuery,
): { readonly text: string; readonly commands: string[] } {
  const { detail, best, subjectName } = context;
  const onAgent = [sh`mesoctl agent show ${best}`];
  switch (detail.code) {
    case 'NO_AGENTS':
      return step('Start an agent on a machine that can reach the masters.', 'mesoctl agent join HOST:5050');
    case 'PAUSED':
      return step(
        'Wait: offers resume when enough agents have re-registered. Check which are missing.',
        'mesoctl agent list',
      );
    case 'NOT_SUBSCRIBED':
      if (context.frameworks !== undefined)
        return step('The agent is healthy, but no framework wants offers now.', 'mesoctl framework list');
      return detail.state === undefined
        ? step('Start a framework, or subscribe an existing one to the role.', 'mesoctl framework list')
        : absentStep(context);
    case 'BACKPRESSURE':
      return step(
        `Check the scheduler of ${subjectName}: it must read its event stream.`,
        showFramework(context.frameworkId),
      );
    case 'OFFER_LIMIT':
      return step(
        `${subjectOf(context)} must accept or decline an offer it holds; the masters' --max-offers-per-framework sets the limit.`,
        'mesoctl offer list',
        showFramework(context.frameworkId),
      );
    case 'SUPPRESSED':
      return step(`${subjectOf(context)} must send REVIVE to get offers again.`, showFramework(context.frameworkId));
    case 'UNREACHABLE':
      return step(
        `Start the agent on ${best} if it is not running (mesoctl agent join); otherwise check its connection to the masters.`,
        ...onAgent,
      );
    case 'DEACTIVATED':
    case 'DRAINING':
      return detail.code === 'DEACTIVATED' || detail.state === 'DRAINED'
        ? step(`Reactivate ${best} when it is ready for tasks (REACTIVATE_AGENT).`, ...onAgent)
        : step(
            `Wait until the tasks on ${best} have terminated and their frameworks have acknowledged that, then reactivate it.`,
            sh`mesoctl task list --filter host==${best}`,
          );
    case 'MAINTENANCE':
      // There is no command to suggest, because the agent of a machine that is down has been removed.
      return step(`Bring ${best} up when its maintenance is over (STOP_MAINTENANCE).`);
    case 'FULL':
      if (detail.state === 'STUCK') return step(STUCK_AGENT_REMEDY, ...onAgent);
      return step(
        `Free up the exhausted resource on ${best}, or kill the task that consumes it; offers resume automatically.`,
        ...onAgent,
      );
    case 'INACTIVE':
      return step(`Find out why ${best} is not active.`, ...onAgent);
    case 'WHITELIST':
      return step(`Add ${best} to the --whitelist file, which is reloaded every 5 seconds.`);
    case 'CAPABILITY':
      if (detail.capability === 'TEAMS')
        return step(
          `The role belongs to a team, which ${best} cannot confine. Upgrade it, and run it as root with --switch-user and the default --isolation.`,
          ...onAgent,
        );
      return detail.lackedBy === 'agent'
        ? step(`Upgrade ${best}: it must support ${detail.capability}.`, ...onAgent)
        : step(`${subjectOf(context)} must subscribe with the capability ${detail.capability}.`);
    case 'REGION':
      return step(`${subjectOf(context)} must subscribe with the capability REGION_AWARE.`);
    case 'CONSTRAINT':
      return step('Loosen the offer constraints, or give an agent the required attributes.', ...onAgent);
    case 'TOO_SMALL':
      if (detail.hasNoRevocable === true)
        return step('Request non-revocable resources, or start agents with --oversubscribed-resources.');
      return step(`Request at most ${atMost(detail.shortages)}, or add a larger agent.`, 'mesoctl agent list');
    case 'RESERVED':
      if (detail.holders?.length && detail.holders.every(isForApps))
        return step('Request less, add an agent, or delete volumes that apps no longer need.', 'mesoctl volume list');
      return step(
        `Use the role ${detail.holders?.find((holder) => !isForApps(holder))?.role ?? 'of the reservation'}, or unreserve the resources on ${best}.`,
        ...onAgent,
      );
    case 'OFFER_FRACTION':
      return step(
        `Request at most ${atMost(detail.shortages)}, accept two offers from one agent together, or raise the masters' --max-offer-fraction.`,
        ...onAgent,
      );
    case 'IN_USE':
      if (isHeldByIdleExecutors(detail))
        return step(
          `Executors without tasks hold the missing resources on ${best}. Have their framework shut them down (SHUTDOWN), or tear the framework down.`,
          ...onAgent,
        );
      return step(
        `Wait for tasks to finish, or free ${missingText(detail.shortages)} on ${best}.${detail.getsTurns ? TURNS_ADVICE : ''}`,
        sh`mesoctl task list --filter host==${best}`,
      );
    case 'OFFERED':
      return offeredStep(context);
    case 'CLAIMED':
      return step(
        detail.holders?.[0]?.keptFor === undefined
          ? `Wait until the work that has claimed ${best} has run, or add agents.${detail.getsTurns ? TURNS_ADVICE : ' A role with a quota guarantee goes first.'}`
          : 'Wait until that framework has launched or its time is up, which takes at most 6 minutes for a replacement. A quota guarantee takes precedence.',
        'mesoctl offer claims',
        sh`mesoctl task list --filter host==${best}`,
      );
    case 'QUOTA_LIMIT':
      return step(
        `Raise the limit of role ${detail.role}${raisedText(detail.shortages)}${orFree(detail.shortages)}.`,
        'mesoctl role list',
      );
    case 'HEADROOM':
      return step(
        `Add agents, or lower the ${detail.holders?.[0] === undefined ? 'guarantees of other roles' : `guarantee of role ${detail.holders[0].role}`}.`,
        'mesoctl role list',
      );
    case 'BELOW_MINIMUM':
      return step(`Wait for tasks to finish on ${best}, or lower --min-allocatable-resources.`, ...onAgent);
    case 'FILTERED':
      return step(
        `Wait${untilText(detail, context)}, or have the framework send REVIVE.${detail.getsTurns ? TURNS_ADVICE : ''}`,
      );
    case 'NOT_REQUESTED':
      return step(
        `${subjectOf(context)} gets only the offers that it requests. If its work waits, check what that work requires.`,
        showFramework(context.frameworkId),
      );
    case 'DRF_ORDER':
      return detail.isDrawn === true
        ? step('Wait: frameworks are chosen at random by weight.', 'mesoctl role list')
        : step("Wait, or raise the role's weight to move it up in the fair-share order.", 'mesoctl role list');
    case 'AVAILABLE':
      if (detail.absentResource !== undefined) return unusableOfferStep(context, 'The next offer');
      return query.frameworkId === undefined && !query.wanted.isEmpty
        ? step('No action needed: launch the task.')
        : step('No action needed: an offer follows within the allocation interval.');
  }
}

function isHeldByIdleExecutors({ holders = [], shortages = [] }: ReasonDetail): boolean {
  const idle = Resources.sum(holders.flatMap((holder) => holder.idle ?? []));
  return !idle.isEmpty && shortages.every(({ lacks, name }) => fromMilli(idle.quantityMilli(name)) >= lacks);
}

function absentStep({ detail, subjectName, frameworkId }: ReasonMessageContext): {
  readonly text: string;
  readonly commands: string[];
} {
  const command = showFramework(frameworkId);
  if (detail.state === 'DETACHED')
    return step('No action needed: the framework has already launched its only task.', command);
  if (detail.state === 'COMPLETED' || detail.state === 'REMOVING')
    return step('The framework was removed permanently: start its scheduler as a new framework.', command);
  return step(`Check the scheduler of ${subjectName}: it must subscribe again.`, command);
}

/** Returns the command that shows a framework. It uses the short id, because names may contain spaces. */
function showFramework(frameworkId: string | undefined): string {
  return frameworkId === undefined ? 'mesoctl framework list' : sh`mesoctl framework show ${shortId(frameworkId)}`;
}

function step(text: string, ...commands: string[]): { readonly text: string; readonly commands: string[] } {
  return { text, commands };
}

/** Returns the subject of a sentence: the agent's name, or the number of agents. */
function countedOf({ agents, isSingle, best }: ReasonMessageContext): string {
  return isSingle ? best : formatCountWithNoun(agents, 'agent');
}

/** Refers to the representative agent, with a pronoun if the sentence has already named it. */
function bestOf({ isSingle, best }: ReasonMessageContext): string {
  return isSingle ? 'it' : best;
}

function nearest(context: ReasonMessageContext): string {
  return context.isSingle ? bestOf(context) : `the closest match, ${context.best},`;
}

/** Returns a clause that names an example agent, unless the sentence has already named it. */
function named({ isSingle, best }: ReasonMessageContext): string {
  return isSingle ? '' : `, such as ${best}`;
}

/** Returns the prefix for a queried agent that has free resources but no framework to offer them to. */
function untakenText({ frameworks, best }: ReasonMessageContext): string {
  return frameworks === undefined ? '' : `${best} has free resources, but `;
}

function inactiveFrameworkText(context: ReasonMessageContext): string {
  const { detail, subjectName } = context;
  if (detail.state === 'DETACHED') return `${subjectName} was created by task launch --detach and wants no offers`;
  if (detail.state === 'ABORTED')
    return `${subjectName} gets no offers: its driver was aborted, or its credentials are no longer valid`;
  return `${subjectName} is ${detail.state}${forText(detail.sinceUnixMs, context)}: its scheduler is not connected`;
}

function unsubscribedSentence(context: ReasonMessageContext): string {
  const { detail, subjectName, frameworks } = context;
  const role = detail.role === undefined ? 'any role' : `role ${detail.role}`;
  if (frameworks !== undefined) return `${untakenText(context)}no framework is subscribed to ${role}`;
  return context.frameworkId !== undefined
    ? `${subjectName} is not subscribed to ${role}`
    : `no framework is subscribed to ${role}`;
}

function capabilitySentence(context: ReasonMessageContext, agents: string): string {
  const { detail, subjectName } = context;
  const { capability, lackedBy } = detail;
  const isMany = !context.isSingle;
  if (lackedBy === 'agent')
    return `${agents} ${isMany ? 'lack' : 'lacks'} the capability ${capability}${named(context)}`;
  return `${agents} ${isMany ? 'are' : 'is'} for frameworks with ${capability}, which ${subjectName} does not have${named(context)}`;
}

function offeredSentence(context: ReasonMessageContext, agents: string, is: string): string {
  const { detail, best, isSingle, ownOffers = 0 } = context;
  const [holder] = detail.holders ?? [];
  if (ownOffers > 0 && ownOffers < context.agents)
    return `${agents} are already offered: ${ownOffers} to ${context.subjectName}, and ${context.agents - ownOffers} to others`;
  const since = `${offerText(holder)}${forText(holder?.sinceUnixMs, context)}${rescindText(holder, context)}`;
  if (detail.isOwn === true || (ownOffers > 0 && !isSingle))
    return `${agents} ${is} already offered to ${context.subjectName}${isSingle ? '' : `: ${best}`}${since}`;
  if (holder === undefined) return `${agents} ${is} offered to others${named(context)}`;
  const to = `${holderName(holder)} in role ${holder.role}`;
  return isSingle
    ? `${agents} is offered to ${to}${since}`
    : `${agents} ${is} offered to others: ${best} to ${to}${since}`;
}

function offeredStep(context: ReasonMessageContext): { readonly text: string; readonly commands: string[] } {
  const { detail, best } = context;
  const [holder] = detail.holders ?? [];
  const command = sh`mesoctl offer list --filter host==${best}`;
  if (detail.absentResource !== undefined) return unusableOfferStep(context, 'The offer that it holds');
  if (detail.isOwn === true) {
    const size = holder === undefined ? '' : ` It has ${formatResourceAmounts(holder.resources)}.`;
    const more = detail.isKept
      ? `It gets no second offer for ${best} while resources are kept for it there.`
      : `If its tasks need more, check what uses the rest of ${best}.`;
    return step(
      `${subjectOf(context)} can launch tasks on the offer it holds, or keep it for later.${size} ${more}`,
      sh`mesoctl agent show ${best}`,
      command,
    );
  }
  const name = holder === undefined ? 'the other framework' : holderName(holder);
  if (holder?.untilUnixMs !== undefined)
    return step(`Wait until ${name} accepts or declines, or --offer-timeout rescinds the offer.`, command);
  if (holder?.heldUntilUnixMs !== undefined)
    return step(
      'Wait: --rescind-held-offers-after rescinds the offer if a framework without offers could use it.',
      command,
    );
  return step(
    `Wait until ${name} accepts or declines; the masters' --offer-timeout or --rescind-held-offers-after can limit that wait.`,
    command,
  );
}

function unusableOfferStep({ best, detail }: ReasonMessageContext, offer: string): ReturnType<typeof step> {
  return step(
    `${offer} on ${best} has no ${detail.absentResource}, so no task can start on it. Wait for tasks to finish, or add agents.${detail.getsTurns ? TURNS_ADVICE : ''}`,
    sh`mesoctl task list --filter host==${best}`,
  );
}

function rescindText(holder: ResourceHolder | undefined, { nowUnixMs }: ReasonMessageContext): string {
  if (holder?.untilUnixMs !== undefined)
    return `, to be rescinded in ${formatElapsedMs(holder.untilUnixMs - nowUnixMs)}`;
  if (holder?.heldUntilUnixMs === undefined) return '';
  return `, to be rescinded in ${formatElapsedMs(holder.heldUntilUnixMs - nowUnixMs)} if another framework is waiting`;
}

/** Describes a framework at its offer limit: the number of offers and the age of the oldest. */
function offerLimitText(context: ReasonMessageContext): string {
  const { outstanding = 0, sinceUnixMs } = context.detail;
  const since =
    sinceUnixMs === undefined ? '' : `,${outstanding === 1 ? '' : ' the oldest'}${forText(sinceUnixMs, context)}`;
  return `${context.subjectName} holds the maximum of ${formatCountWithNoun(outstanding, 'offer')}${since}`;
}

function filteredSentence(context: ReasonMessageContext, agents: string): string {
  const { detail, best } = context;
  const which = detail.offerId === undefined ? '' : ` with offer ${shortId(detail.offerId)}`;
  const ago = detail.sinceUnixMs === undefined ? '' : ` ${formatElapsedMs(context.nowUnixMs - detail.sinceUnixMs)} ago`;
  const where = context.frameworks === undefined ? `${best} was declined` : `${context.subjectName} declined ${best}`;
  const subject = context.isSingle ? '' : `${agents} were recently declined: `;
  return `${subject}${where}${which}${ago}, and is not offered again${untilText(detail, context)}`;
}

function orderSentence(context: ReasonMessageContext, agents: string, is: string): string {
  const { ahead = [], own, isDrawn } = context.detail;
  const [first] = ahead;
  if (first === undefined) return `${agents} ${is} free, but other frameworks come first`;
  const more = ahead.length > 1 ? ` and ${ahead.length - 1} more` : '';
  if (isDrawn === true) return `${agents} ${is} free, but ${rankName(first)}${more} may be chosen first`;
  const numbers = `${rankText(first)}${more}, before ${own === undefined ? context.subjectName : rankText(own)}`;
  return `${agents} ${is} free and ${is === 'is' ? 'goes' : 'go'} to others first: ${numbers}`;
}

function rankText(rank: ShareRank): string {
  return `${rankName(rank)} with share ${formatShare(rank.share)} at weight ${rank.weight}`;
}

function rankName({ role, frameworkId, frameworkName }: ShareRank): string {
  const framework = describeFrameworkName(frameworkId, frameworkName ?? shortId(frameworkId));
  return role === undefined ? framework : `role ${role}${framework === '' ? '' : ` (${framework})`}`;
}

/** Formats the available and the requested amount of each missing resource. */
export function formatShortfalls(shortages: readonly ResourceShortfall[] = []): string {
  return shortages.map(ofWanted).join(', ') || 'nothing';
}

function ofWanted({ name, has, wanted }: ResourceShortfall): string {
  const [is, of] = formatExactAmounts(name, has, wanted);
  return `${is} of the ${of} ${name} needed`;
}

function missingText(shortages: readonly ResourceShortfall[] = []): string {
  return formatAmounts(shortages.map(({ name, lacks }) => [name, lacks])) || 'something';
}

function atMost(shortages: readonly ResourceShortfall[] = []): string {
  return formatAmounts(shortages.map(({ name, has }) => [name, has])) || 'the available amount';
}

function limitText(shortages: readonly ResourceShortfall[] = []): string {
  const texts = shortages.map((shortage) => {
    const { name, limit, consumed = 0 } = shortage;
    if (limit === undefined) return ofWanted(shortage);
    const [used, maximum] = formatExactAmounts(name, consumed, limit);
    return `${ofWanted(shortage)} (${used} of ${maximum} consumed${isIndivisible(shortage) ? ', and a MOUNT disk cannot be split' : ''})`;
  });
  return texts.join(', ') || 'too little for an offer';
}

/** Whether a disk request fits within the quota limit, but the indivisible disk that would serve it does not. */
function isIndivisible({ consumed = 0, limit, name, wanted }: ResourceShortfall): boolean {
  return name === 'disk' && limit !== undefined && limit - consumed >= wanted;
}

/** Suggests freeing resources, unless the request alone exceeds the limit. */
function orFree(shortages: readonly ResourceShortfall[] = []): string {
  const isBeyond = shortages.some(({ limit, wanted }) => limit !== undefined && limit < wanted);
  return isBeyond ? '' : ', or release resources allocated or offered to it';
}

/** Formats the limits that the request would need. Consumption may already exceed a limit that was set later. */
function raisedText(shortages: readonly ResourceShortfall[] = []): string {
  const raised = shortages.flatMap((shortage) => {
    const { name, limit, consumed = 0, lacks } = shortage;
    return limit === undefined || isIndivisible(shortage) ? [] : [[name, Math.max(limit, consumed) + lacks] as const];
  });
  return raised.length === 0 ? '' : ` to ${formatAmounts(raised)}`;
}

function isForApps({ resources }: ResourceHolder): boolean {
  return !resources.isEmpty && resources.entries.every(({ kind }) => kind.isReservedForApp);
}

/** Formats the holders' resources and roles after `prefix`. Returns '' if there are no visible holders. */
function holdersText(holders: readonly ResourceHolder[] | undefined, prefix: string): string {
  const texts = (holders ?? []).map(
    (holder) =>
      `${formatResourceAmounts(holder.resources)} for ${isForApps(holder) ? 'apps of ' : ''}role ${holder.role}`,
  );
  return texts.length === 0 ? '' : `${prefix}${texts.join(', ')}`;
}

function usedText(holders: readonly ResourceHolder[] | undefined): string {
  const [first] = holders ?? [];
  if (first === undefined) return '';
  const more = (holders?.length ?? 0) > 1 ? `, ${(holders?.length ?? 1) - 1} more share the rest` : '';
  // Users of the built-in scheduler know their apps and roles, but not the name under which it subscribes.
  const subject = isBuiltIn(first) ? `apps and jobs of role ${first.role} use` : `${holderName(first)} uses`;
  const idle = first.idle === undefined ? '' : ` (${formatResourceAmounts(first.idle)} in executors without tasks)`;
  return `; ${subject} ${formatResourceAmounts(first.resources)}${idle}${more}`;
}

function claimText(holder: ResourceHolder | undefined, host: string): string {
  if (holder === undefined) return '';
  const subject = isBuiltIn(holder) ? 'an app or job' : holderName(holder);
  if (holder.keptFor !== undefined) {
    const why = holder.keptFor === 'turn' ? 'is offered them before batch work' : 'may replace a task that has ended';
    return `: ${formatResourceAmounts(holder.resources)} on ${host} are kept for ${subject} in role ${holder.role}, which ${why}`;
  }
  const work = holder.claimName ? ` for ${holder.claimName}` : '';
  return `: ${subject} in role ${holder.role} has claimed ${formatResourceAmounts(holder.resources)} on ${host}${work}`;
}

function isBuiltIn({ frameworkId = '' }: Pick<ResourceHolder, 'frameworkId'>): boolean {
  return isBuiltInFrameworkId(frameworkId);
}

function holderName({ frameworkName, frameworkId, role }: ResourceHolder): string {
  if (frameworkId === undefined) return frameworkName ?? `role ${role}`;
  return describeFrameworkName(frameworkId, frameworkName ?? shortId(frameworkId));
}

function offerText(holder: ResourceHolder | undefined): string {
  return holder?.offerId === undefined ? '' : `, offer ${shortId(holder.offerId)}`;
}

function forText(sinceUnixMs: number | undefined, { nowUnixMs }: ReasonMessageContext): string {
  return sinceUnixMs === undefined ? '' : ` for ${formatElapsedMs(nowUnixMs - sinceUnixMs)}`;
}

function untilText({ untilUnixMs }: ReasonDetail, { nowUnixMs }: ReasonMessageContext): string {
  return untilUnixMs === undefined ? '' : ` for ${formatElapsedMs(untilUnixMs - nowUnixMs)}`;
}

/** Formats resources, showing ranges and sets as counts: `cpus 2, mem 512M, ports 3`. */
export function formatResourceAmounts(resources: Resources): string {
  const amounts = [...resources.names()].map((name) => [name, fromMilli(resources.quantityMilli(name))] as const);
  return formatAmounts(amounts) || 'nothing';
}

/** Capitalizes a sentence unless it starts with an agent or framework name. */
export function capitalizeSentence(text: string, { best, frameworkId, subjectName }: ReasonMessageContext): string {
  return text.startsWith(best) || (frameworkId !== undefined && text.startsWith(subjectName)) ? text : capital(text);
}

function subjectOf({ frameworkId, isRole, subjectName }: ReasonMessageContext): string {
  if (frameworkId !== undefined) return `Framework ${subjectName}`;
  return isRole === true ? `A framework of ${subjectName}` : 'The framework';
}

function capital(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}`;
}

function lentText(names: readonly string[] | undefined): string {
  return names === undefined
    ? ''
    : `; the role's guaranteed ${names.join(' and ')} are lent, and return when it needs them`;
}
