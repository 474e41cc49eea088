/** Waits for a project release. The scheduler runs the release, so it continues after a signal or the timeout. */
import { MesoError } from '../../../base/error.js';
import { pause } from '../../../base/system/pause.js';
import { formatElapsedMs, shortImageName, subjectName, withJobName, workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { shortDigest } from '../../../services/api/messages/image-messages.js';
import type { ProjectResource, ReleaseResource } from '../../../services/api/projects.js';
import { appIdFromInstanceId, parseTaskId } from '../../../services/records/instance-id.js';
import { isReleaseActive } from '../../../services/records/projects.js';
import { jobIdFromRunId } from '../../../services/records/run-id.js';
import type { Verdict } from '../../../services/records/verdict.js';
import {
  describeStep,
  type ProjectService,
  type ReleaseStep,
  releaseVerdictOf,
} from '../../../views/fields/services/project-rows.js';
import { LogReader } from '../../shared/logs/log-reader.js';
import { createTaskOutputWriter } from '../../shared/logs/task-output.js';
import type { ChangeSession } from '../../shared/sessions/change-session.js';
import { send } from '../../shared/sessions/services-session.js';
import { HOLD_MS, LAST_READ_MS, OBSTACLES, VerdictWait } from '../../shared/waiting/verdict-wait.js';
import { describeLastOutput, suggestionsOf } from '../../shared/waiting/wait-reports.js';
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

class ReleaseWait extends VerdictWait {
  /** The release as it was last read. Its verdict also says if a rollback has left the project stopped. */
  release: ReleaseResource | undefined;
  #services: ProjectResource['services'] = [];
  readonly #migrations: LogReader;
  /** The IDs of finished migration runs, and of the migration tasks whose output is streamed. */
  readonly #shown = new Set<string>();

  constructor(
    change: ChangeSession,
    private readonly name: string,
    private readonly number: number,
    private readonly isAborted: boolean,
  ) {
    super(change, `${name}: release ${number}`);
    const { interrupts, session } = change;
    const { printMessage, write } = createTaskOutputWriter(interrupts);
    const writeAbove = (_: unknown, data: Uint8Array) => {
      this.progress.erase();
      return write('stderr', data);
    };
    const out = { printMessage, write: writeAbove, interrupt: this.signal, callerReportsExit: true };
    this.#migrations = new LogReader(session, { follow: true, stdout: true, stderr: true }, out);
  }

  /**
   * Returns 0 once the release has succeeded, paused, or been aborted by this command, or the exit status after a
   * signal. Throws if the release fails. Also throws at the timeout, unless only the stability period remains and no
   * task has failed.
   */
  async follow(): Promise<number> {
    const { signal } = this;
    try {
      // The timeout restarts while a migration runs, so the services that wait for it still get the full time.
      do if (await this.read(() => this.#poll(signal))) this.timer.refresh();
      while (this.release?.verdict.state === 'pending');
      await Promise.race([this.#migrations.settled(), pause(LAST_READ_MS, signal)]);
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      this.end();
    }
    if (this.interruptStatus === undefined) return this.#conclude();
    this.#print(`${this.name}: release ${this.number} continues in the background. See: ${this.#showCommand}`);
    return this.interruptStatus;
  }

  get #showCommand(): string {
    return sh`mesoctl project show ${this.name}`;
  }

  /** Reads the release and reports what is new. Returns whether a migration is running. */
  async #poll(signal: AbortSignal): Promise<boolean> {
    const { name, number } = this;
    const { services } = this.change.session;
    const release = await services.native.release({ name, number, waitMs: this.release && HOLD_MS }, signal);
    const project = await services.native.project({ name }, signal);
    if (release === undefined || project === undefined)
      throw new MesoError('REFUSED', `${name} was deleted during release ${number}`, {
        suggestions: ['mesoctl project list'],
      });
    this.release = { ...release, verdict: releaseVerdictOf({ release, verdict: project.verdict }) };
    this.#services = project.services;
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
    if (texts.length === 0) texts.push(`${name}: ${release.state}`);
    this.showProgress(texts.values(), texts.length);
    // Only deployed apps must stay ready. The failure of a job or a removed app does not belong to this release.
    const isDeployedApp = ({ change, kind }: ReleaseStep) => kind === 'app' && change !== 'none' && change !== 'remove';
    const watched = release.state === 'stabilizing' ? this.#servicesWith(isDeployedApp) : busy;
    const awaitsOtherRun = release.state === 'preparing' && release.verdict.code === 'running';
    if (release.state === 'rolling-back' || awaitsOtherRun) await this.#report(release.verdict);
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
    if (!this.isNew(`${subject.name} ${code}`)) return;
    this.#print(withJobName(message, subject));
    for (const line of (await this.#readOutput(subject.task)).lines) this.#print(line);
  }

  /** Reads a task's last output. `lines` is empty if the same output was already printed, as in a crash loop. */
  async #readOutput(task: string | undefined) {
    const { lines, log } = await describeLastOutput(task, this.change.session.cluster);
    const isShown = !this.isNew(`${log.join('\n')}\n${lines.length}`) || this.#shown.has(task ?? '');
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
    const nameOf = ({ id, kind }: ReleaseStep) => (this.change.session.console.isTerminal ? subjectName(kind, id) : id);
    for (const step of release.services)
      if (verdict.state !== 'ok' || step.change !== 'none' || step.run !== undefined)
        this.#print(`${nameOf(step)}: ${this.#describeOutcome(release, step)}`);
    const isUndone = this.isAborted && verdict.code === 'cancelled';
    if (!isUndone) await this.#throwIfUnsuccessful(release);
    if (verdict.state === 'paused') this.#print(`${verdict.message} Next: ${verdict.try.slice(0, 2).join('   or   ')}`);
    else if (isUndone) this.#print(verdict.message);
    else if (verdict.state === 'ok') this.#print(`${name}: release ${number} succeeded (${this.span}).`);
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
      return `rolled back, but what its runs wrote stays. To run this version: ${sh`mesoctl job run ${workloadName(step.id)}`}`;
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
      digest === undefined ? shortImageName(name) : `${shortImageName(name)} (${shortDigest(digest)})`,
    );
    return `${[outcome, ...progress, ...images].join(', ')}.`;
  }

  /**
   * Throws the error for a failed or timed-out release. If an app is the cause, `details` has the same fields as for a
   * failed app deployment.
   */
  async #throwIfUnsuccessful(release: ReleaseResource): Promise<void> {
    const { session, timeoutMs } = this.change;
    const isLate = isReleaseActive(release) && release.verdict.state === 'pending';
    const hasFailed = !isLate || release.state === 'rolling-back';
    const late = hasFailed ? undefined : this.#busyServices()[0];
    const verdict = late?.verdict ?? release.verdict;
    const code = this.judge(this.name, release.verdict, { hasFailed, isUnplaced: verdict.code === 'unplaced' });
    if (code === undefined) return;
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
    const shown = withJobName(verdict, verdict.subject);
    const message = [...(isLate ? [timeout] : []), shown.message, ...lines].join('\n');
    throw new MesoError(code, message, { details, suggestions: suggestionsOf(shown) });
  }

  #print(message: string): void {
    this.progress.printAbove(message);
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
