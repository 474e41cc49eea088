/** What the volume commands do with a volume that has a class, with a scripted catalog. */
import { describe, expect, it, vi } from 'vitest';
import { adoptVolume } from '../../../src/cli/workloads/volume/adopt-volume.js';
import type { VolumeStorage } from '../../../src/services/api/volume-storage.js';
import type { VolumeRow } from '../../../src/views/fields/services/volume-rows.js';
import { AgentVolumes } from '../../../src/views/operations/volumes/agent-volumes.js';
import { runBackups } from '../../../src/views/operations/volumes/run-backups.js';
import { volumeDeletionPrompt } from '../../../src/views/operations/volumes.js';
import { FakeConsole } from '../commands/support/fake-console.js';

const catalog = vi.hoisted(() => ({ current: {} }));
vi.mock('../../../src/cli/workloads/volume/volume-catalog.js', () => ({
  withVolumeCatalog: (_: object, work: (catalog: object) => Promise<void>) => work(catalog.current),
}));
vi.mock('../../../src/base/system/pause.js', () => ({ pause: async () => undefined }));

const FAILURE = { operation: 'mount', message: 'it has no identity file', since: 1, host: 'a1' } as const;

function rowWith(storage: VolumeStorage, more: Partial<VolumeRow> = {}): VolumeRow {
  return {
    ...{ appId: '/db', id: 'v', instanceId: 'db.1', name: 'data', path: 'data', role: 'r', agentId: 'S1', host: 'a1' },
    ...{ reference: 'db', severity: 'normal', state: 'spare', size: 1024 },
    ...{ storage: { className: 'cloud', providerId: 'old', state: 'held', ...storage }, ...more },
  };
}

describe('volume adopt', () => {
  const ADOPTED = { providerId: 'new', isAdopted: true, state: 'mounting' } as const;

  /** Each poll returns the next of `later`, and the last one repeats. */
  function setUp(first: VolumeRow, later: VolumeStorage[] = [], answer = 'db') {
    const console = new FakeConsole({ canPrompt: true, answers: [answer] });
    const send = vi.fn();
    catalog.current = {
      cluster: { console },
      find: async () => [first],
      ofApp: async () => [rowWith((later.length > 1 ? later.shift() : later[0]) ?? {})],
      callServices: (request: (services: object) => Promise<void>) => request({ adoptVolume: send }),
    };
    const run = async (flags = {}) =>
      adoptVolume('db', { id: 'new', json: false, 'no-input': false, ...flags } as never);
    return { console, run, send };
  }

  it('warns of the former holder, names the replaced volume, and waits for the new mount', async () => {
    const later: VolumeStorage[] = [
      {},
      ADOPTED,
      { ...ADOPTED, state: 'held' },
      { providerId: 'new' },
      { state: 'deleting' },
    ];
    const { console, run, send } = setUp(rowWith({}), later);
    expect(await run({ 'volume-context': ['share=/a=b'] })).toBe(0);
    expect(send).toHaveBeenCalledWith(
      'db.1',
      { name: 'data', providerId: 'new', context: { share: '/a=b' } },
      undefined,
    );
    expect(console.stderr).toMatch(/must be off.*replaced volume old stays at the provider.*now uses new/s);
    expect(later).toHaveLength(1);
  });

  it('reports a failed mount, and still names the replaced volume', async () => {
    const { console, run } = setUp(rowWith({}), [{ ...ADOPTED, failure: FAILURE }]);
    await expect(run()).rejects.toThrow(FAILURE.message);
    expect(console.stderr).toContain('replaced volume old');
  });

  it('waits despite a failure from before the adoption', async () => {
    const { run } = setUp(rowWith({ failure: FAILURE }), [{ ...ADOPTED, failure: FAILURE }, { providerId: 'new' }]);
    expect(await run()).toBe(0);
  });

  it('stops waiting at the deadline', async () => {
    await expect(setUp(rowWith({}), [ADOPTED]).run()).rejects.toMatchObject({ code: 'TIMEOUT' });
  });

  it.each<[Partial<VolumeRow>, object, RegExp]>([
    [{ state: 'in-use' }, {}, /in use/],
    [{ storage: undefined }, {}, /with a class/],
    [{}, { 'volume-context': ['share'] }, /KEY=VALUE/],
  ])('sends nothing for %j with %j', async (more, flags, message) => {
    const { run, send } = setUp(rowWith({}, more));
    await expect(run(flags)).rejects.toThrow(message);
    expect(send).not.toHaveBeenCalled();
  });

  it('sends nothing if the user types another name', async () => {
    const { run, send } = setUp(rowWith({}), [], 'web');
    expect([await run(), send.mock.calls]).toEqual([1, []]);
  });
});

it.each([
  ['stranded', 'AGENT_UNREACHABLE'],
  ['attaching', 'REFUSED'],
] as const)('refuses a transfer and a backup of a volume that is %s', async (state, code) => {
  const row = rowWith({ state }, { backup: { jobId: 'backup' } });
  const error = { code, message: expect.stringContaining(state) };
  await expect(AgentVolumes.of(row, {} as never)).rejects.toMatchObject(error);
  const scope = { secret: 's', owners: [{ rows: [row], volumeNames: ['data'] }] };
  await expect(runBackups({ reference: 'db', isAttached: false }, scope as never, {} as never)).rejects.toMatchObject(
    error,
  );
});

it.each([
  ['cloud', 'old is deleted at the provider'],
  [undefined, 'old stays at the provider'],
])('says what a deletion does at the provider if the class is %s', (className, text) => {
  const row = rowWith({ className });
  expect(volumeDeletionPrompt(row, [row]).items).toEqual([expect.stringContaining(text)]);
});
