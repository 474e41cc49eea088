/** A project's service starts only on the data that it last wrote, unless the operator names other data. */
import { describe, expect, it } from 'vitest';
import type { AppChange } from '../../../../src/services/core/protocol/protocol.js';
import { appStatusOf } from '../../../../src/services/core/read/problems.js';
import { dataVersionOf } from '../../../../src/services/records/reservations.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import type { ServiceSpec } from '../../../../src/services/spec/project-spec.js';
import type { ArchivedVersion } from '../../../../src/wire/volume-transfer.js';
import { app, job } from './project-simulation.js';
import { owning, project, sharing, VolumeScenario } from './volume-scenario.js';

const DB = '/shop/db';
const AT_RISK = { type: 'refused', message: expect.stringContaining('--accept-data-risk') };
const WARNED = {
  warnings: [expect.stringContaining('risks its data'), expect.stringMatching(/app rollback shop\/db \S+Z --force$/)],
};

class Shop extends VolumeScenario {
  constructor(file: ReturnType<typeof project>) {
    super();
    this.deploy(file);
  }

  get db() {
    return this.world.core.view.apps.get(DB) ?? expect.unreachable();
  }

  get instanceIds() {
    return [...this.world.core.view.instancesOf(DB).keys()];
  }

  get problem() {
    return appStatusOf(this.world.core.view, this.db, this.world.unixMs).problem;
  }

  /** Returns the first reservation with this volume. */
  holderOf(name: string) {
    const all = this.world.core.view.allReservations();
    return all.find(({ place }) => place.volumes?.some((one) => one.containerPath === name)) ?? expect.unreachable();
  }

  change(given: Partial<AppSpec>, more: Partial<AppChange> = {}) {
    const { spec, version: basedOn } = this.db;
    return this.ask({ type: 'apps', apps: [{ id: DB, spec: { ...spec, ...given }, basedOn, ...more }], force: true });
  }

  scale(instances: number): void {
    expect(this.change({ instances }).type).toBe('deployed');
    this.rest();
  }

  importInPlace(volume: string, data?: ArchivedVersion): void {
    const { appId, instanceId } = this.holderOf(volume);
    expect(this.ask({ type: 'finish-import', appId, instanceId, volume, isPartial: true, data }).type).toBe('done');
  }

  /** Replaces a copy with an import on a new agent, and returns the new copy's id. */
  importElsewhere({ appId, instanceId: insteadOf } = this.holderOf('data'), data?: ArchivedVersion): string {
    this.world.addAgent('a3');
    const answer = this.ask({ type: 'create-reservation', appId, agentId: 'a3', insteadOf });
    const { instanceId } = answer.type === 'reserved' ? answer : expect.unreachable();
    this.world.advance(10_000);
    expect(this.ask({ type: 'finish-import', appId, instanceId, data }).type).toBe('done');
    return instanceId;
  }

  markRestore(names: readonly string[], isUnrestored = true) {
    return this.ask({
      type: 'mark-restore',
      volumes: names.map((name) => ({ ...this.holderOf(name), name })),
      isUnrestored,
    });
  }

  loseAgent(): string {
    const { agentId } = this.holderOf('data').place;
    this.world.markGone(agentId);
    this.rest();
    return agentId;
  }
}

function fileOf(kind: string, names = ['data'], given: Partial<AppSpec> = {}, others: readonly ServiceSpec[] = []) {
  const sizes = Object.fromEntries(names.map((name) => [name, 10]));
  return kind === 'shared'
    ? project([sharing('db', names, given), ...others], sizes)
    : project([owning('db', sizes, given), ...others]);
}

describe.each(['shared', 'per-instance'])('a service with %s volumes', (kind) => {
  it('waits for a lost volume, also after a takeover, and resumes on it when the disk returns', () => {
    const shop = new Shop(fileOf(kind));
    const { volumeIds, world } = shop;
    const agentId = shop.loseAgent();
    world.restart();
    shop.rest();
    expect(shop.tasks).toEqual([]);
    expect(shop.problem).toMatchObject({ code: 'down', cause: expect.stringContaining('is not in the cluster') });
    expect(shop.obstacleOf('db')?.advice?.commands).toContainEqual(expect.stringContaining('volume import'));
    expect(shop.obstacleOf('db')?.advice?.text).toMatch(/mesoctl volume restore shop.*mesoctl volume delete shop/);
    world.moveDisk(agentId, 'a3');
    shop.rest();
    expect([shop.tasks, shop.volumeIds]).toEqual([['db a3'], volumeIds]);
  });

  it.each(['import', 'deletion'])('starts after the %s of a lost volume', (way) => {
    const shop = new Shop(fileOf(kind));
    shop.loseAgent();
    expect(shop.tasks).toEqual([]);
    if (way === 'import') shop.importElsewhere();
    else shop.wipe(shop.holderOf('data').instanceId);
    shop.rest();
    expect(shop.tasks).toEqual([expect.stringMatching(way === 'import' ? 'db a3' : 'db')]);
  });

  it('has a problem while it is stopped only if its volume is lost', () => {
    const shop = new Shop(fileOf(kind));
    shop.release({ action: 'stop' });
    expect(shop.problem).toBeUndefined();
    shop.loseAgent();
    expect(shop.problem).toMatchObject({ code: 'volume-unavailable', cause: expect.stringContaining(' on a') });
    shop.importElsewhere();
    shop.rest();
    expect(shop.problem).toBeUndefined();
  });

  it('waits for a volume that was lost while its project was deleted', () => {
    const shop = new Shop(fileOf(kind));
    shop.request({ action: 'delete', deletesVolumes: false });
    shop.rest();
    const agentId = shop.loseAgent();
    shop.request({ action: 'deploy', spec: fileOf(kind), prune: [], isStopped: false });
    shop.rest();
    expect(shop.tasks).toEqual([]);
    shop.world.moveDisk(agentId, 'a3');
    shop.rest();
    expect(shop.tasks).toEqual(['db a3']);
  });

  it('waits while its only data is an orphan', () => {
    const shop = new Shop(fileOf(kind));
    shop.scale(0);
    shop.rules.forget(shop.holderOf('data').instanceId);
    shop.rest();
    shop.scale(1);
    expect([shop.tasks, shop.problem?.cause]).toEqual([[], expect.stringContaining('orphaned copy')]);
    shop.rules.deleteOrphans();
    shop.rest();
    expect(shop.tasks).toHaveLength(1);
  });

  it.each(['finished', 'withdrawn'])('waits until a restore of both volumes is %s', (end) => {
    const shop = new Shop(fileOf(kind, ['data', 'wal']));
    expect(shop.markRestore(['data', 'wal']).type).toBe('refused');
    shop.scale(0);
    expect(shop.markRestore(['data', 'wal']).type).toBe('done');
    shop.importInPlace('data');
    shop.world.restart();
    shop.world.settle();
    shop.scale(1);
    expect([shop.tasks, shop.problem?.cause]).toEqual([[], expect.stringMatching(/yet to fill (shop:)?wal$/)]);
    expect(shop.obstacleOf('db')?.advice?.commands?.[1]).toMatch(/volume import \S+:wal FILE --replace/);
    expect(shop.obstacleOf('db')?.advice?.text).toContain('with the same backup ID');
    if (end === 'finished') shop.importInPlace('wal');
    else shop.markRestore(['wal'], false);
    shop.rest();
    expect(shop.tasks).toHaveLength(1);
  });

  it.each([true, undefined])('records whether a replaced copy was used after its export: %s', (isUsed) => {
    const shop = new Shop(fileOf(kind));
    shop.scale(0);
    const exported = { ...dataVersionOf(shop.holderOf('data')), isFinal: true } as const;
    for (const instances of isUsed ? [1, 0] : []) shop.scale(instances);
    shop.importElsewhere(undefined, exported);
    expect(shop.holderOf('data').hasNewerWrites).toBe(isUsed);
  });

  it('returns to an abandoned volume with a warning if it is rolled back alone', () => {
    const shop = new Shop(fileOf(kind));
    const old = shop.db.spec;
    shop.deploy(fileOf(kind, ['other']));
    expect(shop.change(old, { isRollback: true })).toMatchObject({ type: 'deployed', ...WARNED });
  });

  it("returns to an abandoned volume in a project's rollback only if the risk is accepted", () => {
    const shop = new Shop(fileOf(kind));
    shop.deploy(fileOf(kind, ['other']));
    shop.release({ action: 'stop' });
    expect(shop.request({ action: 'rollback', acceptsDataRisk: false })).toMatchObject(AT_RISK);
    shop.release({ action: 'rollback', acceptsDataRisk: true });
  });

  it.each([
    ['serve', 'kept'],
    ['no-image', 'restored'],
  ])('with another volume and the command %s is %s when the release fails', (cmd, state) => {
    const shop = new Shop(fileOf(kind));
    const spec = fileOf(kind, ['other'], { cmd }, [app('web', 'no-image', { db: 'started' })]);
    shop.request({ action: 'deploy', spec, prune: [], isStopped: false });
    shop.world.finish();
    expect(shop.world.steps.db).toBe(state);
  });

  it.each([
    ['older', 2],
    ['other', 2],
    ['migrated', 1],
    ['unknown', 1],
  ] as const)('after an import of %s data has had %i migrations', (which, count) => {
    const shop = new Shop(fileOf(kind));
    const older = dataVersionOf(shop.holderOf('data'));
    const others = [job('migrate', 'exit 1', { db: 'started' }), app('web', 'serve', { migrate: 'succeeded' })];
    shop.deploy(fileOf(kind, ['data'], {}, others));
    const migrated = dataVersionOf(shop.holderOf('data'));
    for (const action of ['restart', 'stop'] as const) shop.release({ action });
    shop.importInPlace('data', { older, migrated, other: { ...migrated, id: 'other' }, unknown: undefined }[which]);
    for (const action of ['start', 'restart'] as const) shop.release({ action });
    expect(shop.world.started.filter((cmd) => cmd === 'exit 1')).toHaveLength(count);
  });

  it('does not repeat a migration that only gains a dependency on it', () => {
    const fileWith = (needs: Parameters<typeof job>[2]) =>
      fileOf(kind, ['data'], {}, [job('migrate', 'exit 1', needs), app('web', 'serve', { migrate: 'succeeded' })]);
    const shop = new Shop(fileWith({}));
    shop.deploy(fileWith({ db: 'started' }));
    shop.release({ action: 'restart' });
    expect(shop.world.started.filter((cmd) => cmd === 'exit 1')).toHaveLength(1);
  });
});

it('names the lost volume that keeps a deleted one from being created again', () => {
  const shop = new Shop(fileOf('shared', ['data', 'wal']));
  shop.loseAgent();
  shop.wipe(shop.holderOf('data').instanceId);
  shop.rest();
  expect(shop.obstacleOf('db')?.advice?.text).toContain('mesoctl volume delete shop:wal');
});

it('advises an import for each lost volume of an instance', () => {
  const shop = new Shop(fileOf('per-instance', ['data', 'wal']));
  shop.loseAgent();
  expect(shop.obstacleOf('db')?.advice?.commands?.join()).toMatch(
    /:data FILE --agent AGENT,.*:wal FILE .* --finish,.* 1$/,
  );
});

it('frees the reservation without volumes that a gone agent brings back', () => {
  const shop = new Shop(fileOf('shared'));
  const agentId = shop.loseAgent();
  shop.importElsewhere();
  shop.rest();
  shop.world.moveDisk(agentId, 'a4');
  shop.rest();
  expect([shop.world.core.view.orphans(), shop.tasks]).toEqual([[], ['db a3']]);
});

it('keeps the replacement that an earlier scheduler has started for an awaited volume', () => {
  const shop = new Shop(fileOf('per-instance'));
  shop.loseAgent();
  const key = `reservation ${shop.holderOf('data').instanceId}`;
  const record = shop.world.stored.get(key);
  const { reservation } = record?.kind === 'reservation' ? record : expect.unreachable();
  const taskIds = ([undefined, true] as const).map((isAwaited) => {
    shop.world.stored.set(key, { kind: 'reservation', reservation: { ...reservation, isAwaited } });
    shop.world.restart();
    shop.rest();
    return shop.world.taskIds;
  });
  expect(taskIds).toEqual([[expect.any(String)], taskIds[0]]);
});

describe('a scale-down', () => {
  function scaledUp() {
    const shop = new Shop(fileOf('per-instance'));
    shop.scale(2);
    const [original = '', added = ''] = shop.instanceIds;
    const kill = (scale: boolean) => shop.ask({ type: 'kill', instances: [original], scale, wipe: false, force: true });
    return { added, kill, original, shop };
  }

  it.each([0, 10])('keeps the oldest data %i s after its task was killed', (seconds) => {
    const { kill, original, shop } = scaledUp();
    kill(false);
    shop.world.run(seconds);
    shop.scale(1);
    expect(shop.instanceIds).toEqual([original]);
  });

  it('drops the instance that the operator names', () => {
    const { added, kill, shop } = scaledUp();
    kill(true);
    shop.rest();
    expect(shop.instanceIds).toEqual([added]);
  });

  it.each([0, 1])('keeps the oldest data after instance %i has moved', (index) => {
    const { original, shop } = scaledUp();
    shop.scale(0);
    const moved = shop.importElsewhere(shop.world.core.view.reservationsOf(DB)[index]);
    for (const instances of [1, 2, 1]) {
      shop.scale(instances);
      expect(shop.instanceIds).toContain(index === 0 ? moved : original);
    }
  });
});

describe('a service whose new image has run on its data', () => {
  function upgraded(cmd: string, given: Partial<AppSpec> = {}) {
    const containerOf = (image: string) =>
      ({
        type: 'MESOS',
        docker: { image, forcePullImage: false, privileged: false, parameters: [] },
        volumes: [],
      }) as const;
    const file = fileOf('shared', ['data'], { container: containerOf('postgres:16') });
    const shop = new Shop({ ...file, volumes: { data: { size: 10, isFilled: true, allowsRollback: false } } });
    const old = shop.db.spec;
    shop.change({ cmd, container: containerOf('postgres:17'), ...given });
    shop.world.run(5);
    return { old, shop };
  }

  it('is rolled back on request with a warning, even when stopped', () => {
    const { old, shop } = upgraded('serve 17');
    shop.scale(0);
    const { version } = shop.db;
    const result = shop.change(old, { isRollback: true });
    expect(result).toMatchObject({ type: 'deployed', ...WARNED });
    expect(JSON.stringify(result)).toContain(`shop/db ${version} --force`);
  });

  it.each([{ isRollback: true, acceptsDataRisk: true }, {}])('gets no warning for the change %j', (more) => {
    const { old, shop } = upgraded('serve 17');
    const result = shop.change(old, more);
    expect([result.type, 'warnings' in result]).toEqual(['deployed', false]);
  });

  const rollout = { minHealthySeconds: 60, onFailure: 'rollback' } as AppSpec['rollout'];

  it.each([
    ['abort', 0],
    ['abort', 90],
    ['cancel', 0],
  ])('is rolled back with a warning by the request %s after %i s', (request, seconds) => {
    const { old, shop } = upgraded('fail 6', { rollout });
    const [deploymentId = ''] = shop.world.core.view.deployments.keys();
    shop.world.run(seconds);
    const abort = { type: 'rollout', appId: DB, action: 'abort' } as const;
    expect(shop.ask(request === 'abort' ? abort : { type: 'cancel', deploymentId, force: false })).toMatchObject(
      WARNED,
    );
    shop.world.run(90);
    expect([shop.db.spec.cmd, shop.problem?.code === 'down', shop.tasks.length]).toEqual([old.cmd, false, 1]);
  });

  it('is not rolled back by its failures', () => {
    const { shop } = upgraded('fail 6', { rollout });
    shop.world.run(90);
    expect([shop.db.spec.cmd, shop.world.core.view.rolloutOf(DB)?.state]).toEqual(['fail 6', 'failed']);
  });
});

it.each([
  ['data', 'cache'],
  ['cache', 'data'],
])('advises no export if %s is recovered and %s is still lost', (recovered, lost) => {
  const spec = fileOf('shared', ['data', 'cache']);
  const shop = new Shop(spec);
  shop.loseAgent();
  shop.release({ action: 'stop' });
  shop.importElsewhere(shop.holderOf(recovered));
  expect(shop.request({ action: 'deploy', spec, prune: [], isStopped: false })).toMatchObject({
    message: expect.stringMatching(`^(?!.*export).*restore shop:${lost} --agent a3.*volume delete shop:${lost}/`),
  });
  shop.wipe(shop.holderOf(lost).instanceId);
  shop.deploy(spec);
  expect(shop.tasks).toEqual(['db a3']);
});

describe('a project that 0.2.0 deployed, and that has no release', () => {
  function adopted() {
    const shop = new VolumeScenario();
    const put = (hostPath: string, more: Partial<AppChange> = {}) => {
      const own = owning('db', { data: 10 }, { labels: { 'mesoctl.compose.project': 'shop' } }).spec as AppSpec;
      const volumes = [...(own.container?.volumes ?? []), { hostPath, containerPath: '/files', mode: 'RW' }];
      const spec = { ...own, container: { ...own.container, volumes } } as AppSpec;
      const basedOn = shop.world.core.view.apps.get(DB)?.version ?? null;
      const answer = shop.ask({ type: 'apps', apps: [{ id: DB, spec, basedOn, ...more }], force: true });
      shop.rest();
      return answer;
    };
    put('/srv/a');
    return { put, shop };
  }

  it('waits for a lost volume', () => {
    const { shop } = adopted();
    const { agentId } = shop.world.core.view.reservationsOf(DB)[0]?.place ?? expect.unreachable();
    shop.world.markGone(agentId);
    shop.rest();
    expect(shop.tasks).toEqual([]);
    shop.world.moveDisk(agentId, 'a3');
    shop.rest();
    expect(shop.tasks).toEqual(['db a3']);
  });

  it('warns of a rollback to other data', () => {
    const { put } = adopted();
    put('/srv/b');
    expect(put('/srv/a', { isRollback: true })).toMatchObject(WARNED);
  });
});

it('names the rollback that a move to a shared volume prevents', () => {
  const volumes = { data: { size: 10, isFilled: true, allowsRollback: true, perInstance: { type: 'root' } } } as const;
  const shop = new Shop({ ...fileOf('per-instance'), volumes });
  shop.deploy(fileOf('shared'));
  expect(shop.request({ action: 'rollback', acceptsDataRisk: true })).toMatchObject({
    message: expect.stringMatching(/^cannot roll back shop: its data has moved/),
  });
});
