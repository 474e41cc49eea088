/** The Docker daemon behaviour that mesoctl relies on. This suite runs against both Docker and the fake daemon. */
import { once } from 'node:events';
import type { Duplex } from 'node:stream';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type {
  DockerEngine,
  EngineContainerConfig,
  EngineLogEntry,
  EngineOutputChunk,
} from '../../../src/runtime/docker/engine/engine.js';
import { readFrames } from '../../../src/runtime/docker/engine/frames.js';

export interface EngineUnderTest {
  readonly client: DockerEngine;
  /** An image with a shell and the standard utilities. */
  readonly image: string;
  close(): Promise<void>;
}

const LABEL = 'mesoctl.test=here';

export function describeEngine(start: () => Promise<EngineUnderTest>): void {
  let engine: DockerEngine;
  let running: EngineUnderTest;
  let count = 0;
  const never = new AbortController().signal;

  beforeAll(async () => {
    running = await start();
    engine = running.client;
  });
  afterAll(() => running?.close());

  async function create(script: string, more: Partial<EngineContainerConfig> = {}): Promise<string> {
    count += 1;
    const name = `mesos-test-${count}`;
    await engine.create(name, {
      Image: running.image,
      Entrypoint: ['/bin/sh'],
      Cmd: ['-c', script],
      HostConfig: { NetworkMode: 'none' },
      ...more,
    });
    return name;
  }

  async function run(script: string, more?: Partial<EngineContainerConfig>): Promise<string> {
    const container = await create(script, more);
    await engine.start(container);
    return container;
  }

  async function logOf(container: string, since?: string): Promise<readonly EngineLogEntry[]> {
    await engine.waitForExit(container, never);
    const hasTerminal = (await engine.findContainer(container))?.Config.Tty === true;
    return collect(engine.logs(container, { hasTerminal, since }, never));
  }

  test('reports its version and system information', async () => {
    const { ApiVersion, Os } = await engine.version();
    expect(ApiVersion).toMatch(/^1\.\d+$/);
    expect(Os).toBe('linux');
    expect((await engine.info()).CgroupVersion).toMatch(/^[12]$/);
  });

  test('inspects local images', async () => {
    expect((await engine.findImage(running.image))?.Id).toMatch(/^sha256:/);
    expect(await engine.findImage('nobody/has-this:1')).toBe(undefined);
    await expect(create('true', { Image: 'nobody/has-this:1' })).rejects.toMatchObject({
      code: 'ENGINE_REFUSED',
      message: expect.stringContaining('No such image: nobody/has-this:1'),
      details: { status: 404 },
    });
  });

  test('runs a container until it exits', async () => {
    const name = await create('echo hello; exit 3', { Labels: { 'mesoctl.test': 'here' } });
    const created = await engine.findContainer(name);
    expect(created).toMatchObject({ Name: `/${name}`, State: { Status: 'created', Running: false, Pid: 0 } });
    await engine.start(name);
    await engine.waitForExit(name, never);
    expect((await engine.findContainer(name))?.State).toMatchObject({ Status: 'exited', ExitCode: 3, Running: false });
    const listed = await engine.listContainers(LABEL);
    expect(listed.map(({ Id, Names }) => [Id, ...Names])).toEqual([[created?.Id, `/${name}`]]);
    expect(await engine.listContainers('mesoctl.test=there')).toEqual([]);

    await engine.remove(name);
    expect(await engine.findContainer(name)).toBe(undefined);
    await engine.remove(name);
    await engine.waitForExit(name, never);
  });

  test('rejects a duplicate container name and the start of an unknown container', async () => {
    const name = await run('exec sleep 60');
    await engine.start(name);
    const again = engine.create(name, { Image: running.image, HostConfig: { NetworkMode: 'none' } });
    await expect(again).rejects.toMatchObject({ code: 'ENGINE_REFUSED', details: { status: 409 } });
    await Promise.all([engine.remove(name), engine.remove(name)]);
    await expect(engine.start(name)).rejects.toMatchObject({
      code: 'ENGINE_REFUSED',
      message: `Docker daemon error: No such container: ${name}`,
    });
  });

  test('reports why a program cannot start', async () => {
    const name = await create('', { Entrypoint: ['/no/such/program'] });
    await expect(engine.start(name)).rejects.toMatchObject({
      code: 'ENGINE_REFUSED',
      message: expect.stringContaining('/no/such/program'),
    });
    expect((await engine.findContainer(name))?.State.Running).toBe(false);
    await engine.remove(name);
  });

  test('forwards signals and ignores those for an exited container', async () => {
    const name = await run('trap "exit 7" TERM; echo ready; while :; do sleep 0.1; done');
    await expect
      .poll(() => collect(engine.logs(name, { hasTerminal: false }, never)), { timeout: 60_000 })
      .toHaveLength(1);
    await engine.signal(name, 15);
    await engine.waitForExit(name, never);
    expect((await engine.findContainer(name))?.State.ExitCode).toBe(7);
    await engine.signal(name, 'SIGQUIT');
    await engine.remove(name);
    await engine.signal(name, 'SIGRTMIN+3');
  });

  test('reports 128 plus the signal number for a killed program', async () => {
    const name = await run('exec sleep 60');
    const ended = engine.waitForExit(name, never);
    await engine.signal(name, 'SIGKILL');
    await ended;
    expect((await engine.findContainer(name))?.State.ExitCode).toBe(137);
    await engine.remove(name);
  });

  test('stops waiting when the request is aborted', async () => {
    const name = await run('exec sleep 60');
    const abort = new AbortController();
    const ended = engine.waitForExit(name, abort.signal);
    abort.abort(new Error('enough'));
    await expect(ended).rejects.toThrow('enough');
    await engine.remove(name);
  });

  test('returns the whole log, or the entries since a timestamp', async () => {
    const name = await run('echo one; echo two >&2; sleep 0.1; echo three; printf four');
    const whole = await logOf(name);
    expect(whole.map(({ data, name: stream }) => [stream, String(data)]).sort()).toEqual([
      ['stderr', 'two\n'],
      ['stdout', 'four'],
      ['stdout', 'one\n'],
      ['stdout', 'three\n'],
    ]);
    // The Docker daemon timestamps a line when it reads it, and reads the two streams in any order.
    const since = whole.find(({ data }) => String(data) === 'three\n')?.time ?? '';
    const later = await logOf(name, since);
    expect(later).toEqual(whole.filter(({ time }) => time >= since));
    expect(later.map(({ data }) => String(data))).toEqual(expect.arrayContaining(['three\n', 'four']));
    await engine.remove(name);
  });

  test.each([false, true])('splits long log lines at the same offsets (terminal: %s)', async (Tty) => {
    const name = await run('head -c 40000 /dev/zero | tr "\\0" x; echo; echo end', { Tty });
    const entries = await logOf(name);
    const newline = Tty ? 2 : 1;
    expect(entries.map(({ data }) => data.length)).toEqual([16384, 16384, 40000 - 2 * 16384 + newline, 3 + newline]);
    await engine.remove(name);
  });

  test('attaches to the streams of a container, which exits when its stdin closes', async () => {
    const name = await create('read line; echo "got $line"; echo error >&2; cat; exit 4', {
      OpenStdin: true,
      StdinOnce: true,
    });
    const streams = await engine.attach(name);
    await engine.start(name);
    const output = collect(readFrames(streams));
    streams.write('a line\nand more');
    streams.end();
    expect(textOf(await output, 'stdout')).toBe('got a line\nand more');
    expect(textOf(await output, 'stderr')).toBe('error\n');
    await engine.waitForExit(name, never);
    expect((await engine.findContainer(name))?.State.ExitCode).toBe(4);
    await engine.remove(name);
  });

  test('resizes a terminal', async () => {
    const name = await create('read line; stty size', { Tty: true, OpenStdin: true });
    const terminal = await engine.attach(name);
    await engine.start(name);
    await engine.resize(name, 33, 77);
    terminal.write('go\n');
    expect(await readText(terminal)).toContain('33 77');
    await engine.remove(name);
  });

  test('runs programs in a container', async () => {
    const name = await run('exec sleep 60');
    const exec = await engine.createExec(name, {
      Cmd: ['/bin/sh', '-c', 'cat; echo $WORD >&2; exit 5'],
      Env: ['WORD=x'],
      Tty: false,
    });
    const streams = await engine.startExec(exec, false);
    streams.end('input');
    const output = await collect(readFrames(streams));
    expect([textOf(output, 'stdout'), textOf(output, 'stderr')]).toEqual(['input', 'x\n']);
    expect(await engine.findExec(exec)).toMatchObject({ Running: false, ExitCode: 5 });
    expect(await engine.findExec('f'.repeat(64))).toBe(undefined);
    await engine.remove(name);
  });

  test('runs programs in a container with a terminal', async () => {
    const name = await run('exec sleep 60');
    const exec = await engine.createExec(name, { Cmd: ['/bin/sh', '-c', 'read line; stty size'], Tty: true });
    const terminal = await engine.startExec(exec, true);
    await engine.resizeExec(exec, 22, 99);
    terminal.write('go\n');
    expect(await readText(terminal)).toContain('22 99');
    await engine.remove(name);
  });

  test('reports statistics and updates limits', async () => {
    const name = await run('exec sleep 60');
    expect(await engine.stats(name)).toBeTypeOf('object');
    await engine.update(name, { CpuShares: 512 });
    await engine.remove(name);
  });

  test('reports why an image cannot be pulled', async () => {
    // Nothing listens on this port, because the Docker daemon has its own network namespace.
    const pulled = engine.pull({ image: '127.0.0.1:9/some/image:1' }, never);
    await expect(pulled).rejects.toMatchObject({ code: 'ENGINE_REFUSED' });
  });
}

async function collect<T>(items: AsyncIterable<T>): Promise<readonly T[]> {
  const collected: T[] = [];
  for await (const item of items) collected.push(item);
  return collected;
}

function textOf(outputs: readonly EngineOutputChunk[], wanted: EngineOutputChunk['name']): string {
  return Buffer.concat(outputs.filter(({ name }) => name === wanted).map(({ data }) => data)).toString();
}

async function readText(terminal: Duplex): Promise<string> {
  let text = '';
  terminal.on('data', (chunk: Buffer) => {
    text += chunk.toString();
  });
  await once(terminal, 'end');
  return text;
}
