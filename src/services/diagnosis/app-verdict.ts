/** The verdicts of an app and of its changes. Pure. */

import { formatCountWithNoun } from '../../base/text/format.js';
import { sh } from '../../base/text/shell-word.js';
import { simplifyFailureMessage } from '../api/messages/plain-cause.js';
import type { AppReport } from '../api/reports.js';
import { type ChangeFailure, isRolloutActive, type Rollout } from '../records/apps.js';
import { type FailureStreak, isCompleted, type TaskFailure, taskIdOf } from '../records/instances.js';
import { type Advice, STATE_OF_VERDICT_CODE, type Verdict, type VerdictCode } from '../records/verdict.js';
import { effectiveRolloutPolicy } from '../spec/app-traits.js';
import { projectNameOf } from '../spec/project-spec.js';
import { adviseOnFailure, GENERAL_ADVICE, lacksClusterImage, REQUEST_CHECK_REMEDY } from './app-advice.js';
import type { AppFacts, Obstacle } from './app-obstacle.js';
import { describeLoop, LOOP_FAILURES } from './failure-streak.js';

export interface ExaminedApp extends AppFacts {
  readonly now: number;
  readonly obstacle: Obstacle | undefined;
  /** Defined while tasks of the current configuration keep failing. */
  readonly streak: FailureStreak | undefined;
}

type ChangeFacts = Pick<AppReport, 'rollout' | 'verdict' | 'versions'>;

/**
 * A verdict without the app's name. `toVerdict` puts the name before `text`, and adds it to `commands` such as
 * `app show`. A command that starts with `mesoctl` is already complete.
 */
interface Finding {
  readonly code: VerdictCode;
  readonly text: string;
  readonly task?: string | undefined;
  readonly commands?: readonly string[];
  readonly advice?: Advice | undefined;
}

const WHY = 'why app';
const BLOCKING_CODES: readonly VerdictCode[] = ['agent-unreachable', 'over-quota', 'unplaced', 'volume-unavailable'];

export function judgeApp(app: ExaminedApp): Verdict {
  const finding = app.isDeleting
    ? ({ code: 'stopping', text: ' is being deleted.' } as const)
    : (withLostMachine(app, judgeHaltedRollout(app)) ??
      withBlockedRestart(app, judgeLoop(app)) ??
      judgeRequests(app) ??
      judgeCanaries(app) ??
      judgeProgress(app));
  const name = app.spec.id.slice(1);
  const verdict = toVerdict(name, finding);
  const { projectUndo } = app;
  if (projectUndo === undefined) return verdict;
  const appUndo = [sh`mesoctl app rollback ${name}`, sh`mesoctl app abort ${name}`];
  return { ...verdict, try: verdict.try.flatMap((command) => (appUndo.includes(command) ? projectUndo : command)) };
}

/**
 * Returns the verdict of the change that created `version`. A later version that leaves the task definition unchanged,
 * such as one that only scales the app, continues that change instead of superseding it.
 */
export function judgeChange({ rollout, verdict, versions }: ChangeFacts, version: string): Verdict {
  const { name } = verdict.subject;
  const first = versions.findIndex((one) => one.version === version);
  if (first === 0) return verdict;
  for (let at = first; at > 0; at--) {
    const failure = versions[at]?.failure;
    if (failure !== undefined && at !== first && versions[first]?.isUnproven !== true) break;
    if (failure !== undefined) {
      const rollback = at === 1 && rollout?.state !== 'returned' ? rollout : undefined;
      if (failure.isRolledBack && rollback?.state === 'returning' && verdict.state === 'pending') return verdict;
      const outcome = rollback === undefined ? ' and was rolled back' : ', and its rollback has not succeeded';
      const finding = describeFailure(failure, failure.isRolledBack ? outcome : '', ['app show']);
      const isRestored = failure.isRolledBack && at === 1 && rollback === undefined && verdict.state === 'ok';
      return toVerdict(
        name,
        isRestored ? { ...finding, text: `${finding.text} ${describeRestored(verdict)}` } : finding,
      );
    }
    if (versions[at - 1]?.isContinuation !== true) break;
    if (at === 1) return verdict;
  }
  return toVerdict(name, describeFailure({ code: 'superseded' }, '', ['app history']));
}

/** Describes the result of a finished rollback, given the app's current verdict. */
export function describeRestored({ code }: Verdict): string {
  return code === 'stopped' ? 'The app is scaled to 0, so nothing runs.' : 'The previous version runs again.';
}

function toVerdict(name: string, { advice, code, commands = [], task, text }: Finding): Verdict {
  const general = commands.map((command) => {
    if (command.startsWith('mesoctl ')) return command;
    const [, verb, flags] = /^(\S+ \S+)(.*)$/.exec(command) ?? [];
    return `mesoctl ${verb} ${sh`${name}`}${flags}`;
  });
  return {
    state: STATE_OF_VERDICT_CODE[code],
    code,
    subject: { kind: 'app', name, task },
    message: `${name}${text}`,
    advice: advice?.text ?? GENERAL_ADVICE[code],
    try: [...new Set(general.toSpliced(commands[0] === WHY ? 1 : 0, 0, ...(advice?.commands ?? [])))],
  };
}

/** Ends a sentence, with the cause if there is one. */
function because(cause: string | undefined): string {
  return cause ? `: ${simplifyFailureMessage(cause)}` : '.';
}

function describeFailure(failure: ChangeFailure, outcome: string, commands: readonly string[]): Finding {
  const { code, isRolledBack, message, reason, taskId } = failure;
  const texts: Partial<Record<ChangeFailure['code'], string>> = {
    superseded: 'was superseded by another one.',
    cancelled: `was ${isRolledBack ? 'aborted' : 'cancelled'}${outcome}.`,
    refused: `was not started${because(reason)}`,
  };
  const last = message ? ` Last failure${because(message)}` : '';
  return {
    code,
    text: `: the deployment ${texts[code] ?? `failed${outcome}${because(reason)}${last}`}`,
    task: taskId,
    commands,
    advice:
      code in texts
        ? undefined
        : { text: `Deploy a corrected definition${isRolledBack ? '' : ', or return to the previous one'}.` },
  };
}

/**
 * Returns why the rollout has failed, if it has. Versions before 0.3.0 stored only the reason text, so the code is then
 * derived from `lastFailure`.
 */
export function rolloutFailureOf(rollout: Rollout, lastFailure: TaskFailure | undefined): ChangeFailure | undefined {
  const { failure, from, reason, state, to } = rollout;
  if (reason === undefined) return undefined;
  if (failure !== undefined) return failure;
  if (state === 'blocked') return { code: 'refused', reason };
  const isRolledBack = state === 'returning' || state === 'returned' || undefined;
  if (lastFailure === undefined || lastFailure.version !== (isRolledBack ? from : to))
    return { code: 'deadline-exceeded', reason, isRolledBack };
  const { cause, message, taskId } = lastFailure;
  const ofExit = cause === 'launch' || lastFailure.state === 'TASK_ERROR' ? 'launch-failed' : 'crash-loop';
  return { code: lastFailure.state === 'TASK_KILLED' ? 'unhealthy' : ofExit, reason, taskId, message, isRolledBack };
}

/**
 * Returns the finding for a paused, blocked, cancelled or failed rollout. The last two are ignored once all instances
 * are current and ready.
 */
function judgeHaltedRollout(app: AppFacts): Finding | undefined {
  const { outdated = 0, ready, rollout, wanted } = app;
  const steps = ['app resume', 'app abort'];
  if (rollout === undefined) return undefined;
  const { state } = rollout;
  const failure = rolloutFailureOf(rollout, app.lastFailure);
  if (state === 'paused' && failure === undefined)
    return { code: 'paused', text: ': the deployment is paused.', commands: steps };
  const isIncomplete = outdated > 0 || ready < wanted;
  if (state === 'cancelled' && isIncomplete) return describeFailure({ code: 'cancelled' }, '', steps);
  if (failure === undefined) return undefined;
  if (state === 'paused') return describeFailure(failure, ' and is paused', steps);
  if (state === 'blocked') return describeFailure(failure, '', steps);
  if (state !== 'failed' || !isIncomplete) return undefined;
  const advice = app.lastFailure?.cause && app.lastFailure.version === rollout.to ? adviseOnFailure(app) : undefined;
  return { ...describeFailure(failure, '', remediesOf(app)), ...(advice && { advice }) };
}

/**
 * Adds a missing volume or agent to the finding of a halted rollout, because no deployment can finish without it. Its
 * advice replaces that for an exceeded deadline, which is no evidence against the definition.
 */
function withLostMachine({ obstacle, ready, wanted }: ExaminedApp, finding: Finding | undefined): Finding | undefined {
  const isOfMachine = obstacle?.code === 'volume-unavailable' || obstacle?.code === 'agent-unreachable';
  if (finding === undefined || !isOfMachine || ready >= wanted) return finding;
  const text = `${finding.text} It has ${ready} of ${formatCountWithNoun(wanted, 'instance')} ready${because(obstacle.cause)}`;
  if (finding.code !== 'deadline-exceeded' || obstacle.advice === undefined) return { ...finding, text };
  // A paused rollout stays paused after the machine has returned, so keep the commands that end the pause.
  const commands = finding.commands?.[0] === WHY ? [WHY] : finding.commands;
  return { ...finding, text, advice: obstacle.advice, ...(commands && { commands }) };
}

/** Adds what keeps a failing app from its next restart, because that must be repaired first. */
function withBlockedRestart({ obstacle }: ExaminedApp, finding: Finding | undefined): Finding | undefined {
  if (finding === undefined || obstacle === undefined || !BLOCKING_CODES.includes(obstacle.code)) return finding;
  const text = `${finding.text} An instance cannot start now${because(obstacle.cause)}`;
  return { ...finding, text, advice: obstacle.advice ?? finding.advice };
}

function judgeLoop(app: ExaminedApp): Finding | undefined {
  const { rollout, spec, streak } = app;
  if (streak === undefined) return undefined;
  const { code, count, message, taskId } = streak;
  if (code === 'run-failed') {
    const text = ` failed and is not restarted, because its restart policy is "never"${because(message)}`;
    const restart = `app restart${app.deployments.length > 0 ? ' --force' : ''}`;
    return { code, text, task: taskId, commands: [WHY, restart], advice: adviseOnFailure(app) };
  }
  // Do not report a failure loop while a secret is missing: the master refuses those launches, so the app is not at
  // fault.
  if (count < LOOP_FAILURES || app.awaitedSecret !== undefined) return undefined;
  // Do not report the loop during an update that the scheduler will pause or roll back. That outcome is reported
  // instead.
  if (rollout?.state === 'rolling' && isUpdate(rollout) && effectiveRolloutPolicy(spec).onFailure !== 'none')
    return undefined;
  const kept = app.rollbackBlocker === undefined ? '' : ` It is not rolled back, because ${app.rollbackBlocker}.`;
  const text = ` ${describeLoop(code, count)}${because(message)} The scheduler will keep restarting the app.${kept}`;
  return { code, text, task: taskId, commands: remediesOf(app), advice: adviseOnFailure(app) };
}

function judgeRequests(app: AppFacts): Finding | undefined {
  if (app.requestFailure === undefined) return undefined;
  const { reason, taskId } = app.requestFailure;
  return {
    code: 'unhealthy',
    text: ` fails requests: ${reason}.`,
    task: taskId,
    commands: remediesOf(app),
    advice: { text: REQUEST_CHECK_REMEDY },
  };
}

function isUpdate({ from, to }: Rollout): boolean {
  return from !== undefined && from !== to;
}

function remediesOf(app: AppFacts): readonly string[] {
  const { deployments, isFirstVersion, projectUndo, rollout } = app;
  const isLocked = deployments.length > 0;
  if (lacksClusterImage(app) && (isFirstVersion || !isLocked)) return [WHY];
  const lacksImage = app.instances.some(({ failures }) => failures?.code === 'image-unavailable');
  if (isFirstVersion && projectUndo === undefined) {
    const force = isLocked ? ' --force' : '';
    if (app.spec.pod !== undefined)
      return [WHY, isLocked ? 'mesoctl app deploy FILE --force' : 'mesoctl app deploy FILE'];
    return [WHY, `app set${force} ${lacksImage ? '--image IMAGE' : '-- COMMAND'}`];
  }
  return [WHY, isLocked && rollout !== undefined && isUpdate(rollout) ? 'app abort' : 'app rollback'];
}

function judgeCanaries({ rollout, spec }: AppFacts): Finding | undefined {
  if (rollout?.state !== 'awaiting') return undefined;
  const count = Math.min(spec.rollout?.canary ?? 0, spec.instances);
  const text = `: ${formatCountWithNoun(count, 'new instance')} ${count === 1 ? 'is' : 'are'} ready alongside the old ones.`;
  return { code: 'awaiting-promotion', text, commands: ['app promote', 'app abort'] };
}

function judgeStopped({ spec, stopForJob }: AppFacts): Finding {
  const code = 'stopped';
  if (stopForJob === undefined) return { code, text: ' is scaled to 0 instances.', commands: ['app scale 1'] };
  const commands = [sh`mesoctl why project ${projectNameOf(spec.id) ?? ''}`];
  const text =
    stopForJob.resumesWith === undefined
      ? 'Do not scale it up: the job is irreversible, and may have changed the data. If the release has failed, deploy a corrected definition.'
      : 'Do not scale it up. It restarts automatically after the job has ended.';
  return { code, text: ' was stopped by a release, for a job that mounts its volume.', advice: { text, commands } };
}

function judgeProgress(app: ExaminedApp): Finding {
  const { instances, isUnproven, obstacle, outdated = 0, ready, rollout, spec, streak, wait, wanted } = app;
  const count = `${ready} of ${formatCountWithNoun(wanted, 'instance')} ready`;
  // For an `instances: all` app, do not require instances on agents that lack the capacity for one.
  const placeable = wanted - (wait?.fullAgents?.count ?? 0);
  // Check `outdated` too, because `ready` can include an old instance that has returned from an unreachable agent.
  if (ready < placeable || outdated > 0 || isRolloutActive(rollout)) {
    const advice = obstacle?.advice;
    const unready = instances.find(({ isReady, phase }) => phase === 'running' && !isReady);
    const details = {
      task: obstacle?.taskId ?? (unready && taskIdOf(unready)),
      advice,
      commands: advice?.commands ? [WHY] : [WHY, 'app show'],
    };
    if (rollout?.state === 'returning')
      return {
        ...details,
        code: 'rolling-back',
        text: ` is rolling back, with ${count}${because(obstacle?.cause ?? rollout.reason)}`,
      };
    const code = obstacle?.code ?? 'starting';
    const verb = isRolloutActive(rollout) ? 'is deploying, with' : 'has';
    const old = outdated > 0 ? `, with ${outdated} on an earlier definition` : '';
    return { ...details, code, text: ` ${verb} ${count}${old}${because(obstacle?.cause)}` };
  }
  if (spec.instances === 0) return judgeStopped(app);
  if (instances.length > 0 && instances.every(isCompleted))
    return { code: 'completed', text: ' has completed.', task: instances[0]?.finished?.taskId, commands: ['app logs'] };
  // A version that has passed its stability period is reported as stabilizing again only after more than one
  // consecutive failure.
  if ((isUnproven && ready > 0) || (streak?.count ?? 0) > 1) {
    const last = streak === undefined ? '' : ` Last failure${because(streak.message)}`;
    const text = ` has ${count}, and must stay ready for the stability period.${last}`;
    return {
      code: 'stabilizing',
      text,
      task: streak?.taskId,
      commands: streak === undefined ? [] : [WHY],
      advice: streak && adviseOnFailure(app),
    };
  }
  // Replacements can be waiting even though all instances are ready, because an instance that must leave its agent
  // keeps running until it is replaced.
  const waiting = wait !== undefined && spec.allAgents !== true ? obstacle : undefined;
  if (waiting?.code === 'unplaced' || waiting?.code === 'over-quota')
    return {
      code: 'ready',
      text: ` has ${count}, and a replacement is waiting for an agent${because(waiting.cause)}`,
      advice: waiting.advice,
    };
  // Keep advising on the last failure if it was caused by a resource limit, which will be hit again. Other causes are
  // resolved by a successful launch.
  const { cause, version } = app.lastFailure ?? {};
  const isLimited =
    cause !== undefined &&
    cause !== 'launch' &&
    cause !== 'docker-engine' &&
    instances.some((one) => one.configId === version);
  return { code: 'ready', text: ` has ${count}.`, advice: isLimited ? adviseOnFailure(app) : undefined };
}
