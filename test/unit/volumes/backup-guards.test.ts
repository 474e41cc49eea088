/** Incomplete settings, failures of restic, and the backups and volumes that a backup or restore must leave alone. */
import { describe, expect, it, vi } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { planRestore } from '../../../src/cli/volume/restore-plan.js';
import { RESTIC_STATUS, type Snapshot } from '../../../src/runtime/volumes/backup/restic.js';
import { readResticSettings, redact } from '../../../src/runtime/volumes/backup/restic-settings.js';
import { type BackupRun, runBackup } from '../../../src/runtime/volumes/backup/run-backup.js';
import type { VolumeRow } from '../../../src/views/fields/services/volume-rows.js';

/** The first letter of `backup` names the instance. */
const snapshot = (backup: string, more = {}) =>
  ({ backup, instance: backup[0], app: 'db', name: 'data', role: 'shop', isComplete: true, ...more }) as Snapshot;

describe("restic's settings", () => {
  const base = 'RESTIC_REPOSITORY=/srv\nRESTIC_PASSWORD=secret\n';

  it.each([
    ['RESTIC_PASSWORD=p', 'RESTIC_REPOSITORY is missing'],
    ['RESTIC_REPOSITORY=/srv', 'RESTIC_PASSWORD is missing'],
    [`${base}A-B=c`, 'cannot use the backup settings'],
  ])('are refused as %j', (text, message) => {
    expect(() => readResticSettings(text)).toThrow(message);
  });

  it.each(['RESTIC_PASSWORD_FILE', 'RESTIC_PASSWORD_COMMAND'])('may have %s instead of a password', (name) => {
    expect(readResticSettings(`RESTIC_REPOSITORY=/srv\n${name}=x`)).toHaveProperty(name);
  });

  it.each([
    ['s3', 'AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY'],
    ['b2', 'B2_ACCOUNT_ID', 'B2_ACCOUNT_KEY'],
    ['azure', 'AZURE_ACCOUNT_NAME', 'AZURE_ACCOUNT_KEY'],
    ['azure', 'AZURE_ACCOUNT_NAME', 'AZURE_ACCOUNT_SAS'],
  ])('of a team for %s need %s and %s, and only the latter is redacted', (backend, id, key) => {
    const read = (lines: string) => readResticSettings(`${base}RESTIC_REPOSITORY=${backend}:a\n${lines}`, 'Restricted');
    expect(redact('one two', read(`${id}=one\n${key}=two\nAWS_SESSION_TOKEN=`))).toBe('one ***');
    expect(() => read(`${id}=one`)).toThrow(key);
    expect(() => read(`${key}=two`)).toThrow(id);
  });
});

describe('a run', () => {
  /** Returns the commands that change the repository, and the error. */
  async function backUp({ earlier = {}, entries = 2, restic = {} }, more: Partial<BackupRun> = {}) {
    const lines: string[] = [];
    await runBackup({
      ...{ role: 'shop', maxPauseMs: 1, keep: { daily: 7 }, createsRepository: false, log: vi.fn(), sleep: vi.fn() },
      volumes: [{ id: 'v', app: 'db', instance: 'a', name: 'data' }],
      clone: async () => ({ sizes: [{ entries, bytes: 0 }], pauseMs: 0, read: vi.fn(), close: vi.fn() }),
      restic: {
        list: async () => [],
        run: async (args) => String(lines.push(args.join(' '))),
        save: async (args) => void lines.push(`backup ${args.join(' ')}`),
        snapshots: async () => [snapshot('a1', { snapshotId: 's', timeMs: 0, bytes: 1, ...earlier })],
        ...restic,
      },
      ...more,
    }).catch((error: Error) => lines.push(error.message));
    return lines.join('\n');
  }

  it.each([{ role: 'blog' }, { app: 'other' }, { instance: 'b' }])(
    'leaves the incomplete backup of %j alone',
    async (other) => {
      expect(await backUp({ earlier: { isComplete: false, ...other } })).toMatch(/^backup .*$/);
    },
  );

  it('removes its own incomplete backup first, and nothing without "keep"', async () => {
    const earlier = { isComplete: false };
    expect(await backUp({ earlier })).toMatch(/\nforget -- s\nforget .*role=shop,app=db,instance=a /);
    expect(await backUp({})).not.toMatch(/forget --\s/);
    expect(await backUp({ earlier }, { keep: undefined })).toMatch(/^backup .*$/);
  });

  it.each([{ isComplete: false }, { role: 'blog' }, { app: 'other' }, { name: 'wal' }, { bytes: 0 }, { timeMs: 5 }])(
    'accepts a new, empty volume if the last backup has %j',
    async (earlier) => {
      const volumes = [{ id: 'w', app: 'db', instance: 'b', name: 'data', since: 5 }];
      expect(await backUp({ entries: 1 }, { volumes })).toContain('restore backup a1');
      expect(await backUp({ entries: 1, earlier }, { volumes })).toBe('');
    },
  );

  const failure = (status: keyof typeof RESTIC_STATUS) =>
    new MesoError('REFUSED', status, { details: { resticStatus: RESTIC_STATUS[status] } });

  it.each([
    ['noRepository', false, /^noRepository\n.*--init/],
    ['failed', false, /^failed\n.*--init/],
    ['locked', false, /^locked$/],
    ['noRepository', true, /^init\nbackup /],
    ['locked', true, /^locked$/],
  ] as const)('handles the status %s of the first query, with --init: %s', async (status, createsRepository, lines) => {
    const snapshots = vi.fn().mockRejectedValueOnce(failure(status)).mockResolvedValue([]);
    expect(await backUp({ restic: { snapshots } }, { createsRepository })).toMatch(lines);
  });

  it.each([
    ['notInstalled', 1, [], /^notInstalled$/],
    ['failed', 2, [], /^$/],
    ['failed', 3, [], /^failed$/],
    ['failed', 3, ['lock'], /^(unlock\n?){3}$/],
    ['locked', 3, [], /^(unlock\n?){3}$/],
    ['locked', 1e4, [], /stays locked: locked$/],
  ] as const)(
    'handles the status %s of %i attempts to save, with the locks %j',
    async (status, count, locks, lines) => {
      let attempts = 0;
      const save = async () => attempts++ < count && Promise.reject(failure(status));
      expect(await backUp({ restic: { save, list: async () => locks } }, { keep: undefined })).toMatch(lines);
    },
  );

  it.each([
    ['locked', false],
    ['failed', true],
  ] as const)('fails if the removal of old backups has the status %s: %s', async (status, fails) => {
    const run = async ([command]: string[]) => command === 'forget' && Promise.reject(failure(status));
    expect((await backUp({ restic: { run } })).endsWith(status)).toBe(fails);
  });
});

describe('a restore', () => {
  const rowsOf = (ids: string) =>
    [...ids].map((agentId) => {
      const instanceId = `db.instance-${agentId}0000000-0000-0000-0000-000000000000`;
      return { appId: '/db', instanceId, agentId, state: 'spare' } as VolumeRow;
    });

  function stepsOf(ids: string, choice = {}, more = {}, snapshots = ['a2', 'b1', 'a1'].map((id) => snapshot(id))) {
    const rows = rowsOf(ids);
    const owner = { app: 'db', volumeNames: ['data'], rows, allRows: rows, instances: 1, hasOneVolume: true, ...more };
    return planRestore({ name: 'db', role: 'shop', secret: undefined, owners: [owner] }, snapshots, choice);
  }
  const plan = (...args: Parameters<typeof stepsOf>) =>
    stepsOf(...args).map(({ snapshots }) => snapshots.get('data')?.backup);

  it.each([
    [{ state: 'importing' }, 'b'],
    [{ state: 'importing', insteadOf: 'other' }, undefined],
    [{ state: 'orphaned' }, undefined],
    [{ state: 'lost' }, 'b'],
  ])('of a volume with %j fills the instance %s', (fields, agentId) => {
    const rows = rowsOf('b').map((row) => ({ ...row, ...fields }) as VolumeRow);
    expect(stepsOf('', {}, { rows }).map(({ target }) => target?.agentId)).toEqual([agentId]);
  });

  it('accepts the loss of all instances, and a lost copy of an intact instance or shared volume', () => {
    const lost = rowsOf('ab').map((row) => ({ ...row, state: 'lost' as const }));
    const rows = [...lost.slice(0, 1), ...rowsOf('b')];
    expect(plan('', {}, { rows: lost })).toEqual(['a2', 'b1']);
    expect(plan('', {}, { rows: [...lost.slice(1), ...rowsOf('b')] })).toEqual(['b1']);
    expect(plan('', {}, { app: 'db:data', rows }, [snapshot('a1', { app: 'db:data' })])).toEqual(['a1']);
  });

  it('takes a renamed volume only if both the app and the backup have a single one', () => {
    const [old, wal] = [snapshot('a1', { name: 'old' }), snapshot('a1', { name: 'wal' })];
    expect(plan('a', {}, {}, [old])).toEqual(['a1']);
    expect(() => plan('a', {}, {}, [old, wal])).toThrow('no volume "data"');
    expect(() => plan('a', {}, { hasOneVolume: false }, [old])).toThrow('no volume "data"');
  });

  it.each([
    ['db/main', '/old', 'old/main'],
    ['db:data', 'old', 'old:data'],
    ['shop:data', 'old/db', 'old:data'],
  ])('of %s with --from %s takes the backup of %s', (app, from, source) => {
    expect(plan('a', { from }, { app }, [snapshot('a2', { app }), snapshot('a1', { app: source })])).toEqual(['a1']);
  });

  it('gives each moved instance the backup of its own lineage', () => {
    const rows = rowsOf('cd').map((row) => ({ ...row, lineage: row.agentId }));
    expect(plan('', {}, { rows }, [snapshot('a1', { lineage: 'd' }), snapshot('b1', { lineage: 'c' })])).toEqual([
      'b1',
      'a1',
    ]);
  });

  it('with an ID fills one instance, which need not be the one that was backed up', () => {
    for (const ids of ['', 'b']) expect(plan(ids, { id: 'a1' }, { instances: 2 })).toEqual(['a1']);
    expect(() => plan('ab', { id: 'typo' })).toThrow(/no complete backup typo of db$/);
    expect(() => plan('a', {}, {}, [])).toThrow(/no complete backup of db in role shop$/);
  });
});
