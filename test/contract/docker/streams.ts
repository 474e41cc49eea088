/** Tests the input and output of Docker containers. This suite runs against both Docker and the fake daemon. */
import { randomInt, randomUUID } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Logger } from '../../../src/base/system/logger.js';
import type { ContainerSpec, ContainerTermination } from '../../../src/runtime/containerizer.js';
import type { ContainerIdAndInitPid } from '../../../src/runtime/docker/container-init.js';
import type { DockerEngine, EngineContainerConfig } from '../../../src/runtime/docker/engine/engine.js';
import { DockerExecManager } from '../../../src/runtime/docker/exec/exec-manager.js';
import { signalViaExec } from '../../../src/runtime/docker/exec/signal-via-exec.js';
import { ContainerOutput } from '../../../src/runtime/docker/output/container-output.js';
import { TaskStreams } from '../../../src/runtime/docker/streams/task-streams.js';
import type { ContainerStreams } from '../../../src/runtime/streams/container-streams.js';
import { until } from '../../containers/containerizer/fixture.js';
import type { EngineUnderTest } from './engine.js';

const logger: Logger = { debug() {}, info() {}, warn() {}, error() {}, child: () => logger };
const clock = { now: () => ({ monotonicMs: performance.now(), unixMs: Date.now() }) };
const LIMITS = { maxBytes: 1 << 20, oldFiles: 3 };

export function describeStreams(start: () => Promise<EngineUnderTest>): void {
  let directory: string;
  const ends = new Map<string, ContainerTermination>();
  let running: EngineUnderTest;
  let engine: DockerEngine;
  let execs: DockerExecManager;

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'mesoctl-streams-'));
    running = await start();
    engine = running.client;
    const events = { onTerminated: (end: ContainerTermination) => void ends.set(end.containerId, end) };
    execs = new DockerExecManager({ engine, clock, events, ...LIMITS });
  });
  afterAll(async () => {
    await execs?.close();
    await running?.close();
    rmSync(directory, { recursive: true });
  });

  async function create(script: string, more: Partial<EngineContainerConfig> = {}): Promise<string> {
    const { Id } = await engine.create(`mesos-${randomUUID()}`, {
      Image: running.image,
      Entrypoint: ['/bin/sh'],
      Cmd: ['-c', script],
      HostConfig: { NetworkMode: 'none' },
      ...more,
    });
    return Id;
  }

  async function run(script: string, more?: Partial<EngineContainerConfig>): Promise<ContainerIdAndInitPid> {
    const id = await create(script, more);
    await engine.start(id);
    return { id, pid: (await engine.findContainer(id))?.State.Pid ?? 0 };
  }

  function specOf(script: string, streams?: ContainerSpec['streams']): ContainerSpec & { readonly joins: string } {
    return {
      containerId: randomUUID(),
      joins: randomUUID(),
      argv: ['sh', '-c', script],
      environment: { WORD: 'hello' },
      sandboxDir: join(directory, randomUUID()),
      requests: { cpus: 0, memMb: 0, diskMb: 0 },
      limits: {},
      streams,
    };
  }

  async function launchSession(
    container: ContainerIdAndInitPid,
    spec: ReturnType<typeof specOf>,
  ): Promise<ContainerStreams> {
    let streams: ContainerStreams | undefined;
    await execs.launch(spec, container, async () => {
      streams = execs.attach(spec.containerId);
    });
    return streams as ContainerStreams;
  }

  async function textOf(streams: ContainerStreams): Promise<string> {
    let text = '';
    for await (const { data, name } of streams.read()) if (name === 'stdout') text += data.toString();
    return text;
  }

  async function endOf({ containerId }: ContainerSpec): Promise<ContainerTermination> {
    return until('the process has exited', () => ends.get(containerId));
  }

  /** Runs a script in the container and returns its stdout. */
  async function ask(container: ContainerIdAndInitPid, script: string): Promise<string> {
    const spec = specOf(script);
    await execs.launch(spec, container, () => Promise.resolve());
    await endOf(spec);
    return readFileSync(join(spec.sandboxDir, 'stdout'), 'utf8');
  }

  test('a session forwards input and output and reports the exit status', async () => {
    const container = await run('exec sleep 60');
    const spec = specOf('cat; echo $WORD; echo error >&2; exit 5', { isDetachable: false });
    const streams = await launchSession(container, spec);
    const output = textOf(streams);
    await streams.write(Buffer.from('input\n'));
    await streams.endInput();
    expect(await output).toBe('input\nhello\n');
    expect((await endOf(spec)).waitStatus).toBe(5 << 8);
    expect(execs.has(spec.containerId)).toBe(false);
    await engine.remove(container.id);
  });

  test('a session and its child processes are killed when the client disconnects', async () => {
    const container = await run('exec sleep 60');
    const seconds = randomInt(1e6, 1e7);
    const spec = specOf(`setsid sleep ${seconds} & echo started; exec sleep ${seconds}`, {
      isDetachable: false,
      terminal: { rows: 0, columns: 0 },
    });
    const streams = await launchSession(container, spec);
    // The fake engine runs this on the host, which need not have `ps`.
    const listProcesses = "for file in /proc/[0-9]*/cmdline; do tr '\\0' ' ' <$file; echo; done 2>/dev/null";
    const count = () => ask(container, `${listProcesses} | grep -c '[s]leep ${seconds}'`);
    await until('both processes are running', async () => (await count()) === '2\n');
    streams.close();
    expect((await endOf(spec)).waitStatus).toBe(9);
    expect(await count()).toBe('0\n');
    await engine.remove(container.id);
  });

  test('a check is killed at its timeout, and cannot start without its container', async () => {
    const container = await run('exec sleep 60');
    const slow = specOf('sleep 60');
    await execs.launch(slow, container, () => Promise.resolve());
    await execs.signal(slow.containerId, 9);
    expect((await endOf(slow)).waitStatus).toBe(9);
    await engine.remove(container.id);
    const late = execs.launch(specOf('true'), container, () => Promise.resolve());
    await expect(late).rejects.toMatchObject({ code: 'LAUNCH_FAILED' });
  });

  test('a non-root agent kills a program through the Docker Engine', async () => {
    const container = await run('exec sleep 60');
    const exec = await engine.createExec(container.id, { Cmd: ['sh', '-c', 'sleep 60; sleep 60'], Tty: false });
    (await engine.startExec(exec, false)).resume();
    await until('the process has exited', async () => {
      await signalViaExec(engine, container.id, exec, 9);
      return (await engine.findExec(exec))?.ExitCode === 137;
    });
    expect((await engine.findContainer(container.id))?.State.Running).toBe(true);
    await engine.remove(container.id);
  });

  test('exec processes of a previous agent are killed, and the task keeps running', async () => {
    const container = await run('exec sleep 60');
    const spec = specOf('exec sleep 60', { isDetachable: false });
    await launchSession(container, spec);
    await until('the process has exited', async () => {
      await execs.killOrphans(new Map([[spec.joins, container]]));
      return ends.get(spec.containerId);
    });
    expect((await engine.findContainer(container.id))?.State.Running).toBe(true);
    await engine.remove(container.id);
  });

  test('a terminal replays its prompt to a late client, and stays open after it disconnects', async () => {
    const id = await create(
      'printf "name? "; read name; until stty size | grep "33 77"; do sleep 0.1; done; echo "hello $name"; read more',
      {
        Tty: true,
        OpenStdin: true,
      },
    );
    const task = await TaskStreams.open(engine, id, { hasTerminal: true });
    await engine.start(id);
    task.resize({ rows: 33, columns: 77 });
    const first = task.attach();
    for await (const { data } of first.read()) if (data.toString().includes('name? ')) break;
    await first.write(Buffer.from('you\n'));
    first.leave();
    const second = task.attach();
    let seen = '';
    for await (const { data } of second.read()) {
      seen += data.toString();
      if (seen.includes('hello you')) break;
    }
    expect(seen).toContain('33 77');
    expect((await engine.findContainer(id))?.State.Running).toBe(true);
    task.close();
    await engine.remove(id);
  });

  test('a task without a terminal receives EOF on stdin', async () => {
    const id = await create('cat; echo over', { OpenStdin: true, StdinOnce: true });
    const task = await TaskStreams.open(engine, id, { hasTerminal: false });
    await engine.start(id);
    const streams = task.attach();
    const output = textOf(streams);
    await streams.write(Buffer.from('input\n'));
    await streams.endInput();
    expect(await output).toBe('input\nover\n');
    await engine.remove(id);
  });

  test('the sandbox receives the complete output across agent restarts', async () => {
    const sandboxDir = mkdtempSync(join(directory, 'sandbox-'));
    const { id } = await run('for i in $(seq 3000); do echo $i; [ $((i % 500)) != 0 ] || sleep 0.1; done');
    const options = {
      engine,
      container: id,
      sandboxDir,
      recordPath: `${sandboxDir}.record`,
      logger,
      ...LIMITS,
      bootId: '',
      processPath: '',
    };
    for (let agent = 0; agent < 3; agent++) {
      const output = new ContainerOutput(options);
      await until('the file exists', () => existsSync(join(sandboxDir, 'stdout')));
      await output.close();
    }
    await new ContainerOutput(options).finished;
    const lines = Array.from({ length: 3000 }, (_, i) => `${i + 1}\n`);
    expect(readFileSync(join(sandboxDir, 'stdout'), 'utf8')).toBe(lines.join(''));
    await engine.remove(id);
  });
}
