/** How long each condition lasts before it is reported, or stays reported after it has ended. */
export const GRACE_MS = {
  /** The wait for an agent after which the verdict is `unplaced`. Most instances are placed sooner. */
  unplacedVerdict: 3_000,
  /** The wait for an agent after which an instance or a run is a problem. */
  unplacedProblem: 10_000,
  /** The launch backoff above which an app is failing, even without a crash loop. */
  backoff: 10_000,
  /** How long instances may be missing after a deployment last made progress, or while they start. */
  shortage: 60_000,
  /** The time without progress after which a rollout has stalled, and a slow launch or dependency is a symptom. */
  stalled: 5 * 60_000,
  /** How long the members of an app may take to agree on a leader. */
  handover: 15_000,
  /** How long an ingress may take to restart, or to find a new scheduler. */
  lostIngress: 20_000,
  /** How long a port of an ingress may be closed. If its machine has failed, the ingress is lost within this time. */
  closedPort: 30_000,
  /** How long an ingress may serve a wrong certificate, as Traefik does while it starts. */
  certificateFailure: 15_000,
  /** How long the steady requests of an ingress may pause. */
  endedTraffic: 60_000,
  /** How long requests may keep arriving for a route that was removed. */
  removedRoute: 15_000,
  /** How long an operation on a volume with a class may keep failing, as during a restart of its plugin. */
  volumeFailure: 60_000,
  /** How long a task failure is reported. */
  recentFailure: 60_000,
  /** How long a failed run or a rollback is a problem if no later event will clear it. */
  recentOutcome: 60 * 60_000,
} as const;
