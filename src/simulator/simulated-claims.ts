/** The master's part in claims: it tracks running work, and calls the real allocator and victim selection. */
import type { AllocationSchedule } from '../offers/allocator/allocation-schedule.js';
import type { Allocator } from '../offers/allocator/allocator.js';
import { toRunningUse } from '../offers/claims/expected-release.js';
import type { ClaimKey, ClaimStatus } from '../offers/claims/types.js';
import { type PreemptingClaim, planPreemption } from '../offers/claims/victims.js';
import { toMilli } from '../offers/resources/resource-value.js';
import { Resources } from '../offers/resources/resources.js';
import { isSameRoleOrSubrole } from '../offers/resources/roles.js';
import { CLAIM_LEVELS, type ClaimLevel, type FrameworkSpec, type Scenario } from './scenario.js';
import type { RunningWork } from './simulated-cluster.js';
import { SimulatedPlan } from './simulated-plan.js';

export class SimulatedClaims {
  /** Increases with every launch, termination and release of a claim. */
  version = 0;
  /** The claims by role. Only the built-in scheduler makes claims, so a role has at most one. */
  readonly #requests = new Map<string, PreemptingClaim>();
  readonly #workByAgent = new Map<string, Map<RunningWork, Resources>>();
  readonly #preemptibleSpecs: ReadonlySet<FrameworkSpec>;
  readonly #candidates = new Set<RunningWork>();
  readonly #terminating = new Set<RunningWork>();

  constructor(
    private readonly scenario: Scenario,
    private readonly allocator: Allocator,
    private readonly schedule: AllocationSchedule,
    private readonly totalsByAgent: ReadonlyMap<string, Resources>,
  ) {
    for (const agentId of totalsByAgent.keys()) this.#workByAgent.set(agentId, new Map());
    const marked = [...scenario.roles].filter(([, policy]) => policy.isPreemptible).map(([role]) => role);
    const isMarked = (role: string) => marked.some((top) => isSameRoleOrSubrole(role, top));
    this.#preemptibleSpecs = new Set(
      scenario.frameworks.filter((spec) => spec.isPreemptible === true || isMarked(spec.role)),
    );
  }

  allows(level: ClaimLevel): boolean {
    return CLAIM_LEVELS.indexOf(level) <= CLAIM_LEVELS.indexOf(this.scenario.policies.claims ?? 'preemption');
  }

  onLaunched(work: RunningWork): void {
    this.version++;
    for (const [agentId, resources] of work.uses) this.#workByAgent.get(agentId)?.set(work, resources);
    if (this.#preemptibleSpecs.has(work.spec)) this.#candidates.add(work);
  }

  onEnded(work: RunningWork): void {
    this.version++;
    for (const agentId of work.uses.keys()) this.#workByAgent.get(agentId)?.delete(work);
    this.#candidates.delete(work);
    this.#terminating.delete(work);
  }

  set(claim: Omit<PreemptingClaim, 'longRunningOn' | 'usesOn'>, nowMs: number): void {
    const longRunningOn = (agentId: string) => this.#sumOn(agentId, ({ spec }) => spec.isLongRunning === true);
    const usesOn = (agentId: string, atMs: number) =>
      [...(this.#workByAgent.get(agentId) ?? [])]
        .filter(([{ spec }]) => spec.isLongRunning !== true)
        .map(([{ frameworkId, startedAtMs, endsAtMs }, resources]) =>
          toRunningUse({ frameworkId, resources, startedAtMs, endsAtMs }, atMs),
        );
    const request = { ...claim, longRunningOn, usesOn };
    this.#requests.set(claim.role, request);
    this.allocator.claims.set(request, nowMs);
    // Any run reviews claims, so this one covers no agent.
    this.schedule.requestNow(nowMs, '');
  }

  release(key: ClaimKey, nowMs: number): void {
    this.version++;
    this.#requests.delete(key.role);
    this.allocator.claims.release(key);
    this.schedule.requestNow(nowMs, 'all');
  }

  status(key: ClaimKey): ClaimStatus | undefined {
    return this.allocator.claims.status(key);
  }

  /** Returns a plan for the role, with the running tasks and no slots. */
  createPlan(role: string, nowMs: number): SimulatedPlan {
    const toUse = ({ endsAtMs, spec: { isLongRunning } }: RunningWork, resources: Resources) => ({
      endsAtMs,
      isLongRunning,
      resources,
    });
    const agents = Array.from(this.totalsByAgent, ([id, total]) => {
      const usable = total.allocatableTo(role);
      const uses = Array.from(this.#workByAgent.get(id) ?? [], ([work, used]) => toUse(work, used.allocatableTo(role)));
      return [id, { totalMilli: (name: string) => usable.scalarMilli(name), uses }] as const;
    });
    const limits = [...this.scenario.roles]
      .filter(([top, policy]) => policy.limits.size > 0 && isSameRoleOrSubrole(role, top))
      .map(([top, policy]) => ({
        totalMilli: (name: string) => toMilli(policy.limits.get(name) ?? Infinity),
        uses: [...this.#workByAgent.values()]
          .flatMap((running) => [...running])
          .flatMap(([work, used]) => (isSameRoleOrSubrole(work.role, top) ? toUse(work, used) : [])),
      }));
    return new SimulatedPlan(agents, limits, nowMs);
  }

  preemptFor({ role }: ClaimKey): void {
    const request = this.#requests.get(role);
    if (request === undefined || this.#preemptibleSpecs.size === 0 || !this.allows('preemption')) return;
    const vacating = [...this.#terminating].flatMap(({ uses }) => [...uses.keys()]);
    const victims = planPreemption(this.allocator, request, {
      agentIds: this.#workByAgent.keys(),
      terminating: new Map(vacating.map((id) => [id, this.#sumOn(id, (work) => work.isPreempted)])),
      claims: this.#requests.values(),
      findCandidates: () => [...this.#candidates],
    });
    for (const victim of victims) {
      this.#candidates.delete(victim);
      this.#terminating.add(victim);
      victim.preempt();
    }
  }

  #sumOn(agentId: string, matches: (work: RunningWork) => boolean): Resources {
    const uses = [...(this.#workByAgent.get(agentId) ?? [])];
    return Resources.sum(uses.filter(([work]) => matches(work)).map(([, resources]) => resources));
  }
}
