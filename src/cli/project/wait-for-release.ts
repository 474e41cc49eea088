/** Waits for a project release. The scheduler runs the release, so it continues after a signal or the timeout. */
import { MesoError } from '../../base/error.js';
import { pause } from '../../base/system/pause.js';
import { formatElapsedMs } from '../../base/text/format.js';
import { sh } from '../../base/text/shell-word.js';
import { clampTimerDelay } from '../../base/timer-delay.js';
import { shortDigest } from '../../services/api/messages/image-messages.js';
import type { ProjectResource, ReleaseResource } from '../../services/api/projects.js';
import { appIdFromInstanceId, parseTaskId } from '../../services/api/records/instance-id.js';
import { isReleaseActive } from '../../services/api/records/projects.js';
import { jobIdFromRunId } from '../../services/api/records/run-id.js';
import type { Verdict } from '../../services/api/verdict.js';
import { describeStep, type ProjectService, type ReleaseStep } from '../../views/fields/services/project-rows.js';
import type { ChangeSession } from '../app/change-session.js';
import { LogReader } from '../app/log-reader.js';
import {
  HOLD_MS,
  LAST_READ_MS,
  OBSTACLES,
  readWithRetries,
  summarizeProgress,
} from '../app/rollout/wait-for-changes.js';
import { describeLastOutput, suggestionsOf } from '../app/rollout/wait-reports.js';
import { Progress } from '../output/progress.js';
import { createTaskOutputWriter } from '../sandbox/task-output.js';
import { send } from '../services/services-session.js';
import { tasksOfRun } from './project-logs.js';

interface WaitOptions {
  readonly detach: boolean;
  /**
   * Whether the request created a release. False if it changed nothing, or returned the release already in progress.
   */
  readonly isNew: boolean;
  /** True if this command aborted the release. A completed rollback then counts as success. */
  readonly isAborted?: boolean;
}

/** The word that is printed for an updated app, by the release's action. */
const OUTCOMES: Partial<Record<ReleaseResource['action'], string>> = {
  stop: 'stopped',
  start: 'started',
  restart: 'restarted',
  rollback: 'restored',
};

class ReleaseWait {
  /** The release as it was last read. */
  release: ReleaseResource | undefined;
  #services: ProjectResource['services'] = [];
  readonly #startedMs = performance.now();
  readonly #timeout = new AbortController();
  readonly #end = new AbortController();
  readonly #progress: Progress;
  readonly #migrations: LogReader;
  /**
   * Keys of what must not be printed again: reported problems, printed output and its tasks, and finished migration
   * runs.
   */
  readonly #shown = new Set<string>();

  constructor(
    private readonly change: ChangeSession,
    private readonly name: string,
    private readonly number: number,
    private readonly isAborted: boolean,
  ) {
    const { interrupts, session } = change;
    const { printMessage, write } = createTaskOutputWriter(interrupts);
    this.#progress = new Progress(session.console, `${name}: release ${number}`, () => performance.now());
    const writeAbove = (_: unknown, data: Uint8Array) => {
      this.#progress.erase();
      return write('stderr', data);
    };
    const out = { printMessage, write: writeAbove, interrupt: this.#end.signal, callerReportsExit: true };
    this.#migrations = new LogReader(session, { follow: true, stdout: true, stderr: true }, out);
  }

  /**
   * Returns 0 once the release has succeeded, paused, or been aborted by this command, or the exit status after a
   * signal. Throws if the release fails. Also throws at the timeout, unless only the stability period remains and no
   * task has failed.
   */
  async follow(): Promise<number> {
    const { interrupts, timeoutMs } = this.change;
    const timer = setTimeout(() => this.#timeout.abort(), clampTimerDelay(timeoutMs));
    const signal = AbortSignal.any([this.#timeout.signal, interrupts.stage(0)]);
    try {
      // The timeout restarts while a migration runs, so the services that wait for it still get the full time.
      do if (await readWithRetries(() => this.#read(signal), signal)) timer.refresh();
      while (this.release?.verdict.state === 'pending');
      await Promise.race([
        this.#migrations.settled(),
        pause(LAST_READ_MS, AbortSignal.any([signal, this.#end.signal])),
      ]);
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      clearTimeout(timer);
      this.#end.abort();
      this.#progress.end();
    }
    if (interrupts.first === undefined) return this.#conclude();
    this.#print(`${this.name}: release ${this.number} continues in the background. See: ${this.#showCommand}`);
    return 128 + interrupts.first.signal;
  }

  get #showCommand(): string {
    return sh`mesoctl project show ${this.name}`;
  }

  /** Reads the release and reports what is new. Returns whether a migration is running. */
  async #read(signal: AbortSignal): Promise<boolean> {
    const { name, number } = this;
    const { services } = this.change.session;
    const release = await services.native.release({ name, number, waitMs: this.release && HOLD_MS }, signal);
    const project = await services.native.project({ name }, signal);
    if (release === undefined || project === undefined)
      throw new MesoError('REFUSED', `${name} was deleted during release ${number}`, {
        suggestions: ['mesoctl project list'],
      });
    [this.release, this.#services] = [release, project.services];
    let isMigrating = false;
    for (const { name: label, run: id } of release.services) {
      if (id === undefined || this.#shown.has(id)) continue;
      const job = await services.jobWithRun({ id, jobId: jobIdFromRunId(id) }, signal);
      const run = job?.runs.find((one) => one.id === id);
      const tasks = tasksOfRun(run, label);
      this.#migrations.start(tasks, 0);
      for (const { taskId } of tasks) this.#shown.add(taskId);
      if (run?.verdict.state !== 'pending') this.#shown.add(id);
      isMigrating ||= run?.state === 'running';
    }
    if (release.verdict.state !== 'pending') return false;
    const busy = this.#busyServices();
    const texts = busy.map((service) => `${service.name}: ${progressOf(service)}`);
    this.#progress.update(
      texts.length === 0 ? `${name}: ${release.state}` : summarizeProgress(texts.values(), texts.length),
    );
    // Only deployed apps must stay ready. The failure of a job or a removed app does not belong to this release.
    const isDeployedApp = ({ change, kind }: ReleaseStep) => kind === 'app' && change !== 'none' && change !== 'remove';
    const watched = release.state === 'stabilizing' ? this.#servicesWith(isDeployedApp) : busy;
    if (release.state === 'rolling-back') await this.#report(release.verdict);
    else
      for (const { verdict } of watched)
        if (verdict.state === 'failed' || OBSTACLES.includes(verdict.code)) await this.#report(verdict);
    return isMigrating;
  }

  #servicesWith(matches: (step: ReleaseStep) => boolean): ProjectService[] {
    return this.#services.filter(({ id }) => this.release?.services.some((step) => step.id === id && matches(step)));
  }

  #busyServices(): ProjectService[] {
    return this.#servicesWith(({ state }) => state === 'applying' || state === 'restoring');
  }

  /** Prints a problem once, with the last output of its task. */
  async #report({ code, message, subject }: Verdict): Promise<void> {
    const key = `${subject.name} ${code}`;
    if (this.#shown.has(key)) return;
    this.#shown.add(key);
    this.#print(message);
    for (const line of (await this.#readOutput(subject.task)).lines) this.#print(line);
  }

  /** Reads a task's last output. `lines` is empty if the same output was already printed, as in a crash loop. */
  async #readOutput(task: string | undefined) {
    const { lines, log } = await describeLastOutput(task, this.change.session.cluster);
    const key = `${log.join('\n')}\n${lines.length}`;
    const isShown = this.#shown.has(task ?? '') || this.#shown.has(key);
    this.#shown.add(key);
    return { lines: isShown ? [] : lines, log };
  }

  async #conclude(): Promise<number> {
    const { name, number, release } = this;
    if (release === undefined)
      throw new MesoError(
        'TIMEOUT',
        `${name}: the scheduler does not respond, so the outcome of release ${number} is not known`,
        { suggestions: [this.#showCommand] },
      );
    const { verdict } = release;
    for (const step of release.services)
      if (verdict.state !== 'ok' || step.change !== 'none' || step.run !== undefined)
        this.#print(`${step.id}: ${this.#describeOutcome(release, step)}`);
    // A timeout during the stability period is not an error, provided that no task has failed.
    const isServing = verdict.code === 'stabilizing' && verdict.subject.task === undefined;
    const isUndone = this.isAborted && verdict.code === 'cancelled';
    if ((verdict.state === 'failed' && !isUndone) || (verdict.state === 'pending' && !isServing))
      throw await this.#toError(release);
    if (verdict.state === 'paused') this.#print(`${verdict.message} Next: ${verdict.try.slice(0, 2).join('   or   ')}`);
    else if (isUndone) this.#print(verdict.message);
    else if (isServing) this.#print(`${name}: --timeout expired before the end of the stability period.`);
    else this.#print(`${name}: release ${number} succeeded (${formatElapsedMs(performance.now() - this.#startedMs)}).`);
    return 0;
  }

  #describeOutcome({ action, verdict }: ReleaseResource, step: ReleaseStep): string {
    const isRestored = action === 'rollback' ? step.state === 'applied' : step.state === 'restored';
    if (
      step.kind === 'job' &&
      step.change === 'update' &&
      isRestored &&
      (action === 'rollback' || step.run !== undefined)
    )
      return `rolled back, but what its runs wrote stays. To run this version: ${sh`mesoctl job run ${step.id}`}`;
    const service = this.#services.find(({ name }) => name === step.name);
    const hasFailed = verdict.state === 'failed';
    const isUpdated = step.kind === 'app' && step.change === 'update' && step.state === 'applied';
    const isCause = hasFailed && step.state === 'applying' && step.id === verdict.subject.name;
    // The step's message is printed only while the release is pending. After a failure or a pause, the verdict includes
    // it.
    const outcome =
      (isCause && 'failed') ||
      (isUpdated && OUTCOMES[action]) ||
      describeStep(verdict.state === 'pending' ? step : { ...step, message: undefined });
    const progress = service?.kind === 'app' && !(isUpdated && action === 'stop') ? [progressOf(service)] : [];
    const images = (hasFailed ? (service?.images ?? []) : []).map(({ digest, name }) =>
      digest === undefined ? name : `${name} (${shortDigest(digest)})`,
    );
    return `${[outcome, ...progress, ...images].join(', ')}.`;
  }

  /**
   * Builds the error for a failed or timed-out release. If an app is the cause, `details` has the same fields as for a
   * failed app deployment.
   */
  async #toError(release: ReleaseResource): Promise<MesoError> {
    const { session, timeoutMs } = this.change;
    const isLate = isReleaseActive(release) && release.verdict.state === 'pending';
    const late = isLate && release.state !== 'rolling-back' ? this.#busyServices()[0] : undefined;
    const verdict = late?.verdict ?? release.verdict;
    const { task } = verdict.subject;
    const { lines, log } = await this.#readOutput(task);
    const instance = parseTaskId(task ?? '')?.instanceId;
    const app = late?.kind === 'app' ? `/${late.id}` : instance && appIdFromInstanceId(instance);
    const report = app
      ? await session.services.app(app, AbortSignal.timeout(LAST_READ_MS)).catch(() => undefined)
      : undefined;
    const { lastFailure: failure, ready, rollout, wanted } = report ?? {};
    const details = {
      project: this.name,
      release,
      app,
      ready,
      wanted,
      verdict,
      failure,
      rollout,
      ...(task !== undefined && { task, log }),
    };
    const timeout = `${this.name}: release ${this.number} did not end within ${formatElapsedMs(timeoutMs)}. It continues.`;
    // Uses TASK_FAILED even for a timeout during a rollback, because the release has already failed.
    const code =
      !isLate || release.state === 'rolling-back' ? 'TASK_FAILED' : verdict.code === 'unplaced' ? 'NO_FIT' : 'TIMEOUT';
    const message = [...(isLate ? [timeout] : []), verdict.message, ...lines].join('\n');
    return new MesoError(code, message, { details, suggestions: suggestionsOf(verdict) });
  }

  #print(message: string): void {
    this.#progress.printAbove(message);
  }
}

function progressOf({ ready, verdict: { code }, wanted }: ProjectService): string {
  if (wanted === undefined || code === 'stopped' || code === 'completed') return code;
  return `${ready} of ${wanted} ready${['ready', 'starting', 'stabilizing'].includes(code) ? '' : `, ${code}`}`;
}

/** Waits for the release that a request has returned, unless `detach` is set. Returns the exit status and the release. */
export async function awaitRelease(
  change: ChangeSession,
  name: string,
  number: number,
  { detach, isAborted = false, isNew }: WaitOptions,
) {
  const { session } = change;
  if (detach || !isNew) {
    const release = await send(session, (signal) => session.services.native.release({ name, number }, signal));
    const isDone = !isNew && release?.verdict.state === 'ok';
    if (isDone) session.console.printMessage(`${name}: nothing to do. It stays at release ${number}.`);
    else if (detach)
      session.console.printMessage(`${name}: accepted as release ${number}. See: ${sh`mesoctl project show ${name}`}`);
    if (isDone || detach) return { status: 0, release };
  }
  const wait = new ReleaseWait(change, name, number, isAborted);
  return { status: await wait.follow(), release: wait.release };
}
