import { mkdtemp, readdir, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import type { Logger } from '../../../src/base/system/logger.js';
import type { DockerEngine, EngineContainer, EngineLogEntry } from '../../../src/runtime/docker/engine/engine.js';
import { ContainerOutput } from '../../../src/runtime/docker/output/container-output.js';
import { createCursors } from '../../../src/runtime/sandbox/output-cursor.js';

type LogEngine = Pick<DockerEngine, 'findContainer' | 'logs'>;

const logger: Logger = { debug() {}, info() {}, warn() {}, error() {}, child: () => logger };
let sandboxDir: string;

beforeEach(async () => {
  sandboxDir = await mkdtemp(join(tmpdir(), 'mesoctl-output-'));
});

afterEach(() => rm(sandboxDir, { recursive: true, force: true }));

function entry(second: number, text: string, name: EngineLogEntry['name'] = 'stdout'): EngineLogEntry {
  return { name, time: `2026-01-01T00:00:${String(second).padStart(2, '0')}.000000001Z`, data: Buffer.from(text) };
}

/** Returns a fake Docker daemon that serves one of `answers` per log request. The container runs until the last one. */
function engineWith(answers: readonly (readonly EngineLogEntry[] | MesoError)[]): LogEngine & { starts: unknown[] } {
  const left = [...answers];
  const starts: unknown[] = [];
  return {
    starts,
    findContainer: () =>
      Promise.resolve({
        Config: { Tty: false },
        State: { Status: left.length > 1 ? 'running' : 'exited' },
      } as EngineContainer),
    async *logs(_container, { since }) {
      starts.push(since);
      const answer = left.length > 1 ? left.shift() : left[0];
      if (answer instanceof MesoError) throw answer;
      for (const one of answer ?? []) if (since === undefined || one.time >= since) yield one;
    },
  };
}

async function outputOf(engine: LogEngine, options = {}): Promise<string> {
  const recordPath = join(sandboxDir, 'record');
  const limits = { maxBytes: 1_000, oldFiles: 2 };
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
      const connection = { read: () => [entry(1, 'one\nt')], close() {} };
      expect(await outputOf(engineWith([log, log]), { connection })).toBe(`one\n${text}`);
      expect((await readFile(join(sandboxDir, '.stdout.cursor'), 'utf8')).at(-2)).toBe(flag);
    },
  );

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
