/** The outcome of an app, a change, a job or a run (docs/reference/statuses.md). `diagnosis/` decides it, and clients only display it. */

/**
 * All verdict states. Clients should act on the state rather than the code, because later releases may add codes but
 * never states.
 */
export const VERDICT_STATES = ['ok', 'paused', 'pending', 'failed'] as const;

export type VerdictState = (typeof VERDICT_STATES)[number];

export const STATE_OF_VERDICT_CODE = {
  ready: 'ok',
  completed: 'ok',
  stopped: 'ok',
  'awaiting-promotion': 'paused',
  paused: 'paused',
  starting: 'pending',
  stabilizing: 'pending',
  stopping: 'pending',
  queued: 'pending',
  running: 'pending',
  'rolling-back': 'pending',
  'awaiting-dependency': 'pending',
  unplaced: 'pending',
  'over-quota': 'pending',
  'secret-unavailable': 'pending',
  'volume-unavailable': 'pending',
  'agent-unreachable': 'pending',
  'image-unavailable': 'failed',
  'launch-failed': 'failed',
  'crash-loop': 'failed',
  unhealthy: 'failed',
  'run-failed': 'failed',
  'deadline-exceeded': 'failed',
  refused: 'failed',
  cancelled: 'failed',
  superseded: 'failed',
} as const satisfies Readonly<Record<string, VerdictState>>;

export type VerdictCode = keyof typeof STATE_OF_VERDICT_CODE;

export interface VerdictSubject {
  readonly kind: 'project' | 'app' | 'job' | 'run';
  /** The name of the project, app or job, without a leading slash, or the id of the run. */
  readonly name: string;
  /** The task whose output best explains the verdict. */
  readonly task?: string | undefined;
}

/** The outcome of an app, a change, a job or a run. */
export interface Verdict {
  /** The outcome to act on. Later releases add no states. */
  readonly state: VerdictState;
  /** The cause of the state. Later releases may add codes. */
  readonly code: VerdictCode;
  /** The project, app, job or run that the verdict describes. */
  readonly subject: VerdictSubject;
  /** Full sentences that name the subject and the cause. */
  readonly message: string;
  /** What to do first, as full sentences. Undefined if nothing needs to be done. */
  readonly advice?: string | undefined;
  /** Commands that show more or remedy the cause, the most useful first. */
  readonly try: readonly string[];
}

/** The suggested first step towards fixing a problem, and the commands that carry it out. */
export interface Advice {
  readonly text: string;
  readonly commands?: readonly string[];
}
