/**
 * Adds what the rules of sharing with batch work mean for the queried framework to an explanation of its offers. Offers
 * alone mislead while it lacks tasks, because some leftover is nearly always on offer.
 */
import type { Instant } from '../../../../base/clock.js';
import { formatCountWithNoun, formatElapsedMs, formatShare } from '../../../../base/text/format.js';
import { formatResourceAmounts } from '../../../../offers/explain/messages.js';
import type { ExplainQuery } from '../../../../offers/explain/types.js';
import { isSameRoleOrSubrole } from '../../../../offers/resources/roles.js';
import type { SharingState } from '../../../../offers/sharing/types.js';
import { isBuiltInFrameworkId } from '../../../../wire/app-reservations.js';
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import type { MasterView } from '../../core/model/view.js';
import {
  BATCH_COMMANDS,
  BATCH_REMEDY,
  formatLostNames,
  MAX_EXAMINED,
  RoomFinder,
  wantsOffers,
} from '../../problems/lost-tasks.js';

interface Entry extends SharingState {
  readonly frameworkId: string;
  readonly name: string;
  readonly wantsOffers: boolean;
}

const MAX_DESCRIBED = 5;
const MAX_LISTED = 20;
const MAX_NAMED = 3;
/** The reasons that pass by themselves, and so say nothing about lost tasks. */
const TRANSIENT_CODES = ['AVAILABLE', 'DRF_ORDER', 'FILTERED', 'OFFERED', 'CLAIMED', 'IN_USE', 'BELOW_MINIMUM'];

export function withSharing(
  why: api.Response_Why,
  view: MasterView,
  query: ExplainQuery,
  now: Instant,
): api.Response_Why {
  const entries = listEntries(view, query, now);
  if (entries.length === 0) return why;
  const code = why.reasons?.[0]?.code ?? '';
  // A query for certain resources or one agent keeps its own answer, unless that is to do nothing.
  const isGeneral = query.wanted.isEmpty && query.agentId === undefined;
  const isOutranked = isGeneral ? TRANSIENT_CODES.includes(code) : code === 'AVAILABLE';
  const lacking = isOutranked ? entries.find(({ lost, wantsOffers }) => wantsOffers && lost.length > 0) : undefined;
  const described = entries.filter(
    (one) => one === lacking || (isGeneral && (one.isBatchWaiting || one.lost.length > 0)),
  );
  const sentences = described.slice(0, MAX_DESCRIBED).flatMap((one) => describe(view, one));
  const isWaiting = described.some(({ isBatchWaiting }) => isBatchWaiting);
  return {
    ...why,
    summary: [why.summary, ...(isWaiting ? ['Batch work is waiting.'] : []), ...sentences].join(' '),
    ...(lacking && adviseOnLostTasks(view, lacking)),
    sharing: entries.map((one) => toWire(view, one, now)),
  };
}

function listEntries(
  view: MasterView,
  { agentId, frameworkId, role, viewer, wanted }: ExplainQuery,
  now: Instant,
): Entry[] {
  const isInRole = (one: string) => role === undefined || isSameRoleOrSubrole(one, role);
  const entriesOf = (id: string): Entry[] => {
    const framework = view.frameworks.get(id);
    if (framework === undefined || isBuiltInFrameworkId(id) || !framework.roles.some(isInRole)) return [];
    return view
      .sharingOf(id, now.monotonicMs)
      .filter((state) => isInRole(state.role) && viewer?.seesOffer({ frameworkId: id, role: state.role }) !== false)
      .map((state) => ({
        ...state,
        lost: state.lost.toSorted((a, b) => b.ageMs - a.ageMs),
        kept: state.kept
          .filter(({ kind, secured }) => kind !== 'place' || !secured.isEmpty)
          .sort((a, b) => b.secured.scalar('cpus') - a.secured.scalar('cpus')),
        frameworkId: id,
        name: framework.info.name,
        wantsOffers: wantsOffers(view, id, state.role),
      }));
  };
  if (frameworkId !== undefined) return entriesOf(frameworkId);
  if (role === undefined || agentId !== undefined || !wanted.isEmpty) return [];
  const all = [...view.frameworks.keys()].flatMap(entriesOf);
  return all.filter(({ lost, wantsOffers }) => wantsOffers && lost.length > 0).slice(0, MAX_DESCRIBED);
}

function describe(view: MasterView, entry: Entry): string[] {
  const { fairShare, kept, lost, name, role, usedShare } = entry;
  const sentences = [
    `In role ${role}, ${name} uses ${formatShare(usedShare)}, and its fair share is ${formatShare(fairShare)}.`,
  ];
  if (lost[0] !== undefined)
    sentences.push(
      `It has not replaced ${formatCountWithNoun(lost.length, 'lost task')} (${formatLostNames(lost)}) for ${lost.length > 1 ? 'up to ' : ''}${formatElapsedMs(lost[0].ageMs)}.`,
    );
  const parts = kept.slice(0, MAX_NAMED).map(({ agentId, isOffered, kind, secured }) => {
    const amounts = formatResourceAmounts(secured.filter(({ kind }) => kind.type === 'SCALAR'));
    const host = view.agents.get(agentId)?.info.hostname ?? agentId;
    const text =
      kind === 'place'
        ? `keeps ${amounts} on ${host} for a replacement`
        : `collects the resources that become free on ${host} (${amounts} so far)`;
    return `${text}${isOffered ? ', which is on offer' : ''}`;
  });
  if (kept.length > MAX_NAMED)
    parts.push(`and keeps or collects more in ${formatCountWithNoun(kept.length - MAX_NAMED, 'other case')}`);
  if (parts.length > 0) sentences.push(`For it, the master ${parts.join('; ')}.`);
  const nextMs = nextTurnInMsOf(entry);
  if (nextMs !== undefined)
    sentences.push(
      `The master next collects resources for it ${nextMs < 1000 ? 'when a batch task finishes' : `in ${formatElapsedMs(nextMs)} at the earliest`}.`,
    );
  return sentences;
}

function nextTurnInMsOf({ isBatchWaiting, nextTurnInMs, wantsOffers }: Entry): number | undefined {
  return isBatchWaiting && wantsOffers ? nextTurnInMs : undefined;
}

function adviseOnLostTasks(
  view: MasterView,
  { lost, name, role }: Entry,
): Pick<api.Response_Why, 'commands' | 'first_step'> {
  const room = new RoomFinder(view, role);
  const tasks = lost.slice(0, MAX_EXAMINED);
  const unfit = tasks.filter((task) => room.now(task) === undefined);
  const blocked = unfit.filter((task) => room.withoutRuns(task) !== undefined);
  const check = `The master cannot see the queue of ${name}, so check that a replacement is waiting.`;
  if (blocked.length > 0)
    return {
      first_step: `Batch work uses the resources that ${formatLostNames(blocked)} would need. ${check} ${BATCH_REMEDY}`,
      commands: BATCH_COMMANDS,
    };
  if (unfit.length > 0)
    return {
      first_step: `No active agent has room for ${formatLostNames(unfit)}, even without batch work. ${check} If so, add or reactivate agents, or stop other tasks.`,
      commands: ['mesoctl agent list'],
    };
  return {
    first_step: `An agent has room for a task of the size that was lost. ${check} If so, check its backoff, its constraints and its size in the scheduler.`,
    commands: ['mesoctl offer list'],
  };
}

function toWire(view: MasterView, entry: Entry, { unixMs }: Instant): api.Response_Sharing {
  const nextMs = nextTurnInMsOf(entry);
  return {
    framework_id: { value: entry.frameworkId },
    role: entry.role,
    batch_waiting: entry.isBatchWaiting,
    used_share: entry.usedShare,
    fair_share: entry.fairShare,
    lost_count: entry.lost.length,
    lost: entry.lost.slice(0, MAX_LISTED).map(({ ageMs, cause, name, resources }) => ({
      name,
      cause,
      since: (unixMs - ageMs) / 1000,
      resources: resources.toWire(),
    })),
    kept: entry.kept.slice(0, MAX_LISTED).map(({ agentId, isOffered, kind, secured }) => ({
      agent_id: { value: agentId },
      hostname: view.agents.get(agentId)?.info.hostname,
      kind,
      resources: secured.toWire(),
      offered: isOffered,
    })),
    next_turn_at: nextMs === undefined ? undefined : (unixMs + nextMs) / 1000,
  };
}
