/** The guards of tasks that read a backup repository. test/backups/web-restore.test.ts runs them with restic. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { buffer } from 'node:stream/consumers';
import { expect, it, onTestFinished, vi } from 'vitest';
import { BackupTasks } from '../../../src/daemon/agent/shell/backup-tasks.js';
import { Resources } from '../../../src/offers/resources/resources.js';
import { offerArchive } from '../../../src/runtime/volumes/backup/archive-socket.js';
import { requestClone } from '../../../src/runtime/volumes/backup/clone-socket.js';
import { dumpSnapshot, listSnapshots } from '../../../src/runtime/volumes/backup/read-backups.js';
import { JobRepository } from '../../../src/views/web-backend/backups/job-repository.js';
import type { Snapshot } from '../../../src/wire/backup-snapshot.js';
import { BACKUP_PLAN_VARIABLE, BACKUP_READ_VARIABLE } from '../../../src/wire/backup-task.js';

const { signal } = new AbortController();

async function* archive(failure?: Error) {
  yield Buffer.from('rows');
  if (failure) throw failure;
}

async function startTask() {
  const tasks = new BackupTasks({ with: () => expect.unreachable() }, { total: Resources.of([]) });
  const sandboxDir = mkdtempSync(`${tmpdir()}/mesoctl-backup-read-`);
  onTestFinished(() => {
    tasks.close();
    rmSync(sandboxDir, { recursive: true });
  });
  const environment = { [BACKUP_PLAN_VARIABLE]: '{"volumes": [{"id": "v"}]}', [BACKUP_READ_VARIABLE]: '{}' };
  const spec = { containerId: 'c', environment, role: 'shop', sandboxDir } as never;
  await tasks.prepare({ framework: { name: '', user: '' } }, spec, undefined, []);
  async function read(): Promise<string> {
    let text = '';
    const sink = async (chunk: Buffer) => {
      text += chunk;
    };
    await tasks.findArchive('c', 'shop')?.(sink, signal);
    return text;
  }
  return { read, sandboxDir, tasks };
}

it("gives a task's archive once, and only to an import in the task's role", async () => {
  const { read, sandboxDir, tasks } = await startTask();
  expect(tasks.findArchive('c', 'blog')).toBeUndefined();
  expect(await Promise.all([read(), offerArchive(sandboxDir, archive(), signal)])).toEqual(['rows', undefined]);
  await expect(read()).rejects.toThrow('already read');
});

it('fails the import if restic fails after its last byte', async () => {
  const { read, sandboxDir, tasks } = await startTask();
  const reading = read().catch(String);
  await expect(offerArchive(sandboxDir, archive(new Error('damaged')), signal)).rejects.toThrow('damaged');
  tasks.release('c');
  expect(await reading).toContain('the backup task has sent');
});

it('gives a task that reads no clone, whatever its plan', async () => {
  await expect(requestClone((await startTask()).sandboxDir, signal)).rejects.toThrow('can only offer an archive');
});

it("neither lists nor dumps another role's snapshots", async () => {
  const snapshots = ['shop', 'blog'].map((role) => ({ role, snapshotId: `of-${role}` }) as Snapshot);
  const restic = { snapshots: async () => snapshots, dump: () => archive() };
  const dump = (snapshotId: string) => buffer(dumpSnapshot(restic, { role: 'shop', snapshotId }, vi.fn()));
  expect((await listSnapshots(restic, 'shop')).snapshots).toEqual([snapshots[0]]);
  expect(String(await dump('of-shop'))).toBe('rows');
  await expect(dump('of-blog')).rejects.toThrow('no snapshot of-blog in role shop');
});

it.each([
  ['agent on a1', [], 0],
  ['built-in scheduler', ['backup-reads'], 1],
])('names the command if the %s is too old', async (name, features, requests) => {
  const startBackupRead = vi.fn(async () => undefined);
  const catalog = {
    cluster: {},
    findAgent: async () => ({ agent_id: { value: 'S1' }, hostname: 'a1', state: 'ACTIVE', features }),
    callServices: (call: (services: object) => unknown) => call({ startBackupRead }),
  };
  const scope = { secret: 's', owners: [{ app: 'db', rows: [{ agentId: 'S1', state: 'spare' }] }] };
  const repository = new JobRepository({ catalog, scope, command: 'mesoctl volume backups db' } as never);
  await expect(repository.list()).rejects.toThrow(new RegExp(`${name} is too old.*run: mesoctl volume backups db$`));
  expect(startBackupRead).toHaveBeenCalledTimes(requests);
});
