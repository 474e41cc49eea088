/**
 * Decides who gets an agent on which a claim has a hold. The first rule that applies names the winner. Each rule has a
 * script of the same name in test/golden/precedence.
 */

import { assertPresent } from '../base/assert.js';
import { CLAIM_OVERTAKE_MS } from '../wire/claims.js';
import type { FrameworkRoleClient, RoleNode } from './allocator/allocator-state.js';
import { fitsAfter } from './claims/awaited-tasks.js';
import { Claim, type Hold } from './claims/claim.js';
import type { RunningUse } from './claims/types.js';
import { EPSILON, type Tenant } from './sharing/tenant.js';
import { LAUNCH_MS } from './timing.js';

/** A place or a turn that contends for an agent. */
export interface KeepBid {
  readonly client: FrameworkRoleClient;
  readonly tenant: Tenant;
  /** A `replacement` is a turn for a lost task. */
  readonly kind: 'place' | 'replacement' | 'turn';
  readonly isAboveShare: boolean;
  /** Whether the framework may not want its lost tasks back. See `Loss.isDoubtful`. */
  readonly isDoubtful: boolean;
  /** Defined for a turn that has not begun. */
  readonly request?: TurnRequest;
}

interface TurnBid extends KeepBid {
  readonly reason: 'loss' | 'revive' | 'guess';
}

interface TurnRequest {
  readonly nowMs: number;
  /** For how long claims that are about to start have refused the framework a turn. */
  readonly refusedMs: number;
  /** Caches for each gang whether it is about to start. */
  readonly startingGangs: Map<Claim, boolean>;
}

export interface Rule<Challenger> {
  readonly name: string;
  readonly winner: 'challenger' | 'holder';
  readonly reason: string;
  readonly applies: (challenger: Challenger, hold: Hold) => boolean;
}

/** The rules for a claim that wants the agent of another claim. */
export const CLAIM_RULES: readonly Rule<Claim>[] = [
  {
    name: 'both-paused',
    winner: 'holder',
    reason: 'Neither would hold anything there.',
    applies: (claim, { claim: holder }) => claim.isPaused && holder.isPaused,
  },
  {
    name: 'paused-holder',
    winner: 'challenger',
    reason: 'The holder waits for tasks that are not expected to end.',
    applies: (_, { claim: holder }) => holder.isPaused,
  },
  {
    name: 'committed-holder',
    winner: 'holder',
    reason: 'Tasks were preempted for the holder, or it may be launching.',
    applies: (_, { claim: holder }) => holder.hasHold((hold) => hold.pinned > 0 || hold.hasReadyOffer),
  },
  ...eitherWay(
    'guarantee',
    'A guarantee goes before fair shares.',
    (a, b) => a.client !== b.client && a.rank.isGuaranteed && !b.rank.isGuaranteed,
  ),
  ...eitherWay('service', 'A service goes before batch work, which loses less by waiting.', isServiceBeforeBatch),
  ...eitherWay(
    'position',
    "The later work of one queue must not crowd out another's first.",
    (a, b) => a.position < b.position,
  ),
  {
    name: 'older-holder',
    winner: 'holder',
    reason: 'Two claims must not displace each other in turn.',
    applies: (claim, { claim: holder }) => holder.sequence < claim.sequence,
  },
  {
    name: 'long-wait',
    winner: 'challenger',
    reason: 'A stream of later claims must not starve an older one.',
    applies: (claim, { claim: holder }) => holder.arrivedAtMs - claim.arrivedAtMs >= CLAIM_OVERTAKE_MS,
  },
  ...eitherWay(
    'fair-order',
    'The lower share goes first, and then the older claim.',
    (a, b) => compareClaims(a, b) < 0,
  ),
];

/** The rules for a place or a turn on the agent of a claim. */
export const KEEP_RULES: readonly Rule<KeepBid>[] = [
  {
    name: 'preemption',
    winner: 'holder',
    reason: 'Tasks were preempted for the claim.',
    applies: (_, hold) => hold.pinned > 0,
  },
  {
    name: 'paused-claim',
    winner: 'challenger',
    reason: 'The claim holds nothing there.',
    applies: (_, hold) => hold.isPaused,
  },
  {
    name: 'guaranteed-claim',
    winner: 'holder',
    reason: 'A guarantee goes before a framework that has none.',
    applies: ({ client }, { claim }) => claim.rank.isGuaranteed && !hasGuarantee(client.role),
  },
  {
    name: 'own-claim',
    winner: 'holder',
    reason: "The framework's own claim may be for the replacement, unless it is for a run.",
    applies: ({ client }, { claim }) => claim.client === client && (isService(claim) || !client.isBuiltInScheduler),
  },
  {
    name: 'replacement',
    winner: 'challenger',
    reason: 'A framework may replace what it has lost. If the loss is doubtful, only small batch tasks wait for that.',
    applies: ({ isDoubtful, kind, tenant }, { claim }) =>
      kind !== 'turn' && (!isDoubtful || isSmallStream(claim, tenant)),
  },
  {
    name: 'guarantee-before-turn',
    winner: 'holder',
    reason: 'A claim within a guarantee is certain demand, and a turn is not.',
    applies: (_, { claim }) => claim.rank.isGuaranteed,
  },
  {
    name: 'lower-stream',
    winner: 'holder',
    reason: 'Of two streams of similar tasks below their fair shares, the one that has had less goes first.',
    applies: ({ isAboveShare, tenant }, { claim }) =>
      !isAboveShare && isRivalStream(tenant, claim) && claim.tenant.load < tenant.load - EPSILON,
  },
  {
    name: 'free-gang',
    winner: 'holder',
    reason: 'The gang waits for nothing but turns.',
    applies: (_, { claim }) => isFreeGang(claim),
  },
  {
    name: 'begun-turn',
    winner: 'challenger',
    reason: 'A turn keeps its agent until it ends.',
    applies: ({ request }) => request === undefined,
  },
  {
    name: 'stream-gives-way',
    winner: 'challenger',
    reason: "Separate batch tasks cannot starve if they already use more, or are no larger than the framework's.",
    applies: ({ tenant }, { claim }) =>
      isStream(claim) &&
      (claim.tenant.share > tenant.share + EPSILON || tenant.isWithinLargestTask(claim.request.piece)),
  },
  {
    name: 'distant-start',
    winner: 'challenger',
    reason: 'The claim could not start before the turn ends anyway.',
    applies: ({ request, tenant }, hold) => request !== undefined && !isAboutToStart(hold, tenant, request),
  },
  {
    name: 'refused-too-long',
    winner: 'challenger',
    reason: 'The claim has had the time that it needed to start.',
    applies: ({ request, tenant }) => (request?.refusedMs ?? 0) >= tenant.longestTaskMs + LAUNCH_MS,
  },
  {
    name: 'about-to-start',
    winner: 'holder',
    reason: 'A stream of turns would postpone the claim forever.',
    applies: () => true,
  },
];

export type Decision = Omit<Rule<never>, 'applies'>;

/** Returns the rule that decides between the challenger and the claim that has `hold`. */
export function decide(challenger: Claim | KeepBid, hold: Hold): Decision {
  const rule =
    challenger instanceof Claim
      ? CLAIM_RULES.find(({ applies }) => applies(challenger, hold))
      : KEEP_RULES.find(({ applies }) => applies(challenger, hold));
  return assertPresent(rule, 'one rule must decide between two contenders');
}

/** Whether the challenger may use an agent that has this hold, or none. */
export function wins(challenger: Claim | KeepBid, hold: Hold | undefined): boolean {
  return hold === undefined || hold.claim === challenger || decide(challenger, hold).winner === 'challenger';
}

/**
 * Whether a new turn takes the agent of a present one. A replacement that is not doubtful goes before any other turn,
 * and a framework's turn with better evidence replaces its own.
 */
export function supersedes(turn: TurnBid, present: TurnBid): boolean {
  const rank = ({ reason }: TurnBid) => ['guess', 'revive', 'loss'].indexOf(reason);
  const mayTake = turn.client === present.client || (turn.reason === 'loss' && !turn.isDoubtful);
  return mayTake && rank(turn) > rank(present);
}

/** The order in which claims choose agents: guaranteed ones first, then by ascending position and share, then by age. */
export function compareClaims(a: Claim, b: Claim): number {
  let order = Number(b.rank.isGuaranteed) - Number(a.rank.isGuaranteed) || a.position - b.position;
  const depth = Math.max(a.rank.shares.length, b.rank.shares.length);
  for (let i = 0; i < depth && order === 0; i++) order = (a.rank.shares[i] ?? 0) - (b.rank.shares[i] ?? 0);
  return order || a.sequence - b.sequence;
}

/** Returns the rule that gives the agent to whichever claim is ahead, once for each side. */
function eitherWay(name: string, reason: string, isAhead: (a: Claim, b: Claim) => boolean): Rule<Claim>[] {
  return [
    { name, reason, winner: 'challenger', applies: (claim, hold) => isAhead(claim, hold.claim) },
    { name, reason, winner: 'holder', applies: (claim, hold) => isAhead(hold.claim, claim) },
  ];
}

/** Within one role, the claimant's own order applies until tasks have outlasted an attempt of the batch claim. */
function isServiceBeforeBatch(service: Claim, batch: Claim): boolean {
  const isOrdered = service.client === batch.client && !batch.isExtended;
  return !isOrdered && isService(service) && !isService(batch);
}

function isService({ request }: Claim): boolean {
  return request.isLongRunning === true;
}

/** Whether the claim is for batch tasks that start separately. */
function isStream(claim: Claim): boolean {
  return !claim.request.together && !isService(claim);
}

/** Whether the claim is for separate batch tasks that are no larger than the tenant's largest. */
function isSmallStream(claim: Claim, tenant: Tenant): boolean {
  return isStream(claim) && tenant.isWithinLargestTask(claim.request.piece);
}

/** Whether the tasks of both finish, and what one of the tenant's releases suits a piece of the claim. */
function isRivalStream(tenant: Tenant, claim: Claim): boolean {
  return tenant.isStream && isSmallStream(claim, tenant);
}

/** Whether the claim is a gang that waits for no task or quota, and has not had its offers yet. */
function isFreeGang(claim: Claim): boolean {
  const waits = (hold: Hold) => hold.readyOffers > 0 || hold.lacksQuota || hold.taskShortfall > 0;
  return claim.request.together && !claim.hasHold(waits);
}

/** Whether the claim waits only for tasks that will end within the time that the framework's own tasks need. */
function isAboutToStart(hold: Hold, tenant: Tenant, { nowMs, startingGangs }: TurnRequest): boolean {
  const { claim } = hold;
  const windowMs = tenant.longestTaskMs;
  const endsSoon = ({ ageMs, leftMs }: RunningUse) => Math.min(ageMs, Math.abs(leftMs)) < windowMs;
  if (!claim.request.together) return fitsAfter(hold, endsSoon, nowMs);
  const isStarting = startingGangs.get(claim) ?? !claim.hasHold((one) => !fitsAfter(one, endsSoon, nowMs));
  startingGangs.set(claim, isStarting);
  return isStarting;
}

export function hasGuarantee(role: RoleNode | undefined): boolean {
  return role !== undefined && ((role.quota?.guarantees.size ?? 0) > 0 || hasGuarantee(role.parent));
}
