/**
 * A task's stdout and stderr logs must be complete, limited in size, followable, and safe from changes that the task
 * makes to its sandbox.
 */
import {
  closeSync,
  existsSync,
  fstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { SandboxFiles } from '../../../src/runtime/sandbox/files.js';
import { createCursors } from '../../../src/runtime/sandbox/output-cursor.js';
import { accepted } from '../../unit/sandbox/scratch.js';
import { Agent, until } from './fixture.js';

describe('task output logging', () => {
  let agent: Agent;
  beforeEach(async () => {
    agent = await Agent.open({ maxLogSizeBytes: 1000, maxLogFiles: 2 });
  });
  afterEach(() => agent.dispose());

  it('rotates at line boundaries and keeps only maxLogFiles old files', async () => {
    const { process } = await agent.run('i=1000; while [ $i -lt 1400 ]; do echo "line $i"; i=$((i+1)); done');
    const dir = process.checkpoint.sandboxDir;
    expect(readdirSync(dir).sort()).toEqual([
      '.stdout.offset',
      'stderr',
      'stdout',
      'stdout.1',
      'stdout.2',
      'stdout.truncated',
    ]);
    const files = ['stdout.2', 'stdout.1', 'stdout'].map((name) => readFileSync(join(dir, name), 'utf8'));
    for (const text of files) {
      expect(text.length).toBeLessThanOrEqual(1000);
      expect(text).toMatch(/^(line \d+\n)+$/);
    }
    const numbers = files
      .join('')
      .trim()
      .split('\n')
      .map((line) => Number(line.slice(5)));
    expect(numbers).toEqual(numbers.map((_, i) => 1400 - numbers.length + i));
    expect(numbers.length).toBeGreaterThan(200);
    expect(await readByOffset(dir, 2995)).toEqual({ sizeBytes: 4000, text: files.join('').slice(-1005) });
  });

  it('loses nothing to a follower that reads across rotations', async () => {
    await agent.dispose();
    agent = await Agent.open({ maxLogSizeBytes: 4000, maxLogFiles: 5 });
    // The task waits for the reader after each half of a file, because this reader would miss a file if two rotations
    // happened between reads.
    const wait = '[ $((i % 100)) = 0 ] && until [ -e read-$i ]; do sleep 0.01; done';
    const launched = await agent.shell(
      `i=0; while [ $i -lt 600 ]; do echo "line $i of the task"; i=$((i+1)); ${wait}; done`,
    );
    const dir = launched.checkpoint.sandboxDir;
    const text = await follow(join(dir, 'stdout'), (read) => {
      writeFileSync(join(dir, `read-${read.split('\n').length - 1}`), '');
      return agent.ends.has(launched.containerId);
    });
    expect(text).toBe(Array.from({ length: 600 }, (_, i) => `line ${i} of the task\n`).join(''));
    expect(existsSync(join(dir, 'stdout.2'))).toBe(true);
  });

  it('keeps every byte of a burst just before the exit, and of very long lines', async () => {
    await agent.dispose();
    agent = await Agent.open({ maxLogSizeBytes: 10_000_000, maxLogFiles: 2 });
    const { stdout, stderr } = await agent.run(
      'head -c 3000000 /dev/zero | tr "\\0" x; head -c 70000 /dev/zero | tr "\\0" y >&2',
    );
    expect(stdout.length).toBe(3_000_000);
    expect(stderr.length).toBe(70_000);
    const { process } = await agent.run('head -c 200000 /dev/zero | tr "\\0" z; echo end');
    expect(statSync(join(process.checkpoint.sandboxDir, 'stdout')).size).toBe(200_004);
  });

  it('blocks a task whose attached client does not read, until the lease expires', async () => {
    const spec = agent.spec(['head', '-c', '500000', '/dev/zero']);
    const path = (name: string) => join(spec.sandboxDir, name);
    mkdirSync(spec.sandboxDir, { recursive: true });
    await createCursors(spec.sandboxDir);
    await agent.containerizer.launch(spec, () => Promise.resolve());
    await until('the log is full', () => (statSync(path('stdout'), { throwIfNoEntry: false })?.size ?? 0) > 1000);
    await agent.run('true');
    expect(statSync(path('stdout')).size).toBeLessThanOrEqual(1000 + 65_536);
    expect([existsSync(path('stdout.truncated')), agent.ends.has(spec.containerId)]).toEqual([false, false]);
    writeFileSync(path('.stdout.cursor'), `${'0'.repeat(15)} ${String(Date.now()).padStart(15, '0')}`, { flag: 'r+' });
    expect((await agent.ended(spec.containerId)).waitStatus).toBe(0);
    const files = new SandboxFiles();
    await files.attach('/s', spec.sandboxDir);
    expect(accepted(await files.readOutput('/s/stdout', { offset: 0 })).offset).toBeGreaterThanOrEqual(497_000);
  });

  it('splits lines that exceed the file size limit', async () => {
    const { process } = await agent.run('head -c 5500 /dev/zero | tr "\\0" z; echo end');
    const [last, ...old] = ['stdout', 'stdout.1', 'stdout.2'].map((name) =>
      readFileSync(join(process.checkpoint.sandboxDir, name), 'utf8'),
    );
    expect(last).toMatch(/^z{1,996}end\n$/);
    for (const text of old) expect(text).toMatch(/^z{1,1000}$/);
  });

  it('writes nothing outside the sandbox when the task replaces its logs with symlinks or FIFOs', async () => {
    const victim = join(agent.dir, 'victim');
    writeFileSync(victim, 'precious');
    const many = 'i=0; while [ $i -lt 500 ]; do echo "line $i"; i=$((i+1)); done';
    const { process, termination } = await agent.run(
      `rm stdout; ln -s ${victim} stdout; ln -s ${victim} stdout.1; ln -s ${victim} .stdout.offset; ln -s ${victim} .stdout.offset.new; ${many}; mkfifo fifo; mv fifo stderr; (${many}) >&2; exit 3`,
      { user: 'nobody' },
    );
    expect(termination.waitStatus).toBe(3 << 8);
    expect(readFileSync(victim, 'utf8')).toBe('precious');
    expect(statSync(join(process.checkpoint.sandboxDir, 'stdout')).size).toBeLessThanOrEqual(1000);
  });

  it('creates a log again after the task has deleted it, and continues its offsets', async () => {
    const { process, stderr, stdout } = await agent.run(
      'echo before; until [ -s stdout ]; do sleep 0.01; done; rm ./*; echo after; echo oops >&2',
    );
    const dir = process.checkpoint.sandboxDir;
    expect([stdout, stderr]).toEqual(['after\n', 'oops\n']);
    expect(await readByOffset(dir, 7)).toEqual({ sizeBytes: 13, text: 'after\n' });
    expect(readdirSync(dir).filter((name) => name.endsWith('.truncated'))).toEqual(['stdout.truncated']);
  });

  it('stays bounded when the task obstructs the rotation', async () => {
    const script =
      'mkdir stdout.1 stdout.2; touch stdout.1/x stdout.2/x; i=0; while [ $i -lt 2000 ]; do echo "line $i"; i=$((i+1)); done; echo last';
    const { process, stdout } = await agent.run(script);
    expect(await readByOffset(process.checkpoint.sandboxDir, 18_890)).toEqual({ sizeBytes: 18_895, text: 'last\n' });
    expect(stdout.length).toBeLessThanOrEqual(1000);
    expect(stdout.endsWith('last\n')).toBe(true);
  });

  it('keeps no rotated files when maxLogFiles is 0', async () => {
    await agent.dispose();
    agent = await Agent.open({ maxLogSizeBytes: 1000, maxLogFiles: 0 });
    const { process } = await agent.run('i=0; while [ $i -lt 500 ]; do echo "line $i"; i=$((i+1)); done');
    expect(readdirSync(process.checkpoint.sandboxDir).sort()).toEqual([
      '.stdout.offset',
      'stderr',
      'stdout',
      'stdout.truncated',
    ]);
  });

  it('fails the launch when the logs cannot be opened', async () => {
    const spec = agent.spec(['true']);
    mkdirSync(join(spec.sandboxDir, 'stdout'), { recursive: true });
    await expect(agent.containerizer.launch(spec, () => Promise.resolve())).rejects.toMatchObject({
      code: 'LAUNCH_FAILED',
      message: expect.stringContaining('open stdout in the sandbox: EISDIR'),
    });
  });
});

/** Reads stdout as /files/read does. */
async function readByOffset(sandboxDir: string, offset: number): Promise<{ sizeBytes: number; text: string }> {
  const files = new SandboxFiles();
  await files.attach('/sandbox', sandboxDir);
  const { data, sizeBytes } = accepted(await files.read('/sandbox/stdout', offset));
  return { sizeBytes, text: data.toString() };
}

/** Follows a log across rotations: reads the open file to its end, then the file that replaced it. */
async function follow(path: string, isOver: (read: string) => boolean): Promise<string> {
  let text = '';
  let fd = await until('the log', () => openIfThere(path));
  const chunk = Buffer.alloc(65536);
  const drain = (): void => {
    for (let got = readSync(fd, chunk); got > 0; got = readSync(fd, chunk)) text += chunk.toString('utf8', 0, got);
  };
  await until('the task has terminated', () => {
    const over = isOver(text);
    drain();
    for (let next = openIfThere(path); next !== undefined; next = openIfThere(path)) {
      if (fstatSync(next).ino === fstatSync(fd).ino) {
        closeSync(next);
        break;
      }
      drain();
      closeSync(fd);
      fd = next;
      drain();
    }
    return over;
  });
  closeSync(fd);
  return text;
}

/** Returns undefined if the file is missing, as it briefly is during a rotation. */
function openIfThere(path: string): number | undefined {
  try {
    return openSync(path, 'r');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}
