/** Tests downloads from a sandbox, with malicious file names, agents that disconnect and existing local files. */
import { execFileSync } from 'node:child_process';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { readFile } from 'node:fs/promises';
import { createServer, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { downloadFileWithRetry } from '../../../src/cli/workloads/sandbox/copy-file.js';
import { planCopies, safeLocalName } from '../../../src/cli/workloads/sandbox/plan-copies.js';
import { listOrStat, parseSandboxPath } from '../../../src/cli/workloads/sandbox/sandbox-entry.js';
import { saveFile } from '../../../src/cli/workloads/sandbox/save-file.js';
import { AgentClient } from '../../../src/client/agent-client.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';

const [FILE, DIRECTORY, LINK, PIPE] = [0o100644, 0o040755, 0o120777, 0o010644];

let scratch: string;
beforeEach(() => {
  scratch = mkdtempSync(join(tmpdir(), 'mesoctl-copies-'));
});
afterEach(() => rmSync(scratch, { recursive: true, force: true }));

describe('sandbox path parsing', () => {
  it.each([
    ['', ''],
    ['.', ''],
    ['./logs//a.txt/', 'logs/a.txt'],
    ['/mnt/mesos/sandbox/out', 'out'],
    ['/mnt/mesos/sandbox', ''],
  ])('normalizes %j to %j', (text, path) => expect(parseSandboxPath(text)).toBe(path));

  it.each(['/etc/passwd', '../x', 'a/../../x', '/mnt/mesos/sandbox/../x', '/mnt/mesos/sandboxes'])(
    'rejects %j',
    (text) => expect(parseSandboxPath(text)).toMatchObject({ code: 'invalid' }),
  );
});

describe('the copy plan', () => {
  /** Returns a fake agent that lists the entries of `tree` by directory, with their names unsanitized. */
  function agentOf(tree: Readonly<Record<string, readonly (readonly [name: string, mode: number])[]>>) {
    const listFiles = (path: string): Promise<readonly mesos.FileInfo[]> => {
      const entries = tree[path];
      if (entries === undefined) return Promise.reject(new MesoError('NOT_FOUND', path));
      return Promise.resolve(entries.map(([name, mode]) => ({ path: `${path}/${name}`, mode, size: 5 })));
    };
    return { agent: { listFiles }, path: '/s' };
  }
  const { signal } = new AbortController();

  it('stays inside the target directory for any file name', async () => {
    const place = agentOf({
      '/s': [
        ['..', FILE],
        ['.', DIRECTORY],
        ['', FILE],
        ['a\u001b[2Jb\n', FILE],
        ['a?[2Jb', FILE],
        ['ok', FILE],
        ['latest', LINK],
        ['pipe', PIPE],
        ['gone', DIRECTORY],
        ['sub', DIRECTORY],
      ],
      '/s/sub': [
        ['../../../../etc/cron.d/x', FILE],
        ['run', 0o100755],
      ],
    });
    const { directories, files, skipped } = await planCopies(place, '', 'here', signal);
    expect(directories).toEqual(['here', 'here/sub']);
    expect(files.map(({ target }) => target)).toEqual([
      'here/a_[2Jb_',
      'here/a?[2Jb',
      'here/ok',
      'here/latest',
      'here/sub/x',
      'here/sub/run',
    ]);
    expect(files.filter(({ isExecutable }) => isExecutable).map(({ path }) => path)).toEqual(['sub/run']);
    expect(skipped).toEqual(['pipe: a pipe, a socket or a device', 'gone: no longer exists']);
  });

  it('finds a dangling symbolic link', async () => {
    const place = agentOf({
      '/s': [
        ['dangling', LINK],
        ['ok', FILE],
      ],
    });
    expect(await listOrStat(place, 'dangling')).toMatchObject({ path: 'dangling', kind: 'link' });
    expect(await listOrStat(place, '')).toHaveLength(2);
    await expect(listOrStat(place, 'no')).rejects.toMatchObject({ code: 'NOT_FOUND' });
    await expect(listOrStat(place, 'ok/no')).rejects.toMatchObject({ code: 'NOT_FOUND' });
  });

  it('sanitizes local names and skips a file whose name then collides', async () => {
    const place = agentOf({
      '/s': [
        ['a\n', FILE],
        ['a\t', FILE],
      ],
    });
    expect(await planCopies(place, '', 'x', signal)).toMatchObject({
      files: [{ target: 'x/a_' }],
      skipped: ['a\t: its local name conflicts with another file'],
    });
    const names = ['', '.', '..', 'a/b', '\u202Egnp.exe', 'a\\b:c.'];
    expect(names.map((name) => safeLocalName(name))).toEqual(['_', '_', '_', 'a_b', '_gnp.exe', 'a\\b:c.']);
    const onWindows = ['..\\..\\x', 'C:x', '.. ', 'nul', 'COM1.txt', 'console'].map((name) =>
      safeLocalName(name, 'win32'),
    );
    expect(onWindows).toEqual(['.._.._x', 'C_x', '.._', '_nul', '_COM1.txt', 'console']);
  });
});

describe('a download from an agent', () => {
  const content = Buffer.from(Array.from({ length: 300_000 }, (_, i) => (i * 7919) >> 3));
  let server: Server;
  let answers: ((response: ServerResponse) => void)[];
  let client: AgentClient;
  beforeEach(async () => {
    answers = [];
    server = createServer((_, response) => answers.shift()?.(response));
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    client = new AgentClient({ agent: { host: '127.0.0.1', port: (server.address() as AddressInfo).port } });
  });
  afterEach(async () => {
    client.close();
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
  });

  const whole = (response: ServerResponse) => response.end(content);
  const cutAfter = (bytes: number) => (response: ServerResponse) =>
    response.write(content.subarray(0, bytes), () => setTimeout(() => response.destroy(), 20));

  function copy(retryTimeoutMs = 10_000) {
    const parts: Buffer[] = [];
    const done = downloadFileWithRetry({
      open: (signal) => client.openFile('/s/a b&c', signal),
      write: (data) => Promise.resolve(void parts.push(Buffer.from(data))),
      signal: new AbortController().signal,
      retryTimeoutMs,
    });
    return { done, bytes: () => Buffer.concat(parts) };
  }

  it('delivers every byte once even if the connection drops', async () => {
    answers = [cutAfter(100_000), cutAfter(1), cutAfter(200_000), whole];
    const { bytes, done } = copy();
    expect(await done).toBe(content.length);
    expect(bytes().equals(content)).toBe(true);
  });

  it('retries on 503 and 404 while the agent restarts', async () => {
    const refuse = (status: number) => (response: ServerResponse) => void response.writeHead(status).end('not yet');
    answers = [cutAfter(100_000), refuse(503), refuse(404), whole];
    const { bytes, done } = copy();
    expect(await done).toBe(content.length);
    expect(bytes().equals(content)).toBe(true);
  });

  it('fails if the file has changed or shrunk after a reconnection', async () => {
    for (const other of [Buffer.alloc(400_000), content.subarray(0, 10)]) {
      answers = [cutAfter(100_000), (response) => response.end(other)];
      await expect(copy().done).rejects.toMatchObject({ code: 'REFUSED' });
    }
  });

  it('fails if the agent stays unreachable, and at once if the file does not exist', async () => {
    answers = [
      cutAfter(1000),
      ...Array.from({ length: 50 }, () => (response: ServerResponse) => void response.destroy()),
    ];
    await expect(copy(300).done).rejects.toMatchObject({ code: 'CONNECTION_LOST' });
    answers = [(response) => response.writeHead(404).end('no such file')];
    await expect(copy().done).rejects.toMatchObject({ code: 'NOT_FOUND' });
  });
});

describe('saveFile', () => {
  const OPTIONS = { isExecutable: false, force: false };
  const save = (name: string, text: string, more = {}) =>
    saveFile(join(scratch, name), { ...OPTIONS, ...more }, (write) => write(Buffer.from(text)));

  it('leaves no partial file and overwrites only with force', async () => {
    await save('a', 'one', { isExecutable: true });
    expect(statSync(join(scratch, 'a')).mode & 0o111).not.toBe(0);
    await expect(save('a', 'two')).rejects.toMatchObject({ code: 'REFUSED' });
    await save('a', 'three', { force: true });
    const failing = saveFile(join(scratch, 'b'), OPTIONS, async (write) => {
      await write(Buffer.from('half'));
      throw new Error('cut off');
    });
    await expect(failing).rejects.toThrow('cut off');
    expect(readdirSync(scratch)).toEqual(['a']);
    expect(readFileSync(join(scratch, 'a'), 'utf8')).toBe('three');
  });

  it('does not follow an existing symbolic link, and reports an unwritable path', async () => {
    writeFileSync(join(scratch, 'real'), 'mine');
    symlinkSync(join(scratch, 'real'), join(scratch, 'link'));
    await save('link', 'new', { force: true });
    expect(readFileSync(join(scratch, 'real'), 'utf8')).toBe('mine');
    symlinkSync(join(scratch, 'nowhere'), join(scratch, 'dangling'));
    await expect(save('dangling', 'x')).rejects.toMatchObject({ code: 'REFUSED' });
    mkdirSync(join(scratch, 'dir'));
    await expect(save('dir', 'x', { force: true })).rejects.toMatchObject({ code: 'DISK' });
    await expect(save('no/such/x', 'x')).rejects.toMatchObject({
      code: 'DISK',
      message: `cannot write ${join(scratch, 'no/such/x')}: ENOENT: no such file or directory`,
    });
  });

  it('writes runs of zeros as holes in a sparse file', async () => {
    const path = join(scratch, 'sparse');
    await saveFile(path, OPTIONS, async (write) => {
      await write(Buffer.from('begin'));
      for (let i = 0; i < 256; i++) await write(Buffer.alloc(64 * 1024));
      await write(Buffer.from('end'));
      await write(Buffer.alloc(10));
    });
    const { blocks, size } = statSync(path);
    expect(size).toBe(5 + 2 ** 24 + 3 + 10);
    expect(blocks * 512).toBeLessThan(2 ** 20);
    const bytes = readFileSync(path);
    expect(bytes.subarray(0, 6).toString()).toBe('begin\0');
    expect(bytes.subarray(-13).toString()).toBe(`end${'\0'.repeat(10)}`);
  });

  it('writes into a FIFO without replacing it', async () => {
    const pipe = join(scratch, 'pipe');
    execFileSync('mkfifo', [pipe]);
    const [text] = await Promise.all([readFile(pipe, 'utf8'), save('pipe', 'through', { force: true })]);
    expect(text).toBe('through');
    expect(statSync(pipe).isFIFO()).toBe(true);
  });
});
