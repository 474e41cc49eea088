/** The rules of backups: settings, the task that a team may run, and the choice of what to restore. */
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import type { CheckEndedEvent, CheckRequest } from '../../../src/daemon/agent/core/protocol.js';
import { BackupTasks } from '../../../src/daemon/agent/shell/backup-tasks.js';
import { CheckRunner } from '../../../src/daemon/agent/shell/checks/checks.js';
import { Resources } from '../../../src/offers/resources/resources.js';
import { reportLoss, requestClone } from '../../../src/runtime/volumes/backup/clone-socket.js';
import { RESTIC_STATUS, Restic } from '../../../src/runtime/volumes/backup/restic.js';
import { readResticSettings, redact } from '../../../src/runtime/volumes/backup/restic-settings.js';
import { type BackupRun, runBackup } from '../../../src/runtime/volumes/backup/run-backup.js';
import { needsOfTask } from '../../../src/security/rules/team-policy.js';
import { backupSchema } from '../../../src/services/formats/marathon/backup-schema.js';
import type { VolumeRow } from '../../../src/views/fields/services/volume-rows.js';
import type { VolumeOwner } from '../../../src/views/operations/volumes/backup-scope.js';
import { planRestore } from '../../../src/views/operations/volumes/restore-plan.js';
import { findHeldVolume } from '../../../src/views/operations/volumes/run-backups.js';
import type { Snapshot } from '../../../src/wire/backup-snapshot.js';
import { BACKUP_PLAN_VARIABLE } from '../../../src/wire/backup-task.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';

/** The first letter of `backup` names the instance. */
const snapshot = (backup: string, more = {}) =>
  ({
    backup,
    instance: `${backup[0]}0000000`,
    app: 'db',
    name: 'data',
    role: 'shop',
    isComplete: true,
    ...more,
  }) as Snapshot;

it.each([
  { cron: '61 * * * *' },
  { timezone: 'Mars/Base' },
  { max_pause: '1h' },
  { secret: 'a b' },
  { keep: { daily: 0 } },
  { keep: { dayly: 1 } },
])('refuses the backup setting %j', (keys) => {
  const { error } = backupSchema.safeParse({ secret: 'a', cron: '0 3 * * *', ...keys });
  expect(error?.issues.map(({ path }) => path[0])).toEqual(Object.keys(keys));
});

describe("restic's settings", () => {
  const base = 'RESTIC_REPOSITORY=rest:https://backups.test/\nRESTIC_PASSWORD="a=b c"\n';

  it.each([
    ...['RESTIC_PASSWORD_COMMAND', 'RESTIC_PASSWORD_FILE', 'RESTIC_CACERT', 'DEBUG_LOG', 'PATH', 'LD_PRELOAD'].map(
      (name) => `${name}=x`,
    ),
    ...[
      '/srv',
      'local:/srv',
      'sftp:h:/',
      'rclone:a:',
      'gs:a:/',
      'rest:http+unix:///s:/',
      's3:backups.test/no-keys',
      'azure:a:/',
    ].map((url) => `RESTIC_REPOSITORY=${url}`),
  ])('may have %s only without a restriction', (line) => {
    expect(readResticSettings(base + line).RESTIC_PASSWORD).toBe('a=b c');
    expect(() => readResticSettings(base + line, 'Restricted')).toThrow('Restricted');
  });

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

  it('do not appear in output', () => {
    expect(redact('a=b c at https://u:p@h/', readResticSettings(base, 'Restricted'))).toBe('*** at https://***@h/');
  });
});

describe('a backup task', () => {
  const command = { environment: { variables: [{ name: BACKUP_PLAN_VARIABLE, value: '' }] } };
  const lacksImage = (more: object) =>
    needsOfTask({ command, ...more }, { user: 'u' }).some(({ key }) => key === 'without_image');

  it.each([
    { health_check: { command: {} } },
    { check: {} },
    { executor: {} },
    { command: { ...command, uris: [{ value: 'https://a.test' }] } },
    { container: { type: 'MESOS', volumes: [{ container_path: 'a' }] } },
  ])('needs an image if it has %j', (more) => {
    expect([lacksImage({}), lacksImage(more)]).toEqual([false, true]);
  });

  it.each([
    ['shop', 'F1', 'cloned as ann'],
    ['blog', 'F1', 'no volume v'],
    ['shop', 'F2', 'no volume v'],
  ])('of role %s and framework %s: %s', async (role, value, outcome) => {
    const volume: mesos.Resource = {
      ...{ name: 'disk', type: 'SCALAR', scalar: { value: 1 }, disk: { persistence: { id: 'v' } } },
      reservations: [
        { type: 'DYNAMIC', role: 'shop', labels: { labels: [{ key: 'marathon_framework_id', value: 'F1' }] } },
      ],
    };
    const tasks = new BackupTasks(
      { with: ({ runAs }) => Promise.reject(new Error(`cloned as ${runAs}`)) },
      { total: Resources.of([volume]) },
    );
    const sandboxDir = mkdtempSync(`${tmpdir()}/mesoctl-backup-`);
    onTestFinished(() => {
      tasks.close();
      rmSync(sandboxDir, { recursive: true });
    });
    const environment = { [BACKUP_PLAN_VARIABLE]: '{"volumes": [{"id": "v"}]}', NODE_OPTIONS: 'own-code' };
    const spec = {
      containerId: 'c',
      argv: ['own-code'],
      program: 'own-code',
      environment,
      role,
      sandboxDir,
      user: 'ann',
      requests: { cpus: 1, memMb: 1, diskMb: 0 },
      limits: {},
    };
    const prepared = await tasks.prepare({ framework: { id: { value }, name: '', user: '' } }, spec, undefined, []);
    expect(JSON.stringify(prepared)).not.toContain('own-code');
    await expect(requestClone(sandboxDir, new AbortController().signal)).rejects.toThrow(outcome);
    await reportLoss(sandboxDir, 'lost\n100% of "é"', new AbortController().signal);
    expect([tasks.finish({ containerId: 'c' }).cause, tasks.has('c')]).toEqual(['lost 100% of "é"', false]);
  });
});

it.each([
  ['755', false],
  // An agent without root runs tasks as its own user, who can reach its Node.
  ['644', process.getuid?.() === 0],
])('with Node in a directory of mode %s, a task gets a mount of it: %s', async (mode, isMounted) => {
  const [home, sandboxDir] = ['home', 'sandbox'].map((name) => mkdtempSync(`${tmpdir()}/mesoctl-${name}-`)) as [
    string,
    string,
  ];
  const { execPath } = process;
  const tasks = new BackupTasks({ with: () => expect.unreachable() }, { total: Resources.of([]) });
  onTestFinished(() => {
    process.execPath = execPath;
    tasks.close();
    chmodSync(home, 0o700);
    for (const path of [home, sandboxDir]) rmSync(path, { recursive: true });
  });
  process.execPath = `${home}/node`;
  writeFileSync(process.execPath, '');
  chmodSync(home, mode);
  const spec = { containerId: 'c', environment: {}, sandboxDir } as never;
  const owner = { uid: userInfo().uid || 54_321, gid: userInfo().gid };
  const { argv, volumes = [] } = await tasks.prepare({ framework: { name: '', user: '' } }, spec, owner, [
    'namespaces/mnt',
  ]);
  expect([argv[0] !== process.execPath, volumes.some(({ source }) => source === process.execPath)]).toEqual([
    isMounted,
    isMounted,
  ]);
});

it.each([
  [true, 'unavailable'],
  [false, 'failed'],
])('with a pause: %s, a check that times out is %s', async (wasPaused, kind) => {
  const { result } = await new Promise<CheckEndedEvent>((post) =>
    new CheckRunner({
      post,
      network: { connect: () => expect.unreachable() },
      commands: { run: async () => ({ kind: 'failed', message: 'timed out' }) },
      pauses: { wasPausedSince: () => wasPaused },
    }).begin({
      kind: 'health',
      task: { task_id: { value: 't' }, health_check: { type: 'COMMAND', command: {} } },
    } as CheckRequest),
  );
  expect(result.kind).toBe(kind);
});

it.each([
  ['in-use', 'spare', '/db', false],
  ['in-use', 'waiting', '/db', true],
  ['spare', 'spare', '/db', true],
  ['in-use', 'spare', '/shop:data', true],
])('the backup of a volume (%s) waits for a possibly outdated one (%s, %s): %s', (own, state, appId, waits) => {
  const rows = [
    { appId: '/db', state: own },
    { appId, state, mayBeOutdated: true },
  ] as unknown as VolumeRow[];
  expect(findHeldVolume(rows) !== undefined).toBe(waits);
});

describe('a run with an earlier backup', () => {
  /** Returns the commands that change the repository, and the error. */
  async function backUp(
    {
      bytes = 0,
      older = [] as Snapshot[],
      entries = 2,
      failing = '',
      timeMs = 0,
      unreadable = [] as string[],
      earlier = {},
      restic = {},
    },
    more: Partial<BackupRun> = {},
  ) {
    const lines: string[] = [];
    const volume = { id: 'v', app: 'db', instance: 'a', name: 'data' };
    await runBackup({
      role: 'shop',
      volumes: [volume],
      maxPauseMs: 1,
      keep: { daily: 7 },
      createsRepository: false,
      log: () => undefined,
      sleep: async () => undefined,
      clone: async () => ({
        sizes: [{ entries, bytes }],
        pauseMs: 0,
        read: () => expect.unreachable(),
        close: () => undefined,
      }),
      restic: {
        list: async () => [],
        async run(args) {
          if (args[0] === failing)
            throw new MesoError('REFUSED', `${failing} failed`, { details: { resticStatus: 1 } });
          return String(lines.push(args.join(' ')));
        },
        save: async (args) => void lines.push(`backup ${args.join(' ')}`),
        async snapshots(onUnreadable) {
          onUnreadable?.(unreadable);
          return [
            {
              ...volume,
              lineage: 'x',
              role: 'shop',
              timeMs,
              isComplete: true,
              backup: 'b',
              snapshotId: 's',
              bytes: 1,
              ...earlier,
            },
            ...older,
          ];
        },
        ...restic,
      },
      ...more,
    }).then(
      (status) => status === 0 || lines.push(`status ${status}`),
      (error: Error) => lines.push(error.message),
    );
    return lines.join('\n');
  }

  it('keeps the other backups of the same day, unless "keep" is only a count', async () => {
    expect(await backUp({})).toMatch(/--keep-daily=7 --keep-within=1d$/);
    expect(await backUp({}, { keep: { last: 2 } })).toMatch(/--keep-last=2$/);
  });

  it('retains the last backup of a volume that is now empty, and all if a snapshot is unreadable', async () => {
    expect(await backUp({ entries: 1 })).toMatch(/ --keep-tag=backup=b$/);
    expect(await backUp({ unreadable: ['5c'] })).toMatch(/^backup .*\ncannot read the earlier snapshots 5c.*$/);
  });

  it('fails without forgetting a backup if pruning finds the repository damaged', async () => {
    expect(await backUp({ failing: 'prune' })).toMatch(/^backup .*\nprune failed$/);
  });

  it('does not let "forget" prune the data of snapshots that it could not delete', async () => {
    expect(await backUp({})).toMatch(/\nprune\nforget (?!.*--prune)/);
  });

  it('saves the newest backup although the clock was set back', async () => {
    expect(await backUp({ timeMs: Date.UTC(2200, 0) })).toContain('--time=2200-01-01 00:00:00.001');
  });

  it('fails for an empty volume that was created after the last backup', async () => {
    const volumes = [{ id: 'w', app: 'db', instance: 'b', name: 'data', since: 5 }];
    expect(await backUp({ entries: 1 }, { volumes })).toMatch(/^the new volume of db is empty.*restore backup b$/);
    expect(await backUp({ entries: 1, timeMs: 6 }, { volumes })).toMatch(/^backup .*,blank=true$/);
  });

  it('compares an empty volume only with the instances that it may have replaced', async () => {
    const volumes = [{ id: 'w', app: 'db', instance: 'b', name: 'data', since: 5 }];
    expect(await backUp({ entries: 1 }, { volumes, predecessors: [] })).toMatch(/^backup .*,blank=true$/);
    expect(await backUp({ entries: 1 }, { volumes, predecessors: ['x'] })).toMatch(/restore backup b$/);
  });

  const version = (id: string) => ({ data: { id, generation: 1 } });
  const holding = (id: string) => ({ volumes: [{ id: 'v', app: 'db', instance: 'a', name: 'data', ...version(id) }] });

  it('saves a new, empty volume if it is a cache or the operator accepts it', async () => {
    const volume = { id: 'w', app: 'db', instance: 'b', name: 'data', since: 5 };
    for (const run of [{ volumes: [{ ...volume, isCache: true as const }] }, { volumes: [volume], acceptsLoss: true }])
      expect(await backUp({ entries: 1 }, run)).toMatch(/^backup .*,blank=true$/);
    const older = [snapshot('c', { instance: 'b', isBlank: true })];
    expect(await backUp({ entries: 1, older }, { volumes: [volume] })).toMatch(/^backup .*,blank=true\n/);
  });

  it('warns of an empty volume while another cluster backs up one of its name', async () => {
    const volumes = [{ id: 'w', app: 'db', instance: 'b', name: 'data', since: 5 }];
    const logged: string[] = [];
    const run = { volumes, cluster: 'staging', log: (line: string) => void logged.push(line) };
    expect(await backUp({ entries: 1, timeMs: 6, earlier: { cluster: 'own' } }, run)).toMatch(/^backup .*,blank=true$/);
    expect(logged[0]).toMatch(/^Warning: .* another cluster.*restore backup b$/);
  });

  it('reports a loss by its status only if the scheduler knows that status', async () => {
    expect(await backUp({ entries: 1 }, { cluster: 'c' })).toMatch(/\nstatus 65$/);
    expect(await backUp({ entries: 1 })).not.toContain('status');
  });

  it('finds no loss if the volume now holds other data', async () => {
    const repository = { entries: 1, earlier: version('x') };
    expect(await backUp(repository, holding('x'))).toMatch(/^backup .*,loss=emptied,shrunkFrom=b\n/);
    expect(await backUp(repository, holding('y'))).not.toContain('shrunkFrom');
  });

  it('keeps the last backup of data that an import has replaced, or whose volume has left the set', async () => {
    const repository = { earlier: version('x'), older: [snapshot('a1', { instance: 'a', ...version('x') })] };
    expect(await backUp(repository, holding('x'))).not.toContain('--keep-tag');
    expect(await backUp(repository, holding('y'))).toMatch(/1d --keep-tag=backup=b$/);
    expect(await backUp({ older: [snapshot('b', { name: 'wal' })] })).toMatch(/1d --keep-tag=backup=b$/);
  });

  it('names the mounts that it does not cover, and succeeds', async () => {
    const log = vi.fn();
    expect(await backUp({}, { log, uncovered: ['db:/pg'] })).toMatch(/\nforget .*$/);
    expect(log).toHaveBeenCalledWith('Warning: no backup covers db:/pg.');
  });

  it.each([
    [2047, true],
    [2048, false],
  ])('with %i bytes of space for the restore of 2K, warns: %s', async (space, warns) => {
    const log = vi.fn();
    const sizes = [{ entries: 2, bytes: 2048 }];
    const clone = async () => ({ sizes, importSpace: [space], pauseMs: 0, read: vi.fn(), close: vi.fn() });
    await backUp({}, { clone, log });
    expect(/too full to restore.*needs 2K.*"size"/.test(log.mock.calls.join())).toBe(warns);
  });

  it('records the lineage of the copy', async () => {
    const volumes = [{ id: 'v', app: 'db', instance: 'a', name: 'data', lineage: 'x', since: 5 }];
    expect(await backUp({}, { volumes })).toContain(',lineage=x,since=5,');
  });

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
      expect(await backUp({ entries: 1 }, { volumes })).toMatch(/restore backup b$/);
      expect(await backUp({ entries: 1, earlier }, { volumes })).toMatch(/^backup .*,blank=true$/);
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

  it.each([
    [40, 5],
    [6, Number.POSITIVE_INFINITY],
  ])('waits %i minutes to remove old backups if a lock is refreshed every %d', async (expected, refresh) => {
    let minutes = 0;
    const run = async ([command]: string[]) => command === 'prune' && Promise.reject(failure('locked'));
    const list = async () => [`lock${Math.floor(minutes / refresh)}`];
    async function sleep(ms: number): Promise<void> {
      minutes += ms / 60_000;
    }
    expect(await backUp({ restic: { list, run } }, { sleep })).not.toContain('locked');
    expect(Math.floor(minutes + 1e-9)).toBe(expected);
  });

  it('refuses to create the repository', async () => {
    expect(await backUp({}, { createsRepository: true })).toBe('the repository already exists: omit --init');
  });
});

it("gives restic the shell's proxy and CA variables, unless the settings have them", async () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  for (const name of ['HTTPS_PROXY', 'no_proxy', 'SSL_CERT_FILE', 'HTTP_PROXY', 'AWS_PROFILE'])
    vi.stubEnv(name, 'shell');
  let environment: unknown;
  const restic = new Restic(
    { http_proxy: 'own' },
    {
      start: (_program, _args, options) => {
        environment = options.environment;
        throw new Error('not started');
      },
    },
  );
  await expect(restic.snapshots()).rejects.toThrow('not started');
  expect(environment).toMatchObject({
    HTTPS_PROXY: 'shell',
    no_proxy: 'shell',
    SSL_CERT_FILE: 'shell',
    http_proxy: 'own',
  });
  for (const name of ['HTTP_PROXY', 'AWS_PROFILE']) expect(environment).not.toHaveProperty(name);
});

describe('a restore', () => {
  const all = [
    snapshot('a3', { isComplete: false }),
    snapshot('f1', { role: 'blog' }),
    snapshot('a2'),
    snapshot('b1'),
    snapshot('a1'),
    snapshot('e1', { app: 'old' }),
  ];
  const rowsOf = (ids: string) =>
    [...ids].map(
      (id) =>
        ({
          appId: '/db',
          instanceId: `db.instance-${id}0000000-0000-0000-0000-000000000000`,
          agentId: id,
          state: 'spare',
        }) as VolumeRow,
    );

  function stepsOf(ids: string, choice = {}, more: Partial<VolumeOwner> = {}, snapshots = all) {
    const owner = {
      app: 'db',
      volumeNames: ['data'],
      rows: rowsOf(ids),
      allRows: rowsOf(ids),
      instances: 1,
      hasOneVolume: true,
      ...more,
    };
    return planRestore({ name: 'db', role: 'shop', secret: undefined, owners: [owner] }, snapshots, choice);
  }
  const plan = (...args: Parameters<typeof stepsOf>) =>
    stepsOf(...args).map(({ snapshots }) => snapshots.get('data')?.backup);

  it('reports the backups that are left over when it creates instances', () => {
    const plans = [stepsOf(''), stepsOf('', {}, { instances: 2 }), stepsOf('a'), stepsOf('', { id: 'a1' })];
    expect(plans.map((steps) => steps.flatMap(({ omitted }) => omitted))).toEqual([['b1'], [], [], []]);
  });

  it('gives each instance its newest complete backup, and a new instance that of a former one', () => {
    expect([plan('ba'), plan('ca'), plan('c', {}, { allRows: rowsOf('ac') })]).toEqual([
      ['b1', 'a2'],
      ['b1', 'a2'],
      ['b1'],
    ]);
    expect(plan('', {}, { instances: 3 })).toEqual(['a2', 'b1', undefined]);
  });

  it('takes an older backup, or that of another app or role, only on request', () => {
    expect([plan('ab', { id: 'a1' }), plan('c', { from: 'old' }), plan('c', { from: 'db' })]).toEqual([
      ['a1'],
      ['e1'],
      ['f1'],
    ]);
  });

  it('needs an ID if the newest backup is of a copy that another had replaced', () => {
    const copy = (backup: string, since: number, lineage = 'x') => snapshot(backup, { lineage, since });
    const forked = [copy('a2', 1), copy('b1', 2), copy('a1', 1)];
    for (const ids of ['a', 'c', '']) expect(() => plan(ids, {}, {}, forked)).toThrow(/a2 .* outdated.* b1/);
    expect([
      plan('a', { id: 'a2' }, {}, forked),
      plan('b', {}, {}, forked),
      plan('a', {}, {}, [copy('a3', 3), ...forked]),
      plan('a', {}, {}, [copy('a2', 1), copy('b1', 2, 'sibling')]),
    ]).toEqual([['a2'], ['b1'], ['a3'], ['a2']]);
  });

  it('gives no other instance the backup from before a move', () => {
    const moved = [snapshot('b1', { lineage: 'x', since: 2 }), snapshot('a1', { lineage: 'x', since: 1 })];
    expect(plan('bc', {}, {}, moved)).toEqual(['b1', undefined]);
    expect(plan('de', {}, {}, [...moved, snapshot('c1', { lineage: 'y' })])).toEqual(['b1', 'c1']);
  });

  it('gives a moved instance without a backup the last one from before its move', () => {
    const rows = [...rowsOf('c'), ...rowsOf('d').map((row) => ({ ...row, lineage: 'x' }))];
    expect(plan('cd', {}, { rows, allRows: rows }, [snapshot('a1', { lineage: 'x' })])).toEqual([undefined, 'a1']);
  });

  it('does not overwrite an intact instance after the loss of another', () => {
    const lost = rowsOf('a').map((row) => ({ ...row, state: 'lost' as const }));
    for (const choice of [{}, { id: 'a2' }])
      expect(() => plan('b', choice, { rows: [...lost, ...rowsOf('b')] })).toThrow('lost and intact');
    expect(() => plan('ab', { agent: 'c' })).toThrow('several agents');
    expect(plan('b', { agent: 'c' }, { rows: lost })).toEqual(['a2']);
  });

  it('refuses an incomplete backup, an ambiguous target, and a backup that lacks a volume', () => {
    expect(() => plan('a', { id: 'a3' })).toThrow('no complete backup a3');
    expect(() => plan('cd', { id: 'a1' })).toThrow('several instances');
    expect(() => plan('a', {}, { volumeNames: ['data', 'wal'], hasOneVolume: false })).toThrow('no volume "wal"');
  });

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
