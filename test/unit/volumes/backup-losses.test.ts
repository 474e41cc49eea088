/** Backups of a volume that loses data, from the agent's identity file through retention to the choice of a restore. */
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { PassThrough } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { MesoError } from '../../../src/base/error.js';
import { Restic } from '../../../src/runtime/volumes/backup/restic.js';
import { type BackupRun, runBackup } from '../../../src/runtime/volumes/backup/run-backup.js';
import { VolumeIdentities } from '../../../src/runtime/volumes/identity/volume-identities.js';
import type { VolumeRow } from '../../../src/views/fields/services/volume-rows.js';
import { listRestoreWarnings, prepareRestore } from '../../../src/views/operations/volumes/restore-backups.js';
import type { BackupVolume } from '../../../src/wire/backup-task.js';
import { Repository } from '../../sim/services/data-model/repository.js';
import { type Rows, toArchive } from '../../sim/services/data-model/rows.js';

const VOLUME = { role: 'shop', id: 'v', backingDisk: { kind: 'root' } } as const;
const INSTANCE = 'a0000000';

/** Returns a restic whose process is the repository in memory. */
function connect(repository: Repository): Restic {
  function start(_program: string, [, , ...args]: readonly string[]) {
    const [stdin, stdout, stderr] = [new PassThrough(), new PassThrough(), new PassThrough()];
    const child = Object.assign(new PassThrough(), { stdin, stdout, stderr, kill: () => {} });
    void buffer(stdin).then((input) => {
      stdout.end(repository.run(args, input));
      child.emit('close', 0);
    });
    return child;
  }
  return new Restic({}, { start: start as never });
}

/** A volume whose backups keep only the last one. The tests name a backup by its position, from `#1`. */
class Machine {
  rows: Rows = [];
  readonly #repository = new Repository();
  readonly #restic = connect(this.#repository);
  readonly #dir = mkdtempSync(`${tmpdir()}/mesoctl-losses-`);
  #clockMs = 1000;
  #lastRow = 0;
  readonly #identities = new VolumeIdentities({
    workDir: `${this.#dir}/disk`,
    clock: { now: () => ({ unixMs: ++this.#clockMs * 10 }) } as never,
    logger: { warn: (details: object) => expect.unreachable(JSON.stringify(details)) } as never,
    isPresent: async () => true,
    isPartlyReplaced: async () => false,
    hasFiles: async () => this.rows.length > 0,
  });

  constructor() {
    onTestFinished(() => rmSync(this.#dir, { recursive: true }));
  }

  get generation(): number {
    return this.#identities.find(VOLUME)?.generation ?? 0;
  }

  /** The backups that the repository has. */
  get retained(): string {
    return this.#repository.snapshots.map((one) => `#${this.#repository.everSaved.indexOf(one) + 1}`).join(' ');
  }

  /** Starts a task, which writes a row. */
  async launch(): Promise<void> {
    await this.#identities.admit([{ volume: VOLUME, access: 'write' }], []);
    this.rows = [...this.rows, ++this.#lastRow];
    await this.#identities.recordWrites([VOLUME]);
  }

  /** Deletes all files, and starts a task that initializes the volume again. */
  async empty(): Promise<void> {
    this.rows = [];
    await this.launch();
  }

  async import(rows: Rows): Promise<void> {
    this.rows = rows;
    await this.#identities.recordImport(VOLUME, ++this.#clockMs * 10);
  }

  /** Returns a function that puts the disk back into its present state. */
  snapshotDisk(): () => void {
    const { rows } = this;
    cpSync(`${this.#dir}/disk`, `${this.#dir}/snapshot`, { recursive: true });
    return () => {
      this.rows = rows;
      cpSync(`${this.#dir}/snapshot`, `${this.#dir}/disk`, { recursive: true });
    };
  }

  deleteIdentity(): void {
    rmSync(`${this.#dir}/disk`, { recursive: true });
  }

  /** Returns the loss that the task has reported, or "ok". */
  async backUp(planned: Partial<BackupVolume> = {}, more: Partial<BackupRun> = {}, bytes = this.rows.length) {
    const { rows } = this;
    let reported = 'ok';
    const status = await runBackup({
      ...{ role: 'shop', cluster: 'c', maxPauseMs: 1, keep: { last: 1 }, createsRepository: false },
      volumes: [{ id: 'v', app: 'db', instance: INSTANCE, name: 'data', ...planned }],
      restic: this.#restic,
      clone: async () => ({
        sizes: [{ entries: rows.length + 1, bytes }],
        pauseMs: 0,
        identities: await this.#identities.admit([{ volume: VOLUME, access: 'clone' }], []),
        async *read() {
          yield toArchive(rows);
        },
        close: () => {},
      }),
      log: () => {},
      sleep: async () => {},
      reportLoss: async (text) => {
        reported = this.#rename(text);
      },
      ...more,
    });
    expect(status).toBe(reported === 'ok' ? 0 : 65);
    return reported;
  }

  /** Adds a backup with the tags of an earlier release. Its id is `old` and its position. */
  addReleasedBackup(...tags: readonly string[]): void {
    const position = this.#repository.everSaved.length + 1;
    const origin = `mesoctl,role=shop,app=db,instance=${INSTANCE},name=data,parts=1,backup=old${position}`;
    const args = [`--host=${INSTANCE}`, `--time=2020-01-0${position} 00:00:00`, '--stdin-filename=data.tar'];
    const tag = [origin, `bytes=${this.rows.length}`, ...tags].join();
    this.#repository.run(['backup', ...args, `--tag=${tag}`], toArchive(this.rows));
  }

  /** Returns the chosen backup and the warnings, or the refusal and its suggestions. */
  async restore(protect: boolean | undefined, { id, loss }: { id?: number; loss?: BackupVolume['loss'] } = {}) {
    const instanceId = `db.instance-${INSTANCE}-0000-0000-0000-000000000000`;
    const rows = [{ appId: '/db', instanceId, name: 'data', state: 'spare', loss } as VolumeRow];
    const owner = { app: 'db', rows, allRows: rows, volumeNames: ['data'], hasOneVolume: true, instances: 1 };
    const scope = { name: 'db', role: 'shop', secret: '', owners: [{ ...owner, protection: { data: protect } }] };
    const request = { reference: 'db', replace: true, id: id === undefined ? id : this.#ids[id - 1] };
    const lines = await prepareRestore(request, scope, this.#restic).then(
      (restore) => [restore.steps[0]?.snapshots.get('data')?.backup, ...listRestoreWarnings(restore)],
      ({ code, message, suggestions }: MesoError) => [`${code}: ${message}`, ...suggestions],
    );
    return this.#rename(lines.join('\n'));
  }

  get #ids(): readonly string[] {
    return this.#repository.everSaved.map(({ tags }) => /backup=(\w+)/.exec(tags.join())?.[1] ?? '');
  }

  #rename(text: string): string {
    return this.#ids.reduce((renamed, id, index) => renamed.replaceAll(id, `#${index + 1}`), text);
  }
}

/** Returns a machine with the backup #2, whose volume has then lost data, and the scheduler's record of that loss. */
async function lose(kind: 'emptied' | 'older') {
  const machine = new Machine();
  await machine.launch();
  await machine.backUp();
  const revert = machine.snapshotDisk();
  await machine.launch();
  await machine.backUp();
  const lastGeneration = machine.generation;
  if (kind === 'older') revert();
  await (kind === 'older' ? machine.launch() : machine.empty());
  return { machine, loss: { kind, lastGeneration, emptiedAt: kind === 'older' ? undefined : machine.generation } };
}

describe.each([
  ['emptied', 'was emptied after backup #2'],
  ['older', 'went back to an older disk after backup #2'],
] as const)('a loss of the kind %s', (kind, text) => {
  it('retains and names the backup before it, however the volume grows, without help from the scheduler', async () => {
    const { machine } = await lose(kind);
    expect(await machine.backUp()).toBe(
      `the volume "data" ${text}. That backup is retained. Stop its services and run "mesoctl volume restore db/${INSTANCE} #2 --replace", or run "mesoctl volume backup db/${INSTANCE} --accept-shrink"`,
    );
    await machine.launch();
    expect(await machine.backUp({}, {}, 1e9)).toContain(text);
    expect(machine.retained).toBe('#2 #4');
  });

  it('makes a restore warn, ask for the ID or say nothing, according to "protect"', async () => {
    const { machine } = await lose(kind);
    expect(await machine.restore(true)).toBe('#2');
    await machine.backUp();
    expect(await machine.restore(undefined)).toMatch(new RegExp(`^#3\ndb:data ${text}, .*--replace.$`));
    expect(await machine.restore(false)).toBe('#3');
    expect((await machine.restore(true)).split('\n')).toEqual([
      expect.stringMatching(`^AMBIGUOUS: .*${text}`),
      `mesoctl volume restore db/${INSTANCE} #2 --replace`,
      `mesoctl volume restore db/${INSTANCE} #3 --replace`,
    ]);
    expect(await machine.restore(true, { id: 2 })).toBe('#2');
    expect(await machine.restore(true, { id: 3 })).toMatch(new RegExp(`^#3\n.*${text}`));
  });

  it('is ended by --accept-shrink, although the scheduler still knows it', async () => {
    const { loss, machine } = await lose(kind);
    await machine.backUp({ loss });
    expect([await machine.backUp({ loss }, { acceptsLoss: true }), await machine.backUp({ loss })]).toEqual([
      'ok',
      'ok',
    ]);
    expect([machine.retained, await machine.restore(true)]).toEqual(['#5', '#5']);
  });

  it('is ended when the scheduler records its acceptance, and a later loss is not', async () => {
    const { machine, ...known } = await lose(kind);
    const loss = { ...known.loss, isAccepted: true } as const;
    await machine.backUp({ loss: known.loss });
    expect(await machine.restore(true, known)).toContain('AMBIGUOUS');
    expect(await machine.restore(true, { loss })).toBe('#3');
    expect([await machine.backUp({ loss }), machine.retained]).toEqual(['ok', '#4']);
    await machine.empty();
    expect(await machine.backUp({ loss })).toContain('was emptied after backup #4');
    expect(await machine.restore(true, { loss })).toContain('AMBIGUOUS');
  });

  it('does not count as accepted if the volume was emptied after the acceptance', async () => {
    const { loss, machine } = await lose(kind);
    await machine.empty();
    expect(await machine.backUp({ loss: { ...loss, isAccepted: true } })).toContain('was emptied after backup #2');
  });

  it.each([true, false])('is ended by an import (a backup has recorded the loss: %s)', async (isRecorded) => {
    const { loss, machine } = await lose(kind);
    if (isRecorded) await machine.backUp();
    await machine.import([1, 2]);
    await machine.launch();
    expect([await machine.backUp({ loss }), await machine.backUp()]).toEqual(['ok', 'ok']);
    expect(machine.retained).not.toContain('#2');
  });

  it('still retains the first backup if the restored data is lost before its next backup', async () => {
    const { machine } = await lose(kind);
    await machine.backUp();
    await machine.import([1, 2]);
    await machine.empty();
    await machine.backUp();
    expect(machine.retained).toContain('#2');
  });

  it('is ignored for a cache', async () => {
    const { machine } = await lose(kind);
    expect([await machine.backUp({ isCache: true }), machine.retained]).toEqual(['ok', '#3']);
  });
});

it('takes an older disk from the scheduler if the last backup has no generation', async () => {
  const machine = new Machine();
  await machine.launch();
  machine.addReleasedBackup();
  const loss = { kind: 'older', lastGeneration: machine.generation } as const;
  expect(await machine.backUp({ loss })).toContain('went back to an older disk after backup #1.');
  expect(await machine.backUp({ loss })).toContain('went back to an older disk after backup #1.');
  expect(machine.retained).toBe('#1 #3');
});

it('takes an older disk from the scheduler after a run that has failed to save its clone', async () => {
  const { loss, machine } = await lose('older');
  await expect(machine.backUp({ loss }, { log: () => expect.unreachable() })).rejects.toThrow();
  expect(await machine.backUp({ loss })).toContain('went back to an older disk after backup #2');
});

it('finds no loss in a disk that has the last backup, a new identity file or a smaller volume', async () => {
  const machine = new Machine();
  await machine.launch();
  await machine.backUp({}, {}, 1e9);
  const revert = machine.snapshotDisk();
  await machine.launch();
  const loss = { kind: 'older', lastGeneration: machine.generation } as const;
  revert();
  expect(await machine.backUp({ loss })).toBe('ok');
  machine.deleteIdentity();
  expect([await machine.backUp(), machine.retained]).toEqual(['ok', '#3']);
});

it('retains two backups of a spool that keeps emptying, and fails no run', async () => {
  const machine = new Machine();
  for (let round = 0; round < 5; round++) {
    await machine.empty();
    await machine.backUp();
  }
  expect(machine.retained).toBe('#1 #4 #5');
  machine.rows = [];
  for (let round = 0; round < 3; round++)
    expect(await machine.backUp()).toContain('lost data after backup #1, and was emptied after backup #5. Both are');
  expect(machine.retained).toBe('#1 #5 #8');
  await machine.launch();
  machine.rows = [];
  await machine.backUp();
  expect(machine.retained).toBe('#1 #5 #9');
});

describe('beside the backups of earlier releases', () => {
  it('restores either kind, and expires them like its own', async () => {
    const machine = new Machine();
    await machine.launch();
    machine.addReleasedBackup();
    expect(await machine.restore(true)).toBe('#1');
    expect(await machine.backUp({}, { keep: { last: 2 } })).toBe('ok');
    expect([await machine.restore(true), await machine.restore(true, { id: 1 })]).toEqual(['#2', '#1']);
    await machine.backUp();
    expect(machine.retained).toBe('#3');
  });

  it('retains the backup that 0.4.0 has marked, and only warns of it, until the operator accepts', async () => {
    const machine = new Machine();
    await machine.launch();
    machine.addReleasedBackup();
    machine.addReleasedBackup('shrunkFrom=old1');
    expect(await machine.backUp()).toContain('shrank after backup #1');
    expect(machine.retained).toBe('#1 #3');
    expect(await machine.restore(true)).toMatch(/^#3\n.*shrank after backup #1/);
    await machine.backUp({}, { acceptsLoss: true });
    expect(machine.retained).toBe('#4');
  });

  it('retains the last backup with data of a volume that was emptied before it had an identity', async () => {
    const machine = new Machine();
    machine.rows = [1];
    machine.addReleasedBackup();
    machine.rows = [];
    machine.addReleasedBackup();
    expect(await machine.backUp()).toContain('was emptied after backup #1');
    expect(machine.retained).toBe('#1 #3');
  });
});
