/** The steps of a backup task with a real restic and socket. team-project.test.ts covers Debian's restic in every run. */

import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, get } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, vi } from 'vitest';
import { requestClone, serveClone } from '../../src/runtime/volumes/backup/clone-socket.js';
import { Restic } from '../../src/runtime/volumes/backup/restic.js';
import { type BackupRun, runBackup } from '../../src/runtime/volumes/backup/run-backup.js';
import { installFromConda } from '../harness/conda.js';
import { isLong } from '../harness/long.js';
import { until } from '../harness/process.mjs';
import { createSteps } from '../harness/steps.js';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 600_000 });

describe.each(isLong ? ['conda-forge', 'Debian'] : ['conda-forge'])('restic from %s', (source) => {
  const step = createSteps();
  const dir = mkdtempSync(join(tmpdir(), 'mesoctl-restic-'));
  const env = { RESTIC_REPOSITORY: `${dir}/repo`, RESTIC_PASSWORD: 'test-password', PATH: '/usr/bin' };
  const restic = new Restic(env);
  const sizes = [0, 1].map(() => ({ entries: 2, bytes: 1 }));
  const filesIn = (name: string) => readdirSync(`${dir}/repo/${name}`).filter((one) => one.length === 64);
  let [clones, cutAt] = [0, -1];
  let data = { id: 'x', generation: 7, isFinal: true as const };
  let close: () => void;

  const backUp = (overrides: Partial<BackupRun> = {}) =>
    runBackup({
      ...{
        restic,
        role: 'a,b&c',
        maxPauseMs: 1,
        createsRepository: false,
        log: () => undefined,
        sleep: async () => undefined,
      },
      volumes: ['data', 'wal'].map((name) => ({
        id: name,
        name,
        app: 'db',
        instance: '7f3a21bc',
        lineage: 'a:b',
        since: 5,
        data,
      })),
      cluster: 'c',
      rank: 0,
      clone: () => requestClone(dir, new AbortController().signal),
      ...overrides,
    });

  beforeAll(async () => {
    if (source !== 'Debian') env.PATH = await installFromConda('restic', 0);
    close = await serveClone(dir, undefined, (_, use) => {
      clones++;
      return use({
        sizes,
        pauseMs: 0,
        async export(index, sink) {
          await sink(Buffer.alloc(4 << 20, clones));
          if (index === cutAt) throw new Error('cut');
        },
      });
    });
  });

  afterAll(() => {
    close();
    rmSync(dir, { recursive: true });
  });

  step('clones nothing if restic is missing or the repository cannot be created', async () => {
    await expect(backUp({ restic: new Restic({ ...env, PATH: dir }) })).rejects.toThrow('install version 0.14');
    await expect(
      backUp({ createsRepository: true, restic: new Restic({ ...env, RESTIC_REPOSITORY: '/proc/no-repository' }) }),
    ).rejects.toThrow('restic init failed');
    expect(clones).toBe(0);
  });

  step('neither writes nor clones while the S3 server refuses requests or is unreachable', async () => {
    const methods = new Set<string | undefined>();
    const server = createServer(({ method }, response) => {
      methods.add(method);
      response.writeHead(403).end();
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const RESTIC_REPOSITORY = `s3:http://127.0.0.1:${(server.address() as AddressInfo).port}/bucket`;
    const s3 = new Restic({
      ...env,
      RESTIC_REPOSITORY,
      AWS_ACCESS_KEY_ID: 'test-id',
      AWS_SECRET_ACCESS_KEY: 'test-key',
    });
    await expect(backUp({ restic: s3 }).finally(() => server.close())).rejects.toThrow('Check the server');
    expect([methods.has('HEAD'), methods.has('PUT')]).toEqual([true, false]);
    // Later versions retry until the deadline of three minutes.
    if (source === 'Debian') await expect(backUp({ restic: s3 })).rejects.toThrow('connection refused');
    expect(clones).toBe(0);
  });

  step('creates the repository only on request, and saves no truncated archive', async () => {
    cutAt = 0;
    await expect(backUp()).rejects.toThrow('--init');
    expect(readdirSync(dir)).not.toContain('repo');
    await expect(backUp({ createsRepository: true })).rejects.toThrow('connection to the agent was lost');
    expect(filesIn('snapshots')).toEqual([]);
  });

  step("reports a wrong password in restic's words, without its JSON", async () => {
    const failure = new Restic({ ...env, RESTIC_PASSWORD: 'another-secret' }).snapshots();
    await expect(failure).rejects.toThrow(/^restic snapshots failed: Fatal: wrong password[^{}]*$/);
  });

  step('marks a backup as incomplete if a later volume fails', async () => {
    cutAt = 1;
    await expect(backUp()).rejects.toThrow('connection to the agent was lost');
    expect(await restic.snapshots()).toMatchObject([
      { name: 'data', role: 'a,b&c', lineage: 'a:b', since: 5, data, cluster: 'c', rank: 0, isComplete: false },
    ]);
  });

  step('removes the incomplete backup once a live lock has become stale', async () => {
    cutAt = -1;
    const before = filesIn('locks').length;
    const other = execa('restic', ['--no-cache', 'backup', '--stdin'], { env, extendEnv: false, reject: false });
    await until('a lock', () => filesIn('locks').length > before, { deadlineMs: 240_000 });
    const locks: number[] = [];
    async function sleep(): Promise<void> {
      locks.push(filesIn('locks').length);
      other.kill('SIGKILL');
      await other;
    }
    await backUp({ keep: { daily: 5 }, sleep }).finally(() => other.kill('SIGKILL'));
    expect(locks).toEqual([1, 0]);
    expect(await restic.snapshots()).toMatchObject([{ isComplete: true }, { isComplete: true }]);
  });

  step('keeps the last backup of the data that an import has replaced', async () => {
    data = { ...data, id: 'y' };
    await backUp({ keep: { last: 1 } });
    expect((await restic.snapshots()).map((one) => one.data?.id)).toEqual(['y', 'y', 'x', 'x']);
  });

  step('reports the snapshots that restic skips as unreadable', async () => {
    writeFileSync(`${dir}/repo/snapshots/${'a'.repeat(64)}`, Buffer.alloc(100));
    const onUnreadable = vi.fn();
    expect(await restic.snapshots(onUnreadable)).toHaveLength(4);
    expect(onUnreadable.mock.calls).toEqual([[['aaaaaaaa']]]);
  });

  step('serves neither another volume nor another operation', async () => {
    const clone = await requestClone(dir, new AbortController().signal);
    for (const path of ['/2', '/volumes/export?role=a&id=b', '/volumes/import', '/api/v1'])
      expect(
        await new Promise((resolve) =>
          get({ socketPath: `${dir}/volumes.sock`, path }, (response) => resolve(response.resume().statusCode)),
        ),
      ).toBe(404);
    clone.close();
  });
});
