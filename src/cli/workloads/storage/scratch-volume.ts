/** The volume of `storage test`. It belongs to an app whose task writes to it on request, and which needs only the agent's `sh` and `dd`. */
import { MesoError } from '../../../base/error.js';
import { pause } from '../../../base/system/pause.js';
import { formatElapsedMs } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { VolumeStorage } from '../../../services/api/volume-storage.js';
import { TEST_APP } from '../../../services/records/storage-classes.js';
import { type ServicesSession, send } from '../../shared/sessions/services-session.js';
import { findAppContainer } from '../app/exec-app.js';
import { runInContainer } from '../task/exec-task.js';

export interface Holder {
  readonly agentId: string;
  readonly host: string;
}

const NAME = TEST_APP.id.slice(1);
const POLL_MS = 250;
/** A plugin may take two minutes for each of the calls in a move. */
const STEP_MS = 10 * 60_000;
/** How long the app may lack an agent, or a volume may keep failing, before the step is given up. */
const OBSTACLE_MS = 20_000;
/** The exit status of a script whose file operation has failed. Any other failure says nothing about the storage. */
const FAILED = 42;

export class ScratchVolume {
  #size = 0;
  #instanceId = '';
  #hostname: string | { readonly not: string } | undefined;
  /** The version of the app, or null before its creation. */
  #version: string | null = null;

  constructor(
    private readonly session: ServicesSession,
    private readonly className: string,
    private readonly interrupted: AbortSignal,
  ) {}

  async create(size: number): Promise<Holder> {
    this.#size = size;
    return this.#deploy('create a volume').catch((error: unknown) => {
      if (!(error instanceof MesoError) || error.details.reason !== 'exists') throw error;
      const message = `cannot test storage class ${this.className}: the app ${NAME} exists. Wait for the test that is running, or delete the app of an interrupted one`;
      throw new MesoError('REFUSED', message, { suggestions: [sh`mesoctl app delete ${NAME}`] });
    });
  }

  move(hostname: string | { readonly not: string }): Promise<Holder> {
    this.#hostname = hostname;
    return this.#deploy('move the volume to another agent');
  }

  /** Returns the provider's error, if it has kept the old size. */
  async expand(size: number): Promise<string | undefined> {
    this.#size = size;
    await this.#deploy('expand the volume');
    const { failure } = (await this.#storage()) ?? {};
    return failure?.operation === 'expand' ? failure.message : undefined;
  }

  /** Gives the volume to the other agent while its task has it mounted. Returns false if the storage lets both have it. */
  async detachFor({ agentId }: Holder): Promise<boolean> {
    const operation = 'detach the volume beneath its writer';
    await send(this.session, (signal) =>
      this.session.services.controlStorageTest(this.#instanceId, { action: 'detach', agentId }, signal),
    );
    return this.#poll(operation, async () => {
      const { error, stage } = (await this.#storage())?.fenceTest ?? {};
      if (error !== undefined) throw this.#error(operation, error);
      return stage === 'taken' || (stage === 'attached-twice' ? false : undefined);
    });
  }

  /** Returns whether the storage has acknowledged the new file. */
  tryWrite(file: string): Promise<boolean> {
    return this.#run('write to the volume', `command -v dd || exit; echo ${file} | dd of=data/${file} conv=fsync`);
  }

  async write(file: string): Promise<void> {
    if (!(await this.tryWrite(file))) throw this.#error('write to the volume', 'the write has failed');
  }

  has(file: string): Promise<boolean> {
    return this.#run('read the volume', `test -e data/${file}`);
  }

  /** Returns whether the volume has what `write` wrote. */
  isIntact(file: string): Promise<boolean> {
    return this.#run('read the volume', `read text <data/${file} && test "$text" = ${file}`);
  }

  /** Stores the result of the test in the volume's class. */
  async record(fences: boolean): Promise<void> {
    const { services } = this.session;
    await send(this.session, (signal) =>
      services.controlStorageTest(this.#instanceId, { action: 'record', fences }, signal),
    );
  }

  /** Waits until the provider has deleted the volume, or until the next interruption. */
  async delete(): Promise<void> {
    if (this.#version === null) return;
    const { console, services } = this.session;
    const app = await send(this.session, (signal) => services.native.app({ name: NAME }, signal));
    // The app may have expired, and belong to another test by now.
    if (app?.version !== this.#version) return;
    console.printMessage('Deleting the scratch volume.');
    await send(this.session, (signal) => services.native.delete({ kind: 'app', name: NAME }, signal));
    const wasInterrupted = this.interrupted.aborted;
    const isOver = async () => (this.interrupted.aborted && !wasInterrupted) || (await this.#storage()) === undefined;
    await this.#poll('delete the volume', async () => (await isOver()) || undefined, null);
  }

  /** Deploys the app, and waits until its new task runs. */
  async #deploy(operation: string): Promise<Holder> {
    const { native } = this.session.services;
    const document = {
      kind: 'app',
      name: NAME,
      labels: { [TEST_APP.label]: this.className },
      cmd: 'trap exit TERM; sleep 86400 & wait',
      cpus: 0.1,
      mem: '32M',
      volumes: { data: { size: `${this.#size}M`, class: this.className } },
      where: this.#hostname && { hostname: this.#hostname },
    };
    const request = { documents: [document], force: true, if_version: this.#version };
    const { changes } = await send(this.session, (signal) => native.apply(request, signal));
    const version = changes[0]?.version;
    this.#version = version ?? null;
    let blockedAtMs: number | undefined;
    return this.#poll(operation, async () => {
      const app = await send(this.session, (signal) => native.app({ name: NAME, version }, signal));
      if (app === undefined) throw this.#error(operation, `the app ${NAME} has been deleted`);
      const { tasks, verdict } = app;
      const { failure } = (await this.#storage()) ?? {};
      const { agent_id: agentId, host } = tasks.find((task) => task.state === 'running' && !task.outdated) ?? {};
      if (verdict.state === 'ok' && agentId !== undefined && host !== undefined) return { agentId, host };
      const isProgressing = ['starting', 'stabilizing', 'stopping'].includes(verdict.code);
      blockedAtMs = isProgressing ? undefined : (blockedAtMs ?? performance.now());
      if (verdict.state !== 'failed' && performance.now() - (blockedAtMs ?? Infinity) < OBSTACLE_MS) return undefined;
      throw this.#error(operation, failure?.message ?? verdict.message);
    });
  }

  async #storage(): Promise<VolumeStorage | undefined> {
    const { volumes } = await send(this.session, (signal) => this.session.services.volumes(signal));
    const own = volumes.filter(({ appId }) => appId === TEST_APP.id);
    // The volume of an earlier test may still be being deleted.
    this.#instanceId ||= own.find(({ state }) => state !== 'deleting')?.instanceId ?? '';
    return own.find(({ instanceId }) => instanceId === this.#instanceId)?.storage;
  }

  /** Runs a script in the task's container, and returns whether its last command has succeeded. */
  async #run(operation: string, script: string): Promise<boolean> {
    const task = await findAppContainer(NAME, this.session);
    let output = '';
    const write = async (_: unknown, data: Uint8Array) => {
      output = `${output}${Buffer.from(data)}`.slice(-500);
    };
    const words = ['sh', '-c', `${script} || exit ${FAILED}`];
    const signal = AbortSignal.timeout(STEP_MS);
    const options = { words, interactive: false, tty: false, write, signal };
    const status = await runInContainer(options, task, this.session.cluster);
    this.interrupted.throwIfAborted();
    if (signal.aborted) throw this.#timeout(operation);
    if (status === 0 || status === FAILED) return status === 0;
    throw this.#error(operation, `a command on ${task.hostname} exited with status ${status}. ${output.trim()}`);
  }

  async #poll<T>(operation: string, read: () => Promise<T | undefined>, signal: AbortSignal | null = this.interrupted) {
    for (
      const endMs = performance.now() + STEP_MS;
      performance.now() < endMs;
      await pause(POLL_MS, signal ?? undefined)
    ) {
      signal?.throwIfAborted();
      const result = await read();
      if (result !== undefined) return result;
    }
    throw this.#timeout(operation);
  }

  #timeout(operation: string): MesoError {
    return this.#error(operation, `it has not finished within ${formatElapsedMs(STEP_MS)}`, 'TIMEOUT');
  }

  #error(operation: string, cause: string, code: 'REFUSED' | 'TIMEOUT' = 'REFUSED'): MesoError {
    return new MesoError(code, `the test of storage class ${this.className} cannot ${operation}: ${cause}`);
  }
}
