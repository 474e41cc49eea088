/** Decides for how long a claim may keep resources idle (DESIGN.md, "Limits of holding"). */
import { DEFAULT_WEIGHT, type FrameworkRoleClient, type RoleNode } from '../allocator/allocator-state.js';
import type { Ledger } from '../allocator/ledger.js';
import { Resources } from '../resources/resources.js';
import { type Claim, HOLD_TIMEOUT, type Hold } from './claim.js';
import type { RunningUse } from './types.js';

/**
 * Claims may withhold resources from frameworks below their fair share for `EXCLUSIVE_MS`, and must then share them for
 * `SHARED_MS`.
 */
const EXCLUSIVE_MS = 90_000;
const SHARED_MS = 30_000;
/**
 * How long a framework must be below its fair share to count as underserved. A framework's share dips briefly whenever
 * one of its tasks finishes, and such a dip must not make a claim give up held resources.
 */
const BELOW_SHARE_MS = 5000;
const SHARE_INTERVAL_MS = 1000;
const EPSILON = 1e-9;

/** A client that wants offers and uses less than its fair share. */
export interface UnderservedClient {
  readonly client: FrameworkRoleClient;
  readonly sinceMs: number;
  /**
   * How far the client is below its fair share, minus the share of the held resources offered to it since the last
   * measurement.
   */
  deficit: number;
}

export class FairShareGuard {
  #underserved = new Map<FrameworkRoleClient, UnderservedClient>();
  #measuredAtMs = Number.NEGATIVE_INFINITY;
  /** The start of the latest exclusive period. All claims share it, so that successive claims cannot extend it. */
  #exclusiveSinceMs = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly ledger: Ledger,
    private readonly claims: WeakMap<FrameworkRoleClient, ReadonlyMap<number, Claim>>,
  ) {}

  /** Returns the underserved clients of the frameworks other than the claimant. */
  listUnderserved(claim: Claim, nowMs: number): UnderservedClient[] {
    if (this.ledger.frameworks.size === 1 || claim.holds.size === 0) return [];
    if (nowMs - this.#measuredAtMs >= SHARE_INTERVAL_MS) {
      this.#measuredAtMs = nowMs;
      this.#underserved = new Map(Array.from(this.#measure(this.ledger.tree.root, 1), (one) => [one.client, one]));
    }
    return [...this.#underserved.values()].filter(
      ({ client, sinceMs }) =>
        client.active && client.frameworkId !== claim.client.frameworkId && nowMs - sinceMs >= BELOW_SHARE_MS,
    );
  }

  /** Whether holds that start together may exclude underserved clients now. Starts an exclusive period if one is due. */
  tryExclude(group: readonly Hold[], nowMs: number): boolean {
    const elapsedMs = nowMs - this.#exclusiveSinceMs;
    if (elapsedMs >= EXCLUSIVE_MS && elapsedMs < EXCLUSIVE_MS + SHARED_MS) return false;
    const mayEndSoon = ({ ageMs, leftMs }: RunningUse) => Math.min(ageMs, Math.abs(leftMs)) < EXCLUSIVE_MS;
    if (!group.every((hold) => fitsAfter(hold, mayEndSoon, nowMs))) return false;
    if (elapsedMs >= EXCLUSIVE_MS) this.#exclusiveSinceMs = nowMs;
    return true;
  }

  /**
   * Yields the subtree's underserved clients, dividing the share `fair` by weight among active subroles and clients.
   */
  *#measure(role: RoleNode, fair: number): Generator<UnderservedClient> {
    const { ledger } = this;
    const children = [...role.children.values()].filter(({ isActive }) => isActive);
    const weights = children.reduce((sum, { weight }) => sum + weight, role.activeClients > 0 ? DEFAULT_WEIGHT : 0);
    for (const child of children) yield* this.#measure(child, (fair * child.weight) / weights);
    for (const client of role.clients.values()) {
      if (!client.active) continue;
      const holds = [...(this.claims.get(client)?.values() ?? [])].flatMap((claim) => [...claim.holds.values()]);
      const held = Resources.sum(holds.map((hold) => hold.held));
      // `used` is a lower bound: the ledger tracks offered amounts only per role, so the whole role's offers are
      // subtracted from this client's charge.
      const used = ledger.dominantShare((index) => {
        const offered = ledger.tree.chargedOf(role, index) - role.allocated.get(index) - (role.held?.get(index) ?? 0);
        return ledger.chargedTo(client, index) - offered - held.scalarMilli(ledger.names.names[index] ?? '');
      });
      const deficit = (fair * DEFAULT_WEIGHT) / weights / role.activeClients - used;
      if (deficit > EPSILON)
        yield { client, deficit, sinceMs: this.#underserved.get(client)?.sinceMs ?? this.#measuredAtMs };
    }
  }
}

/** Pauses the holds that have timed out waiting for tasks with no known end, and resumes them once those exit. */
export function updatePauses(claim: Claim, nowMs: number): void {
  const { holds, overdueAgents } = claim;
  for (const [agent, atMs] of overdueAgents) if (nowMs - atMs >= HOLD_TIMEOUT.firstMs) overdueAgents.delete(agent);
  if (holds.size === 0) return;
  claim.holdingSinceMs ??= nowMs;
  const waitedMs = nowMs - claim.holdingSinceMs;
  if (waitedMs < claim.timeoutMs) return;
  // Keep waiting for a task that started after the timeout expired (unless the claim is a gang, only up to the age
  // `HOLD_TIMEOUT.maxMs`). Also keep waiting for a task whose expected end is known and less than
  // `HOLD_TIMEOUT.firstMs` in the past.
  const isAwaited = ({ ageMs, leftMs }: RunningUse) =>
    ageMs < Math.min(waitedMs - claim.timeoutMs, claim.request.together ? Infinity : HOLD_TIMEOUT.maxMs) ||
    (Number.isFinite(leftMs) && leftMs > -HOLD_TIMEOUT.firstMs);
  const overdue = new Set(
    [...holds.values()].filter((hold) => hold.pinned === 0 && !fitsAfter(hold, isAwaited, nowMs)),
  );
  for (const hold of holds.values()) hold.isPaused = claim.request.together ? overdue.size > 0 : overdue.has(hold);
  for (const { agent } of overdue) overdueAgents.set(agent, nowMs);
  if (overdue.size > 0) return;
  // If any agents were overdue, raise the timeout, so that the next attempt can wait for tasks that run this long.
  if (overdueAgents.size > 0) claim.timeoutMs = Math.min(HOLD_TIMEOUT.maxMs, 2 * waitedMs);
  claim.holdingSinceMs = nowMs;
  overdueAgents.clear();
}

/** Whether the hold could make a ready offer once the matching uses have terminated. */
function fitsAfter(hold: Hold, matches: (use: RunningUse) => boolean, nowMs: number): boolean {
  const { agent, claim } = hold;
  const ending = claim.request.usesOn(agent.id, nowMs).filter(matches);
  const freed = Resources.sum(ending.map(({ resources }) => resources));
  return hold.isEnough(claim.piece.measure(agent.total, agent.allocated, freed));
}
