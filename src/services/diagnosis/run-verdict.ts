/** The verdicts of a run and of its job. Pure. */

import { sh } from '../../base/text/shell-word.js';
import { simplifyFailureMessage } from '../api/messages/plain-cause.js';
import { canNeverStart, describeWaitReason } from '../api/messages/queue-messages.js';
import { isRunFinished, type Job, type Run } from '../records/jobs.js';
import type { QueuedRun } from '../records/queues.js';
import { STATE_OF_VERDICT_CODE, type Verdict, type VerdictCode } from '../records/verdict.js';
import { adviseOnRun } from './run-advice.js';

export type RunFacts = Run & {
  readonly queued?: QueuedRun | undefined;
  /** Describes a launch that has timed out, while its agent has not confirmed the kill. */
  readonly stall?: string | undefined;
};

export interface JobFacts extends Pick<Job, 'spec'> {
  /** The run that determines the job's verdict (see `findDecidingRun`). */
  readonly run: RunFacts | undefined;
  /** How suggested commands select that run (see `referenceTo`). */
  readonly reference?: string | undefined;
}

const OUTCOMES: Readonly<Partial<Record<Run['state'], readonly [VerdictCode, string]>>> = {
  succeeded: ['completed', 'succeeded'],
  failed: ['run-failed', 'failed'],
  'timed-out': ['deadline-exceeded', 'timed out'],
  missed: ['deadline-exceeded', 'was missed'],
  stopped: ['cancelled', 'was stopped'],
  skipped: ['refused', 'was skipped'],
};

const CODES_OF_WAITS: Readonly<Partial<Record<QueuedRun['reason']['type'], VerdictCode>>> = {
  parent: 'awaiting-dependency',
  secret: 'secret-unavailable',
  volume: 'volume-unavailable',
  limit: 'over-quota',
  'account-limit': 'over-quota',
};

const STALL_ADVICE = {
  text: 'Check that agent for a disk or a share that hangs.',
  commands: ['mesoctl problem list'],
};

export function judgeJob({ reference, run, spec }: JobFacts): Verdict {
  const subject = { kind: 'job', name: spec.id } as const;
  if (run !== undefined) {
    const verdict = judgeRun(run, reference);
    return { ...verdict, subject: { ...verdict.subject, ...subject } };
  }
  return {
    state: 'ok',
    code: 'ready',
    subject,
    message: `${spec.id} has not run yet.`,
    advice: 'Run it now, or wait.',
    try: [sh`mesoctl job run ${spec.id}`],
  };
}

export function judgeRun(run: RunFacts, reference?: string): Verdict {
  const { id, jobId, members, place, taskId } = run;
  const [code, text] = isRunFinished(run) ? judgeOutcome(run) : judgeActiveRun(run);
  const state = STATE_OF_VERDICT_CODE[code];
  const isFine = state === 'ok' || code === 'running' || code === 'starting';
  const advice = run.stall === undefined ? adviseOnRun(run, run.queued, reference) : STALL_ADVICE;
  return {
    state,
    code,
    subject: { kind: 'run', name: id, task: members === undefined && place !== undefined ? taskId : undefined },
    message: `${jobId} ${text}`,
    advice: advice?.text,
    try: [...(isFine ? [] : [sh`mesoctl why job ${jobId}`]), ...(advice?.commands ?? [])],
  };
}

function judgeOutcome({
  cause,
  isImageUnavailable,
  message,
  startedAt,
  state,
  stoppedBy,
}: RunFacts): readonly [VerdictCode, string] {
  const [code, outcome] = OUTCOMES[state] ?? ['run-failed', state];
  const by = state === 'stopped' ? ` by ${stoppedBy}` : ` because a task was stopped by ${stoppedBy}`;
  const phrase = stoppedBy === undefined || code === 'completed' ? outcome : outcome + by;
  const text = `${phrase}${message && code !== 'completed' ? `: ${simplifyFailureMessage(message)}` : '.'}`;
  if (code !== 'run-failed') return [code, text];
  if (isImageUnavailable === true) return ['image-unavailable', text];
  return [cause === 'launch' || (cause === 'docker-engine' && startedAt === undefined) ? 'launch-failed' : code, text];
}

function judgeActiveRun({
  blockedBy,
  isAgentLost,
  place,
  queued,
  stall,
  state,
}: RunFacts): readonly [VerdictCode, string] {
  if (state !== 'waiting' && isAgentLost === true)
    return ['agent-unreachable', `has a task on ${place?.host ?? 'an agent'}, which is unreachable.`];
  if (stall !== undefined && state !== 'waiting')
    return [
      state === 'running' ? state : 'starting',
      `has a task that timed out: ${stall}, and its agent has not completed the kill.`,
    ];
  if (state === 'starting' || state === 'running') return [state, `is ${state}.`];
  // Use a generic message if there is no queue entry. A scheduler without a job queue does not report why a run waits.
  if (queued === undefined) return [blockedBy === undefined ? 'queued' : 'awaiting-dependency', 'is waiting.'];
  const code = CODES_OF_WAITS[queued.reason.type] ?? (canNeverStart(queued) ? 'unplaced' : 'queued');
  return [code, `${describeWaitReason(queued).replace(/\.$/, '')}.`];
}
