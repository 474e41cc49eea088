import { mkdtemp, readdir, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import type { Logger } from '../../../src/base/system/logger.js';
import type { DockerEngine, EngineContainer, EngineLogEntry } from '../../../src/runtime/docker/engine/engine.js';
import { ContainerOutput } from '../../../src/runtime/docker/output/container-output.js';
import { createCursors } from '../../../src/runtime/sandbox/output-cursor.js';

type LogEngine = Pick<DockerEngine, 'attach' | 'findContainer' | 'logs'>;

const logger: Logger = { debug() {}, info() {}, warn() {}, error() {}, child: () => logger };
let sandboxDir: string;

beforeEach(async () => {
  sandboxDir = await mkdtemp(join(tmpdir(), 'mesoctl-output-'));
});

afterEach(() => rm(sandboxDir, { recursive: true, force: true }));

function entry(second: number, text: string, name: EngineLogEntry['name'] = 'stdout'): EngineLogEntry {
  return { name, time: `2026-01-01T00:00:${String(second).padStart(2, '0')}.000000001Z`, data: Buffer.from(text) };
}

/** Returns a fake Docker daemon that serves one of `answers` per poll. The container runs until the last one. */
function engineWith(answers: readonly (readonly EngineLogEntry[] | MesoError)[]): LogEngine & { starts: unknown[] } {
  const left = [...answers];
  const starts: unknown[] = [];
  let answer = left[0];
  return {
    starts,
    attach: () => Promise.reject(new Error('unexpected attach')),
    async findContainer() {
      answer = left.shift() ?? answer;
      const LogConfig: EngineContainer['HostConfig']['LogConfig'] = { Config: { 'max-size': '3k', 'max-file': '2' } };
      return {
        HostConfig: { LogConfig },
        Config: { Tty: false },
        State: { Status: left.length > 0 ? 'running' : 'exited' },
      } as EngineContainer;
    },
    async *logs(_container, { since, tail = Infinity }) {
      starts.push(since);
      if (answer instanceof MesoError) throw answer;
      for (const one of answer?.slice(-tail) ?? []) if (since === undefined || one.time >= since) yield one;
    },
  };
}

async function outputOf(engine: LogEngine, options = {}): Promise<string> {
  const recordPath = join(sandboxDir, 'record');
  const limits = { maxBytes: 1_000, oldFiles: 2, bootId: '', processPath: '' };
  await new ContainerOutput({ engine, container: 'c', sandboxDir, recordPath, logger, ...limits, ...options }).finished;
  return readFile(join(sandboxDir, 'stdout'), 'utf8');
}

describe('the output of a Docker container', () => {
  it('resumes after the log stream closes or the daemon is unreachable', async () => {
    const log = [entry(1, 'one\n'), entry(2, 'two\n'), entry(3, 'three\n')];
    const away = new MesoError('ENGINE_AWAY', 'nobody answers');
    const engine = engineWith([log.slice(0, 1), away, log.slice(0, 2), log]);
    expect(await outputOf(engine)).toBe('one\ntwo\nthree\n');
    expect(engine.starts[0]).toBeUndefined();
  });

  it.each([
    ['text', 'two\n', '0'],
    ['binary data', 'tw\ufffd\n', '1'],
  ])(
    'continues from the log when the attach connection breaks, and flags only inexact output: %s',
    async (_, text, flag) => {
      await createCursors(sandboxDir);
      const log = [entry(1, 'one\n'), entry(2, text)];
      await writeFile(join(sandboxDir, 'stdout'), 'one\nt');
      await writeFile(join(sandboxDir, 'record'), '{"stdout":{"isStreamed":true},"stderr":{"isStreamed":true}}');
      expect(await outputOf(engineWith([log]))).toBe(`one\n${text}`);
      expect((await readFile(join(sandboxDir, '.stdout.cursor'), 'utf8')).at(-2)).toBe(flag);
    },
  );

  it.each([
    ['nothing if the log has only grown', 0, /^$/],
    ['a gap if the log has rotated between two polls', 10, /^mesoctl: some output may be missing/],
  ])('reports %s', async (_, dropped, stderr) => {
    const log = Array.from({ length: 50 }, (_, i) => entry(i >> 1, `${i}\n`));
    const expected = [...log.slice(0, 5), ...log.slice(Math.max(5, dropped))].map(({ data }) => data).join('');
    expect(await outputOf(engineWith([log.slice(0, 5), log.slice(dropped)]))).toBe(expected);
    expect(await readFile(join(sandboxDir, 'stderr'), 'utf8')).toMatch(stderr);
  });

  it('reports a gap if the log may have rotated before its first read', async () => {
    await outputOf(engineWith([Array.from({ length: 30 }, (_, i) => entry(i, 'line\n'))]));
    expect(await readFile(join(sandboxDir, 'stderr'), 'utf8')).toContain('some output may be missing');
  });

  it('is not written through a symlink that the task created', async () => {
    const victim = join(sandboxDir, 'victim');
    await writeFile(victim, 'untouched');
    await symlink(victim, join(sandboxDir, 'stdout'));
    expect(await outputOf(engineWith([[entry(1, 'one\n')]]))).toBe('one\n');
    expect(await readFile(victim, 'utf8')).toBe('untouched');
    expect((await stat(join(sandboxDir, 'stdout'))).isFile()).toBe(true);
  });

  it('is marked as truncated when rotation or the Docker log has dropped data', async () => {
    const lines = Array.from({ length: 5 }, (_, i) => entry(i, `${i}${'.'.repeat(60)}\n`));
    await outputOf(engineWith([lines]), { maxBytes: 100 });
    expect((await readdir(sandboxDir)).sort()).toEqual([
      '.stdout.offset',
      'record',
      'stderr',
      'stdout',
      'stdout.1',
      'stdout.2',
      'stdout.truncated',
    ]);
    await rm(join(sandboxDir, 'stdout.truncated'));
    await outputOf(engineWith([[entry(9, 'nine\n')]]));
    expect(await readdir(sandboxDir)).toContain('stdout.truncated');
  });

  it('is abandoned if the daemon always refuses the log request', async () => {
    const refused = new MesoError('ENGINE_REFUSED', 'the logging driver does not support reading');
    expect(await outputOf(engineWith([refused]))).toBe('');
  });
});
