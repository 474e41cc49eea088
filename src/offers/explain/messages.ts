/** Formats explain reasons as sentences with a recommended first step, written for an on-call operator. Pure. */

import { formatCounted, formatShare, formatSpan, shortId } from '../../base/text/format.js';
import { sh } from '../../base/text/shell-word.js';
import { formatAmounts, formatExactAmounts } from '../resources/amount-text.js';
import { fromMilli } from '../resources/resource-value.js';
import type { Resources } from '../resources/resources.js';
import type { ExplainCode, ExplainQuery, ReasonDetail, ResourceHolder, ResourceShortfall, ShareRank } from './types.js';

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
  readonly who: string;
  readonly frameworkId: string | undefined;
}

/** Short labels for the per-reason agent counts in the summary. */
export const REASON_LABELS: Readonly<Partial<Record<ExplainCode, string>>> = {
  AVAILABLE: 'free',
  DRF_ORDER: 'free, others first',
  FILTERED: 'declined before',
  OFFERED: 'offered to others',
  IN_USE: 'in use',
  BELOW_MINIMUM: 'with next to nothing free',
  HEADROOM: 'kept for guarantees',
  QUOTA_LIMIT: 'beyond quota',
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
  OFFER_LIMIT: 'not for who holds enough offers',
  CAPABILITY: 'for other capabilities',
  REGION: 'in another region',
  TOO_SMALL: 'too small',
};

export function formatReason(context: ReasonMessageContext): string {
  const { detail, who } = context;
  const agents = countedOf(context);
  const best = bestOf(context);
  const is = context.isSingle ? 'is' : 'are';
  switch (detail.code) {
    case 'NO_AGENTS':
      return 'no agent is registered';
    case 'PAUSED':
      return 'nothing is offered yet: after a change of leader the master waits for its agents to come back';
    case 'NOT_SUBSCRIBED':
      if (detail.state === undefined) return unsubscribedSentence(context);
      return `${untakenText(context)}${inactiveFrameworkText(context)}`;
    case 'BACKPRESSURE':
      return `${untakenText(context)}${who} reads its events too slowly: no offers until it has caught up`;
    case 'OFFER_LIMIT':
      return `${untakenText(context)}${offerLimitText(context)}`;
    case 'SUPPRESSED':
      return `${untakenText(context)}${who} suppressed offers${detail.role === undefined || who === `role ${detail.role}` ? '' : ` for role ${detail.role}`}`;
    case 'UNREACHABLE':
      return `${agents} cannot be reached: ${best} ${UNAVAILABLE_TEXTS[detail.state ?? ''] ?? 'is unreachable'}${forText(detail.sinceUnixMs, context)}`;
    case 'DEACTIVATED':
      return `${agents} ${is} deactivated by an operator${forText(detail.sinceUnixMs, context)}${named(context)}`;
    case 'DRAINING':
      return `${agents} ${detail.state === 'DRAINED' ? `${is} drained` : `${is} draining`}${forText(detail.sinceUnixMs, context)}${named(context)}`;
    case 'MAINTENANCE':
      return `${agents} ${is} down for maintenance${named(context)}${untilText(detail, context)}`;
    case 'FULL':
      return `${agents} ${context.isSingle ? 'takes' : 'take'} no tasks until there is room: on ${best} ${detail.state}`;
    case 'INACTIVE':
      return `${agents} ${is} not active${named(context)}`;
    case 'WHITELIST':
      return `${agents} ${is} not on the whitelist of the master${named(context)}`;
    case 'CAPABILITY':
      return capabilitySentence(context, agents);
    case 'REGION':
      return `${agents} ${is} in another region: ${best} ${context.isSingle ? 'is ' : ''}in ${detail.region}, the master in ${detail.masterRegion}`;
    case 'CONSTRAINT':
      return `${agents} ${is} excluded by offer constraints: ${best} fails ${detail.constraint ?? 'all of them'}`;
    case 'TOO_SMALL':
      if (detail.lendsNothing === true) return `${agents} ${context.isSingle ? 'lends' : 'lend'} nothing`;
      return `${agents} ${is} too small even when idle: ${nearest(context)} has ${formatShortfalls(detail.shortages)}`;
    case 'RESERVED':
      return `${agents} ${context.isSingle ? 'has' : 'have'} enough only with what is reserved: on ${best} ${holdersText(detail.holders, 'for role')}`;
    case 'OFFER_FRACTION':
      return `one offer holds at most ${formatShare(detail.fraction ?? 1)} of an agent: of ${context.isSingle ? context.best : `the nearest, ${context.best},`} that is ${formatShortfalls(detail.shortages)}`;
    case 'IN_USE':
      return `${agents} ${is} in use: ${nearest(context)} has ${formatShortfalls(detail.shortages)} free${usedText(detail.holders)}`;
    case 'OFFERED':
      return offeredSentence(context, agents, is);
    case 'QUOTA_LIMIT':
      return `the quota limit of role ${detail.role} leaves ${limitText(detail.shortages)}`;
    case 'HEADROOM':
      return `what is free is kept for guarantees not met yet: ${holdersText(detail.holders, 'for role')}; that leaves ${formatShortfalls(detail.shortages)}`;
    case 'BELOW_MINIMUM':
      return `${agents} ${context.isSingle ? 'has' : 'have'} less free than the smallest offer: ${best} has ${formatShortfalls(detail.shortages)}`;
    case 'FILTERED':
      return filteredSentence(context, agents);
    case 'DRF_ORDER':
      return orderSentence(context, agents, is);
    case 'AVAILABLE':
      return context.frameworks === undefined
        ? `${agents} ${is} free for it${named(context)}: the next allocation offers it`
        : `${agents} goes to ${who} with the next allocation`;
  }
}

const UNAVAILABLE_TEXTS: Readonly<Record<string, string>> = {
  UNREACHABLE: 'has been silent, and UNREACHABLE',
  DISCONNECTED: 'has been DISCONNECTED',
  RECOVERED: 'has not come back since the last election,',
  REACTIVATED: 'was drained and has to register again',
};

/** Returns the recommended next step as a sentence, with commands to paste. */
export function recommendedStepFor(
  context: ReasonMessageContext,
  query: ExplainQuery,
): { readonly text: string; readonly commands: string[] } {
  const { detail, best, who } = context;
  const onAgent = [sh`mesoctl agent show ${best}`];
  switch (detail.code) {
    case 'NO_AGENTS':
      return step('Start an agent on a machine that can reach the masters.', 'mesoctl agent join HOST:5050');
    case 'PAUSED':
      return step('Wait: offers begin when enough agents are back. See which are missing.', 'mesoctl agent list');
    case 'NOT_SUBSCRIBED':
      if (context.frameworks !== undefined)
        return step('Nothing is wrong with it: no framework asks for offers now.', 'mesoctl framework list');
      return detail.state === undefined
        ? step('Start a framework, or give one the role.', 'mesoctl framework list')
        : absentStep(context);
    case 'BACKPRESSURE':
      return step(
        `Look after the scheduler of ${who}: it has to read its event stream.`,
        showFramework(context.frameworkId),
      );
    case 'OFFER_LIMIT':
      return step(
        `${subjectOf(who)} has to accept or decline an offer it holds; --max-offers-per-framework of the masters is the bound.`,
        'mesoctl offer list',
        showFramework(context.frameworkId),
      );
    case 'SUPPRESSED':
      return step(`${subjectOf(who)} has to send REVIVE; nobody else can.`, showFramework(context.frameworkId));
    case 'UNREACHABLE':
      return step(
        `Start the agent on ${best} if it does not run (mesoctl agent join); if it does, look at its way to the masters.`,
        ...onAgent,
      );
    case 'DEACTIVATED':
    case 'DRAINING':
      return detail.code === 'DEACTIVATED' || detail.state === 'DRAINED'
        ? step(`Reactivate ${best} if that work is over (REACTIVATE_AGENT).`, ...onAgent)
        : step(
            `Wait until the tasks of ${best} have ended and their frameworks know: then it can be reactivated.`,
            sh`mesoctl task list --filter host==${best}`,
          );
    case 'MAINTENANCE':
      // There is no command to suggest, because the agent of a machine that is down has been removed.
      return step(`Bring ${best} up when its maintenance is over (STOP_MAINTENANCE).`);
    case 'FULL':
      return step(`Make room on ${best}, or end the task that fills it; it is offered again by itself.`, ...onAgent);
    case 'INACTIVE':
      return step(`Find out why ${best} is not active.`, ...onAgent);
    case 'WHITELIST':
      return step(`Add ${best} to the file of --whitelist; it is read again every 5 seconds.`);
    case 'CAPABILITY':
      return detail.lackedBy === 'agent'
        ? step(`Upgrade ${best}: it has to announce ${detail.capability}.`, ...onAgent)
        : step(`${subjectOf(who)} has to subscribe with the capability ${detail.capability}.`);
    case 'REGION':
      return step(`${subjectOf(who)} has to subscribe with the capability REGION_AWARE.`);
    case 'CONSTRAINT':
      return step('Loosen the offer constraints, or give an agent the attributes they ask for.', ...onAgent);
    case 'TOO_SMALL':
      if (detail.lendsNothing === true)
        return step('Ask for resources that are not revocable, or start agents with --oversubscribed-resources.');
      return step(`Ask for no more than ${atMost(detail.shortages)}, or add a larger agent.`, 'mesoctl agent list');
    case 'RESERVED':
      return step(
        `Ask in role ${detail.holders?.[0]?.role ?? 'of the reservation'}, or unreserve it on ${best}.`,
        ...onAgent,
      );
    case 'OFFER_FRACTION':
      return step(
        `Ask for no more than ${atMost(detail.shortages)}, accept two offers of one agent together, or raise --max-offer-fraction of the masters.`,
        ...onAgent,
      );
    case 'IN_USE':
      return step(
        `Wait for tasks to end, or free ${missingText(detail.shortages)} on ${best}.`,
        sh`mesoctl task list --filter host==${best}`,
      );
    case 'OFFERED':
      return offeredStep(context);
    case 'QUOTA_LIMIT':
      return step(
        `Raise the limit of role ${detail.role} to ${raisedText(detail.shortages)}${orFree(detail.shortages)}.`,
        'mesoctl role list',
      );
    case 'HEADROOM':
      return step(
        `Add agents, or lower the guarantee of role ${detail.holders?.[0]?.role ?? 'that it is kept for'}.`,
        'mesoctl role list',
      );
    case 'BELOW_MINIMUM':
      return step(`Wait for tasks to end on ${best}, or lower --min-allocatable-resources.`, ...onAgent);
    case 'FILTERED':
      return step(`Wait${untilText(detail, context)}, or let the framework send REVIVE.`);
    case 'DRF_ORDER':
      return detail.isDrawn === true
        ? step('Wait: frameworks are drawn at random by weight.', 'mesoctl role list')
        : step('Wait for its turn; a greater weight of its role brings it forward.', 'mesoctl role list');
    case 'AVAILABLE':
      return query.frameworkId === undefined && !query.wanted.isEmpty
        ? step('Nothing: launch it.')
        : step('Nothing: an offer comes within the allocation interval.');
  }
}

function absentStep({ detail, who, frameworkId }: ReasonMessageContext): {
  readonly text: string;
  readonly commands: string[];
} {
  const command = showFramework(frameworkId);
  if (detail.state === 'DETACHED') return step('Nothing: it has the one task that it was made for.', command);
  if (detail.state === 'COMPLETED' || detail.state === 'REMOVING')
    return step('It was removed and never comes back: start its scheduler as a new framework.', command);
  return step(`Look after the scheduler of ${who}: it has to subscribe again.`, command);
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
  return isSingle ? best : formatCounted(agents, 'agent');
}

/** Refers to the representative agent, with a pronoun if the sentence has already named it. */
function bestOf({ isSingle, best }: ReasonMessageContext): string {
  return isSingle ? 'it' : best;
}

function nearest(context: ReasonMessageContext): string {
  return context.isSingle ? bestOf(context) : `the nearest, ${context.best},`;
}

/** Returns a clause that names an example agent, unless the sentence has already named it. */
function named({ isSingle, best }: ReasonMessageContext): string {
  return isSingle ? '' : `, such as ${best}`;
}

/** Returns the prefix for a queried agent that has free resources but no framework to offer them to. */
function untakenText({ frameworks, best }: ReasonMessageContext): string {
  return frameworks === undefined ? '' : `${best} has something free, but `;
}

function inactiveFrameworkText(context: ReasonMessageContext): string {
  const { detail, who } = context;
  if (detail.state === 'DETACHED') return `${who} was left behind by task launch --detach and wants no offers`;
  if (detail.state === 'ABORTED') return `${who} gets no offers: its driver was aborted, or its secret is over`;
  return `${who} is ${detail.state}${forText(detail.sinceUnixMs, context)}: its scheduler is not connected`;
}

function unsubscribedSentence(context: ReasonMessageContext): string {
  const { detail, who, frameworks } = context;
  const role = detail.role === undefined ? 'any role' : `role ${detail.role}`;
  if (frameworks !== undefined) return `${untakenText(context)}no framework is subscribed to ${role}`;
  return isFramework(who) ? `${who} is not subscribed to ${role}` : `no framework is subscribed to ${role}`;
}

function isFramework(who: string): boolean {
  return who !== 'the framework' && !who.startsWith('role ');
}

function capabilitySentence(context: ReasonMessageContext, agents: string): string {
  const { detail, who } = context;
  const { capability, lackedBy } = detail;
  const isMany = !context.isSingle;
  if (lackedBy === 'agent')
    return `${agents} ${isMany ? 'lack' : 'lacks'} the capability ${capability}${named(context)}`;
  return `${agents} ${isMany ? 'are' : 'is'} for frameworks with ${capability}, which ${who} does not have${named(context)}`;
}

function offeredSentence(context: ReasonMessageContext, agents: string, is: string): string {
  const { detail, best, isSingle } = context;
  const [holder] = detail.holders ?? [];
  const since = `${offerText(holder)}${forText(holder?.sinceUnixMs, context)}${takenBackText(holder, context)}`;
  if (detail.isOwn === true)
    return `${agents} ${is} offered to ${context.who} already${isSingle ? '' : `: ${best}`}${since}`;
  const to = holder === undefined ? 'others' : `${holderName(holder)} in role ${holder.role}`;
  return isSingle
    ? `${agents} is offered to ${to}${since}`
    : `${agents} ${is} offered to others: ${best} to ${to}${since}`;
}

function offeredStep(context: ReasonMessageContext): { readonly text: string; readonly commands: string[] } {
  const { detail, best } = context;
  const [holder] = detail.holders ?? [];
  const command = sh`mesoctl offer list --filter host==${best}`;
  if (detail.isOwn === true)
    return step(`${subjectOf(context.who)} has to accept or decline the offer it holds.`, command);
  const name = holder === undefined ? 'the holder' : holderName(holder);
  if (holder?.untilUnixMs !== undefined)
    return step(`Wait: ${name} accepts or declines, or --offer-timeout takes it back.`, command);
  if (holder?.heldUntilUnixMs !== undefined)
    return step(`Wait: --rescind-held-offers-after takes it back for who has no offer and could have it.`, command);
  return step(
    `Wait until ${name} accepts or declines; --offer-timeout or --rescind-held-offers-after of the masters bound that.`,
    command,
  );
}

function takenBackText(holder: ResourceHolder | undefined, { nowUnixMs }: ReasonMessageContext): string {
  if (holder?.untilUnixMs !== undefined) return `, taken back in ${formatSpan(holder.untilUnixMs - nowUnixMs)}`;
  if (holder?.heldUntilUnixMs === undefined) return '';
  return `, taken back in ${formatSpan(holder.heldUntilUnixMs - nowUnixMs)} if somebody waits for it`;
}

/** Describes a framework at its offer limit: the number of offers and the age of the oldest. */
function offerLimitText(context: ReasonMessageContext): string {
  const { outstanding = 0, sinceUnixMs } = context.detail;
  const since =
    sinceUnixMs === undefined ? '' : `,${outstanding === 1 ? '' : ' the oldest'}${forText(sinceUnixMs, context)}`;
  return `${context.who} holds ${formatCounted(outstanding, 'offer')}, as many as it may${since}`;
}

function filteredSentence(context: ReasonMessageContext, agents: string): string {
  const { detail, best } = context;
  const which = detail.offerId === undefined ? '' : ` with offer ${shortId(detail.offerId)}`;
  const ago = detail.sinceUnixMs === undefined ? '' : ` ${formatSpan(context.nowUnixMs - detail.sinceUnixMs)} ago`;
  const where = context.frameworks === undefined ? `${best} was declined` : `${context.who} declined ${best}`;
  const subject = context.isSingle ? '' : `${agents} were declined before: `;
  return `${subject}${where}${which}${ago}, and is not offered again${untilText(detail, context)}`;
}

function orderSentence(context: ReasonMessageContext, agents: string, is: string): string {
  const { ahead = [], own, isDrawn } = context.detail;
  const [first] = ahead;
  if (first === undefined) return `${agents} ${is} free and others come first`;
  const more = ahead.length > 1 ? ` and ${ahead.length - 1} more` : '';
  if (isDrawn === true) return `${agents} ${is} free, and ${rankName(first)}${more} may be drawn before`;
  const numbers = `${rankText(first)}${more}, before ${own === undefined ? context.who : rankText(own)}`;
  return `${agents} ${is} free and ${is === 'is' ? 'goes' : 'go'} to others first: ${numbers}`;
}

function rankText(rank: ShareRank): string {
  return `${rankName(rank)} with share ${formatShare(rank.share)} at weight ${rank.weight}`;
}

function rankName({ role, frameworkId, frameworkName }: ShareRank): string {
  const framework = frameworkName ?? shortId(frameworkId);
  return role === undefined ? framework : `role ${role}${framework === '' ? '' : ` (${framework})`}`;
}

/** Formats the available and the requested amount of each missing resource. */
export function formatShortfalls(shortages: readonly ResourceShortfall[] = []): string {
  return shortages.map(ofWanted).join(', ') || 'nothing';
}

function ofWanted({ name, has, wanted }: ResourceShortfall): string {
  const [is, of] = formatExactAmounts(name, has, wanted);
  return `${name} ${is} of the ${of} wanted`;
}

function missingText(shortages: readonly ResourceShortfall[] = []): string {
  return formatAmounts(shortages.map(({ name, lacks }) => [name, lacks])) || 'something';
}

function atMost(shortages: readonly ResourceShortfall[] = []): string {
  return formatAmounts(shortages.map(({ name, has }) => [name, has])) || 'there is';
}

function limitText(shortages: readonly ResourceShortfall[] = []): string {
  const texts = shortages.map((shortage) => {
    const { name, limit, consumed = 0 } = shortage;
    if (limit === undefined) return ofWanted(shortage);
    const [used, maximum] = formatExactAmounts(name, consumed, limit);
    return `${ofWanted(shortage)} (${used} of ${maximum} consumed)`;
  });
  return texts.join(', ') || 'too little for an offer';
}

/** Suggests freeing resources, unless the request alone exceeds the limit. */
function orFree(shortages: readonly ResourceShortfall[] = []): string {
  const isBeyond = shortages.some(({ limit, wanted }) => limit !== undefined && limit < wanted);
  return isBeyond ? '' : ', or free what it uses and is offered';
}

/** Formats the limits that the request would need. Consumption may already exceed a limit that was set later. */
function raisedText(shortages: readonly ResourceShortfall[] = []): string {
  const raised = shortages.flatMap(({ name, limit, consumed = 0, lacks }) =>
    limit === undefined ? [] : [[name, Math.max(limit, consumed) + lacks] as const],
  );
  return formatAmounts(raised) || 'more';
}

function holdersText(holders: readonly ResourceHolder[] | undefined, word: string): string {
  if (holders === undefined || holders.length === 0) return 'others';
  return holders.map(({ role, resources }) => `${amountsText(resources)} ${word} ${role}`).join(', ');
}

function usedText(holders: readonly ResourceHolder[] | undefined): string {
  const [first] = holders ?? [];
  if (first === undefined) return '';
  const more = (holders?.length ?? 0) > 1 ? `, ${(holders?.length ?? 1) - 1} more share the rest` : '';
  return `; ${holderName(first)} uses ${amountsText(first.resources)}${more}`;
}

function holderName({ frameworkName, frameworkId, role }: ResourceHolder): string {
  return frameworkName ?? (frameworkId === undefined ? `role ${role}` : shortId(frameworkId));
}

function offerText(holder: ResourceHolder | undefined): string {
  return holder?.offerId === undefined ? '' : `, offer ${shortId(holder.offerId)}`;
}

function forText(sinceUnixMs: number | undefined, { nowUnixMs }: ReasonMessageContext): string {
  return sinceUnixMs === undefined ? '' : ` for ${formatSpan(nowUnixMs - sinceUnixMs)}`;
}

function untilText({ untilUnixMs }: ReasonDetail, { nowUnixMs }: ReasonMessageContext): string {
  return untilUnixMs === undefined ? '' : ` for ${formatSpan(untilUnixMs - nowUnixMs)}`;
}

/** Formats resources, showing ranges and sets as counts: `cpus 2, mem 512M, ports 3`. */
export function amountsText(resources: Resources): string {
  const amounts = [...resources.names()].map((name) => [name, fromMilli(resources.quantityMilli(name))] as const);
  return formatAmounts(amounts) || 'nothing';
}

/** Capitalizes a sentence unless it starts with an agent or framework name. */
export function capitalizeSentence(text: string, { who, best }: ReasonMessageContext): string {
  return text.startsWith(best) || (isFramework(who) && text.startsWith(who)) ? text : capital(text);
}

function subjectOf(who: string): string {
  if (who === 'the framework') return 'The framework';
  return isFramework(who) ? `Framework ${who}` : `A framework of ${who}`;
}

function capital(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}`;
}
