/** The identity files of persistent volumes: when they rise, what they refuse, and how they notice an emptied volume. */
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { BackupTasks } from '../../../src/daemon/agent/shell/backup-tasks.js';
import { Resources } from '../../../src/offers/resources/resources.js';
import { requestClone } from '../../../src/runtime/volumes/backup/clone-socket.js';
import { RefusedVolumesError, readExpectedVolumes } from '../../../src/runtime/volumes/identity/expectations.js';
import { IdentityFile } from '../../../src/runtime/volumes/identity/identity-file.js';
import type { VolumeAdmission } from '../../../src/runtime/volumes/identity/volume-identities.js';
import { VolumeWriters } from '../../../src/runtime/volumes/identity/volume-writers.js';
import type { Volume } from '../../../src/runtime/volumes/volume.js';
import { VolumeDirectories } from '../../../src/runtime/volumes/volume-directories.js';
import { BACKUP_PLAN_VARIABLE } from '../../../src/wire/backup-task.js';
import { EXPECTED_VOLUMES_LABEL, type ExpectedVolume, type VolumeIdentity } from '../../../src/wire/volume-identity.js';
import { silentLogger as logger } from '../http/fixture.js';

/** The volumes `a` and `b` on one disk, with a clock that only the test advances. */
async function createAgent(kind: 'mount' | 'path' | 'root' = 'root') {
  const scratch = mkdtempSync(join(tmpdir(), 'mesoctl-identities-'));
  onTestFinished(() => rmSync(scratch, { recursive: true }));
  const [workDir, root] = [join(scratch, 'work'), join(scratch, 'disk')];
  for (const path of [workDir, root]) mkdirSync(path);
  const time = { ms: 1_000 };
  const clock = { now: () => ({ monotonicMs: time.ms, unixMs: time.ms }) };
  const [a, b] = ['a', 'b'].map((id): Volume => ({ role: 'r', id, backingDisk: { kind, root } })) as [Volume, Volume];
  const volumes = kind === 'mount' ? [a] : [a, b];
  const reports: (readonly VolumeIdentity[])[] = [];
  const open = () => new VolumeDirectories({ workDir, logger, clock, isMountPoint: async () => true });
  const agent = {
    ...{ a, b, clock, reports, root, scratch, time, workDir },
    directories: open(),
    fileOf: (volume: Volume) => new IdentityFile(workDir, volume).path,
    find: (volume = a) => agent.directories.identities.find(volume),
    admit: (access: VolumeAdmission['access'], expected: ExpectedVolume[] = [], used = [a]) =>
      agent.directories.identities.admit(
        used.map((volume) => ({ volume, access })),
        expected,
      ),
    write(path: string) {
      const file = join(agent.directories.path(a), path);
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, '');
      return file;
    },
    async restart() {
      agent.directories = open();
      await agent.directories.identities.load(volumes);
    },
  };
  await agent.directories.change({ key: 'k', create: volumes, destroy: [] });
  agent.directories.identities.watch((identities) => reports.push(identities));
  return agent;
}

describe('the identity file', () => {
  it.each([
    ['root', 'work'],
    ['path', 'disk'],
    ['mount', 'work'],
  ] as const)('of a volume on a %s disk is below %s, and lasts from CREATE to DESTROY', async (kind, parent) => {
    const { a, directories, fileOf, reports, scratch } = await createAgent(kind);
    expect(dirname(fileOf(a))).toBe(join(scratch, parent, 'volumes/identities'));
    expect(JSON.parse(readFileSync(fileOf(a), 'utf8'))).toMatchObject({ role: 'r', id: 'a', generation: 1_000 });
    await directories.change({ key: 'k', create: [], destroy: [a] });
    expect([existsSync(fileOf(a)), reports.at(-1)?.some(({ id }) => id === 'a')]).toEqual([false, false]);
  });

  it('is reset by CREATE after an earlier release has destroyed the volume', async () => {
    const agent = await createAgent();
    agent.write('file');
    await agent.admit('write');
    rmSync(agent.directories.path(agent.a), { recursive: true });
    await agent.directories.change({ key: 'k', create: [agent.a], destroy: [] });
    await agent.admit('read');
    expect(agent.find()).toMatchObject({ writtenAt: undefined, emptiedAt: undefined });
  });

  it('keeps its generation when the agent starts, and its unknown keys when it rises', async () => {
    const agent = await createAgent();
    writeFileSync(agent.fileOf(agent.a), '{"role": "r", "id": "a", "generation": 7, "epoch": 3}');
    await agent.restart();
    expect(agent.find()?.generation).toBe(7);
    await agent.admit('write');
    expect(JSON.parse(readFileSync(agent.fileOf(agent.a), 'utf8'))).toMatchObject({ generation: 1_000, epoch: 3 });
  });

  it.each([
    undefined,
    '',
    'null',
    '{"role": "r", "id": "b", "generation": 1}',
    '{"role": "r", "id": "a", "generation": "1"}',
    '{"role": "r", "id": "a", "generation": 1e300}',
  ])('is replaced and holds nothing if its content is %s', async (text) => {
    const agent = await createAgent();
    if (text === undefined) rmSync(dirname(agent.fileOf(agent.a)), { recursive: true });
    else writeFileSync(agent.fileOf(agent.a), text);
    agent.time.ms = 2_000;
    await agent.restart();
    await agent.admit('read', [{ id: 'a', generation: 1_000 }]);
    expect(agent.find()?.generation).toBe(2_000);
  });

  it('is not written while the disk is not mounted', async () => {
    const agent = await createAgent('path');
    rmSync(join(agent.root, 'volumes'), { recursive: true });
    await agent.restart();
    expect([agent.find(), existsSync(join(agent.root, 'volumes'))]).toEqual([undefined, false]);
  });
});

describe('a launch', () => {
  it('raises only a volume that it can write, even if the clock went back', async () => {
    const agent = await createAgent();
    agent.time.ms = 5_000;
    await agent.admit('read');
    expect(agent.find()).toMatchObject({ generation: 1_000, writtenAt: undefined });
    await agent.admit('write', [{ id: 'a', generation: 1_000 }]);
    expect(agent.find()).toMatchObject({ generation: 5_000, writtenAt: 5_000 });
    agent.time.ms = 10;
    await agent.admit('write');
    expect(agent.find()?.generation).toBe(5_001);
  });

  it('is refused on an older disk before any of its volumes is raised or found emptied', async () => {
    const agent = await createAgent();
    const file = agent.write('file');
    await agent.admit('write');
    rmSync(file);
    const before = [agent.find(agent.a), agent.find(agent.b)];
    await expect(agent.admit('write', [{ id: 'b', generation: 1_001 }], [agent.a, agent.b])).rejects.toMatchObject({
      message: expect.stringContaining("volume 'b' of role 'r' is older"),
      found: [before[1]],
    });
    await agent.restart();
    expect([agent.find(agent.a), agent.find(agent.b)]).toEqual(before);
  });

  it('ignores what its label expects of other volumes', async () => {
    const agent = await createAgent();
    await expect(agent.admit('write', [{ id: 'b', generation: 9e9 }])).resolves.toHaveLength(1);
  });

  it.each(['', '{}', '[null]', '[{"id": "a"}]', '[{"id": "a", "generation": 1, "emptiedAt": "1"}]'])(
    'fails if its label is %j',
    (value) => {
      const task = { labels: { labels: [{ key: EXPECTED_VOLUMES_LABEL, value }] } };
      expect(() => readExpectedVolumes([task])).toThrow('must be a JSON array');
    },
  );
});

describe('an emptied volume', () => {
  const neverEmptied = [{ id: 'a', generation: 0, emptiedAt: 0 }];

  it('is refused until the label accepts that loss, and again after the next', async () => {
    const agent = await createAgent();
    await agent.admit('write', neverEmptied);
    const file = agent.write('base/1/table');
    await agent.directories.identities.recordFirstFiles([agent.a]);
    rmSync(file);
    await agent.restart();
    agent.time.ms = 2_000;
    for (const _ of [1, 2])
      await expect(agent.admit('write', neverEmptied)).rejects.toMatchObject({
        found: [{ generation: 2_000, emptiedAt: 2_000 }],
      });
    const accepted = [{ id: 'a', generation: 2_000, emptiedAt: 2_000 }];
    await agent.admit('write', accepted);
    agent.write('base/1/table');
    await agent.directories.identities.recordWrites([agent.a]);
    rmSync(file);
    await agent.directories.identities.recordWrites([agent.a]);
    await expect(agent.admit('write', accepted)).rejects.toThrow('found empty after it had files');
  });

  it('is recorded but admitted if the label sets no limit, until an import clears it', async () => {
    const agent = await createAgent();
    const file = agent.write('file');
    await agent.admit('write');
    rmSync(file);
    await agent.admit('write', [{ id: 'a', generation: 0 }]);
    expect(agent.find()?.emptiedAt).toBe(1_002);
    const startedAt = Date.now();
    await agent.directories.stagingOf(agent.a).replace(async () => undefined);
    await agent.admit('read', neverEmptied);
    const { emptiedAt, generation, importedAt, writtenAt } = agent.find() ?? expect.unreachable();
    expect([emptiedAt, importedAt, writtenAt]).toEqual([undefined, generation, generation]);
    expect(generation).toBeGreaterThanOrEqual(startedAt);
  });

  it('is noticed if it had files before its first identity', async () => {
    const agent = await createAgent();
    const file = agent.write('file');
    rmSync(agent.fileOf(agent.a));
    await agent.restart();
    rmSync(file);
    await expect(agent.admit('write', neverEmptied)).rejects.toThrow(RefusedVolumesError);
  });

  it.each(['lost+found/1', '.mesoctl-import/old/file', 'pgsql_tmp.mesoctl-backup-1/file'])(
    'is noticed although %s remains on its MOUNT disk',
    async (path) => {
      const agent = await createAgent('mount');
      const file = agent.write('file');
      await agent.admit('write');
      rmSync(file);
      agent.write(path);
      await expect(agent.admit('write', neverEmptied)).rejects.toThrow(RefusedVolumesError);
    },
  );

  it('is not reported while a link to an empty directory remains', async () => {
    const agent = await createAgent();
    const file = agent.write('file');
    await agent.admit('write');
    rmSync(file);
    symlinkSync(agent.root, file);
    await agent.admit('write', neverEmptied);
    expect(agent.find()?.emptiedAt).toBeUndefined();
  });
});

describe('writers', () => {
  async function createWriters() {
    const agent = await createAgent();
    const writers = new VolumeWriters(agent.directories.identities, agent.clock);
    onTestFinished(() => writers.close());
    writers.set('one', [agent.a, agent.b]);
    agent.reports.length = 0;
    const pollAt = (ms: number) => {
      agent.time.ms = ms;
      return writers.poll();
    };
    return { agent, pollAt, writers };
  }

  it('raise their volumes at the first file and every minute, with one report', async () => {
    const { agent, pollAt } = await createWriters();
    await pollAt(6_000);
    agent.write('file');
    for (const ms of [11_000, 16_000, 61_000, 66_000]) await pollAt(ms);
    expect(agent.reports.map((report) => report.map(({ writtenAt }) => writtenAt))).toEqual([
      [11_000, undefined],
      [61_000, 61_000],
    ]);
  });

  it('raise a volume when the last of them ends', async () => {
    const { agent, pollAt, writers } = await createWriters();
    writers.set('two', [agent.a]);
    for (const [containerId, ms] of [
      ['one', 2_000],
      ['two', 3_000],
    ] as const) {
      agent.time.ms = ms;
      writers.set(containerId, []);
      await agent.directories.identities.flush();
      expect([agent.find(agent.a)?.writtenAt, agent.find(agent.b)?.writtenAt]).toEqual([
        containerId === 'one' ? undefined : 3_000,
        2_000,
      ]);
    }
    await pollAt(99_000);
    expect(agent.find()?.generation).toBe(3_000);
  });

  it.each([true, false])('record at their end whether the volume was emptied: %s', async (isEmptied) => {
    const { agent, pollAt, writers } = await createWriters();
    const file = agent.write('file');
    await pollAt(6_000);
    if (isEmptied) rmSync(file);
    await pollAt(61_000);
    expect(agent.find()?.emptiedAt).toBeUndefined();
    agent.time.ms = 70_000;
    writers.set('one', []);
    await agent.directories.identities.flush();
    expect(agent.reports.at(-1)).toMatchObject([
      { generation: 70_000, writtenAt: 70_000, emptiedAt: isEmptied ? 70_000 : undefined },
      { emptiedAt: undefined },
    ]);
  });

  it('do not raise an older copy that appears while they run', async () => {
    const { agent, pollAt } = await createWriters();
    const copy = join(agent.scratch, 'copy');
    cpSync(agent.workDir, copy, { recursive: true });
    await pollAt(61_000);
    cpSync(copy, agent.workDir, { recursive: true });
    agent.write('file');
    for (const ms of [122_000, 127_000, 183_000]) await pollAt(ms);
    expect(agent.find()?.generation).toBe(1_000);
  });
});

describe('a backup task', () => {
  async function createBackup() {
    const agent = await createAgent();
    const labels = { labels: [{ key: 'marathon_framework_id', value: 'F' }] };
    const total = Resources.of([
      {
        ...{ name: 'disk', type: 'SCALAR', scalar: { value: 1 }, disk: { persistence: { id: 'a' } } },
        reservations: [{ type: 'DYNAMIC', role: 'r', labels }],
      },
    ]);
    const clone = { sizes: [], pauseMs: 0, export: () => expect.unreachable() };
    const tasks = new BackupTasks({ with: (_, use) => use(clone) }, { total }, agent.directories.identities);
    onTestFinished(() => tasks.close());
    const environment = { [BACKUP_PLAN_VARIABLE]: '{"volumes": [{"id": "a"}]}' };
    const spec = { containerId: 'c', environment, role: 'r', sandboxDir: agent.root } as never;
    const framework = { id: { value: 'F' }, name: '', user: '' };
    const launch = (generation: number) => tasks.prepare({ framework }, spec, undefined, [], [{ id: 'a', generation }]);
    return { agent, launch };
  }

  it('is refused on an older disk', async () => {
    const { launch } = await createBackup();
    await expect(launch(1_001)).rejects.toThrow(RefusedVolumesError);
  });

  it('receives the identity before and after the raise, with a loss since its launch', async () => {
    const { agent, launch } = await createBackup();
    const file = agent.write('file');
    await agent.admit('write');
    await launch(1_001);
    rmSync(file);
    agent.time.ms = 2_000;
    const clone = await requestClone(agent.root, new AbortController().signal);
    clone.close();
    const volume = { role: 'r', id: 'a', writtenAt: 1_000 };
    expect(clone.identities).toEqual([
      {
        found: { ...volume, generation: 1_001 },
        raised: { ...volume, generation: 2_001, backedUpAt: 2_001, emptiedAt: 2_000 },
      },
    ]);
  });
});
