/** Reading a rotated log by offset, as the clients of Mesos do. */
import { mkdirSync, readFileSync, renameSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { wantsPhysicalFiles } from '../../../src/daemon/http/files.js';
import { LogFile, openSandboxDirectory } from '../../../src/runtime/docker/output/log-file.js';
import { SandboxFiles } from '../../../src/runtime/sandbox/files.js';
import { createCursors } from '../../../src/runtime/sandbox/output-cursor.js';
import { accepted, scratchDirs } from './scratch.js';

/** Lines of ten bytes each. */
function lines(from: number, to: number): string {
  return Array.from({ length: to - from }, (_, i) => `line ${1000 + from + i}\n`).join('');
}

describe('a rotated log', () => {
  const scratch = scratchDirs();

  /** Every write and read uses new objects, as after a restart of the agent. A file holds three lines. */
  async function sandbox(oldFiles: number) {
    const dir = scratch();
    const handle = await openSandboxDirectory(dir);
    onTestFinished(() => handle.close());
    const open = async () => {
      const files = new SandboxFiles();
      await files.attach('/s', dir);
      return files;
    };
    const write = async (text: string) => {
      const log = new LogFile(handle, 'stdout', { maxBytes: 35, oldFiles });
      await log.append(Buffer.from(text));
      await log.close();
    };
    const read = async (offset: number | undefined, length?: number, physical = false) => {
      const { data, sizeBytes } = accepted(await (await open()).read('/s/stdout', offset, length, { physical }));
      return { sizeBytes, text: data.toString() };
    };
    return { dir, open, read, write };
  }

  it.each([0, 2])('continues at the same offset across rotations and restarts, with %i old files', async (oldFiles) => {
    const { read, write } = await sandbox(oldFiles);
    let tailed = '';
    for (let line = 0; line < 11; line++) {
      await write(lines(line, line + 1));
      tailed += (await read(tailed.length)).text;
    }
    expect(tailed).toBe(lines(0, 11));
    expect(await read(undefined)).toEqual({ sizeBytes: 110, text: '' });
  });

  it('gives every byte once to a reader that runs while the log rotates', async () => {
    const { read, write } = await sandbox(10);
    await write(lines(0, 1));
    let isWritten = false;
    const writing = write(lines(1, 30)).then(() => {
      isWritten = true;
    });
    // Reading from the start each time makes every read walk the files that are being renamed.
    while (!isWritten) {
      const { text } = await read(0);
      expect(text).toBe(lines(0, 30).slice(0, text.length));
    }
    await writing;
    expect((await read(0)).text).toBe(lines(0, 30));
  });

  it('keeps its offsets at every step of a rotation', async () => {
    const { dir, read, write } = await sandbox(5);
    await write(lines(0, 9));
    const steps = [
      () => writeFileSync(`${dir}/.stdout.offset`, `${statSync(`${dir}/stdout`, { bigint: true }).ino} 60 90\n`),
      () => renameSync(`${dir}/stdout.2`, `${dir}/stdout.3`),
      () => renameSync(`${dir}/stdout.1`, `${dir}/stdout.2`),
      () => renameSync(`${dir}/stdout`, `${dir}/stdout.1`),
      () => writeFileSync(`${dir}/stdout`, ''),
    ];
    for (const step of steps) {
      step();
      expect(await read(5, 80)).toEqual({ sizeBytes: 90, text: lines(0, 9).slice(5, 85) });
    }
  });

  it('replaces deleted output with filler of the same length', async () => {
    const { dir, read, write } = await sandbox(2);
    await write(lines(0, 13));
    const filler = `${'[mesoctl: output deleted by log rotation]'.padEnd(59)}\n`;
    expect((await read(0)).text).toBe(filler + lines(6, 13));
    expect((await read(10, 6)).text).toBe('output');
    rmSync(`${dir}/stdout.1`);
    expect((await read(60)).text).toBe(`${' '.repeat(59)}\n${lines(12, 13)}`);
  });

  it('lists the size of the whole output, and shows only the live file in the physical view', async () => {
    const { open, read, write } = await sandbox(2);
    await write(lines(0, 4));
    const listed = async (physical: boolean) =>
      accepted(await (await open()).list('/s', { physical })).find(({ path }) => path === '/s/stdout')?.size;
    expect([await listed(false), await listed(true)]).toEqual([40, 10]);
    expect(await read(0, undefined, true)).toEqual({ sizeBytes: 10, text: lines(3, 4) });
  });

  it('continues when the file is truncated because it cannot be renamed', async () => {
    const { dir, read, write } = await sandbox(1);
    mkdirSync(`${dir}/stdout.1`);
    await write(lines(0, 7));
    expect(await read(60)).toEqual({ sizeBytes: 70, text: lines(6, 7) });
  });

  it('follows no link in place of the record or an old file', async () => {
    const { dir, read, write } = await sandbox(2);
    const outside = `${scratch()}/file`;
    writeFileSync(outside, '1 500 500\n');
    for (const name of ['.stdout.offset', '.stdout.offset.new']) symlinkSync(outside, `${dir}/${name}`);
    await write(lines(0, 4));
    rmSync(`${dir}/stdout.1`);
    symlinkSync(outside, `${dir}/stdout.1`);
    expect(await read(0)).toEqual({ sizeBytes: 40, text: expect.not.stringContaining('500') });
    expect(readFileSync(outside, 'utf8')).toBe('1 500 500\n');
  });
});

function mediaHeaders(format: 'json' | 'protobuf'): Record<string, string> {
  const type = format === 'json' ? 'application/json' : 'application/x-protobuf';
  return { 'content-type': type, accept: type };
}

it.each<[string, Record<string, string>, boolean]>([
  ['a current mesoctl', { 'content-type': 'application/json', 'mesoctl-file-view': 'physical' }, true],
  ['an earlier mesoctl', mediaHeaders('protobuf'), true],
  ['an earlier SDK with JSON', mediaHeaders('json'), true],
  ['a Go client', { ...mediaHeaders('protobuf'), 'user-agent': 'Go-http-client/1.1' }, false],
  ["Python's http.client", { ...mediaHeaders('json'), 'accept-encoding': 'identity' }, false],
  ['a JSON client', { 'content-type': 'application/json' }, false],
])('selects the view of files for %s', (_client, headers, isPhysical) => {
  expect(wantsPhysicalFiles({ header: (name) => headers[name] })).toBe(isPhysical);
});

describe("the attached client's cursor", () => {
  const scratch = scratchDirs();

  it.each([
    [false, 4],
    [true, 0],
  ])('after a read at offset 4 with peek: %s is at %i', async (peek, cursor) => {
    const dir = scratch();
    writeFileSync(`${dir}/stdout`, 'one\ntwo\n');
    await createCursors(dir);
    const files = new SandboxFiles();
    await files.attach('/s', dir);
    expect(String(accepted(await files.readOutput('/s/stdout', { offset: 4, peek })).data)).toBe('two\n');
    expect(Number.parseInt(readFileSync(`${dir}/.stdout.cursor`, 'utf8'), 10)).toBe(cursor);
  });
});
