/** A service waits on a volume that has returned to an older disk, or that is protected and was emptied. */
import { describe, expect, it } from 'vitest';
import type { ServicesEffect } from '../../../../src/services/core/protocol/protocol.js';
import { listLossProblems } from '../../../../src/services/core/read/data-losses.js';
import { appStatusOf } from '../../../../src/services/core/read/problems.js';
import { generateSymptoms } from '../../../../src/services/core/read/symptoms.js';
import { listBackupPlans } from '../../../../src/services/core/state/backup-jobs.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { isTerminal } from '../../../../src/wire/task-state.js';
import { ROLE } from '../reserving-cluster.js';
import { residentPodSpec, residentSpec } from '../resident-simulation.js';
import { expectedVolumesOf, SimulatedDisk, toRefusal } from '../simulated-disks.js';
import { ProjectSimulation } from './project-simulation.js';
import { owning, project, seeding, sharing } from './volume-scenario.js';

const ACCEPT = 'mesoctl project start shop --accept-data-risk';
const BACKUP = { secret: 'shop/backup', max_pause: '5s', keep: { last: 2 }, exclude: [] };
type Kind = 'shared' | 'own';
const KINDS = ['shared', 'own'] as const;

function fileOf(kind: Kind, protect?: boolean, given: Partial<AppSpec> = {}) {
  const key = protect === undefined ? {} : { volumeProtection: { data: protect } };
  if (kind === 'own') return project([owning('db', { data: 100 }, { ...key, ...given })]);
  const file = project([sharing('db', ['data'], given)], { data: 100 });
  return { ...file, volumes: { data: { ...(file.volumes.data ?? expect.unreachable()), protect } } };
}

/** One agent, whose only volume has files while `hasFiles` is set. */
class Machine {
  readonly effects: ServicesEffect[] = [];
  readonly world = new ProjectSimulation({ onEffect: (effect) => this.effects.push(effect) });
  hasFiles = true;
  readonly disk = new SimulatedDisk(
    ROLE,
    () => this.world.unixMs + this.clockOffsetMs,
    () => this.hasFiles,
  );
  clockOffsetMs = 0;
  agentId = 'a1';

  constructor(file?: ReturnType<typeof project>) {
    this.world.disks.set('a1', this.disk);
    this.world.secrets.set(BACKUP.secret, '');
    this.world.secrets.setRoles(BACKUP.secret, [ROLE]);
    this.world.restart();
    if (file !== undefined) expect(this.world.release(file)).toBe('succeeded');
  }

  get view() {
    return this.world.core.view;
  }

  get volumeId(): string {
    return [...this.disk.files.keys()][0] ?? expect.unreachable();
  }

  get copy() {
    return this.view.allReservations().find(({ identities }) => identities) ?? expect.unreachable();
  }

  get problems() {
    return listLossProblems(this.view).map(({ problem }) => problem);
  }

  get taskCount(): number {
    return this.world.taskIds.length;
  }

  get launches() {
    const operations = this.effects.flatMap((one) => (one.kind === 'accept' ? one.operations : []));
    return operations.flatMap(({ launch, launch_group }) => launch?.task_infos ?? launch_group?.task_group.tasks ?? []);
  }

  statusOf(id = '/shop/db') {
    return appStatusOf(this.view, this.view.apps.get(id) ?? expect.unreachable(), this.world.unixMs);
  }

  putApp(spec: AppSpec, more: object = {}, acceptsLosses = false): void {
    const basedOn = this.view.apps.get(spec.id)?.version ?? null;
    this.world.ask({ type: 'apps', apps: [{ id: spec.id, spec, basedOn, ...more }], force: true, acceptsLosses });
    this.world.run(10);
  }

  /** Lets time pass, in which a task writes. */
  write(): void {
    this.world.run(5);
    this.disk.recordWrite(this.volumeId);
    this.world.run(5);
  }

  /** Returns a function that puts the present identities back. */
  saveDisk(): () => void {
    const saved = new Map(this.disk.files);
    return () => {
      for (const [id, file] of saved) this.disk.files.set(id, file);
    };
  }

  /** Takes a disk snapshot, writes, and reboots the machine on that snapshot. Returns the newer disk. */
  returnToOlderDisk(): () => void {
    const older = this.saveDisk();
    this.write();
    const newer = this.saveDisk();
    this.reboot(older);
    return newer;
  }

  reboot(whileOff: () => void = () => {}): void {
    const { agentId, world } = this;
    world.cluster.loseAgent(agentId, 'unreachable');
    world.tellOf(agentId, { isAway: true, isUnreachable: true });
    this.endTasks('TASK_GONE');
    world.advance(30_000);
    whileOff();
    world.tellOf(agentId);
    world.cluster.returnAgent(agentId);
    world.run(10);
  }

  endTasks(state: 'TASK_GONE' | 'TASK_KILLED'): void {
    for (const task of [...this.world.cluster.tasks.values()])
      if (!isTerminal(task.state)) this.world.cluster.update(task.id, state);
  }

  /** Deletes the files under the running task, which then exits. */
  empty(): void {
    this.hasFiles = false;
    this.endTasks('TASK_KILLED');
    this.world.run(10);
  }

  accept(): void {
    const basedOn = this.view.projects.get('shop')?.[0].number ?? null;
    this.world.ask({ type: 'project', name: 'shop', action: 'start', basedOn, force: false, acceptsLosses: true });
    this.world.run(10);
  }

  restoreMasters(snapshot: ProjectSimulation['stored']): void {
    const { world } = this;
    world.stored.clear();
    for (const [key, record] of snapshot) world.stored.set(key, record);
    world.clusterId += '+';
    world.restoreCount++;
    world.restart();
    world.run(70);
  }
}

describe.for(KINDS)('a project with a volume of the kind "%s"', (kind) => {
  it('waits on an older disk, also after a takeover, until its data is accepted', () => {
    const machine = new Machine(fileOf(kind));
    machine.returnToOlderDisk();
    machine.world.restart();
    machine.world.run(100);
    expect(machine.taskCount).toBe(0);
    expect(machine.problems).toMatchObject([{ code: 'data-lost', severity: 'bad', advice: { commands: [ACCEPT] } }]);
    const { problem, verdict } = machine.statusOf();
    expect([problem?.code, verdict.code, verdict.try.at(-1)]).toEqual(['down', 'volume-unavailable', ACCEPT]);
    expect(verdict.message).toContain('on a1 has returned to an older disk');
    const symptoms = [...generateSymptoms(machine.view, machine.world.core.jobs, machine.world.unixMs)];
    expect(symptoms).toContainEqual(expect.objectContaining({ code: 'data-lost', severity: 'CRITICAL', role: ROLE }));
    machine.world.request({ action: 'start' });
    machine.world.run(10);
    expect(machine.taskCount).toBe(0);
    machine.accept();
    expect([machine.taskCount, machine.problems]).toEqual([1, []]);
    machine.returnToOlderDisk();
    expect(machine.taskCount).toBe(0);
  });

  it('learns of an older disk from a refused launch, which is no failure', () => {
    const machine = new Machine(fileOf(kind));
    const older = machine.saveDisk();
    machine.write();
    machine.world.isStreamStalled = true;
    older();
    const before = machine.launches.length;
    machine.world.deploy(fileOf(kind, undefined, { cmd: 'serve new' }));
    machine.world.run(200);
    expect([machine.launches.length - before, machine.taskCount, machine.problems.length]).toEqual([1, 0, 1]);
    expect([machine.view.lastFailureOf('/shop/db'), machine.view.waitOf('/shop/db')?.delayLeftMs]).toEqual([
      undefined,
      0,
    ]);
    expect(machine.world.summary.release.ended_at).toBeUndefined();
    machine.accept();
    expect([machine.world.finish(), machine.world.commands]).toEqual(['succeeded', ['serve new']]);
  });

  it('does not take a repeated report for the return of the newer disk', () => {
    const machine = new Machine(fileOf(kind));
    const older = machine.saveDisk();
    machine.write();
    const cached = machine.view.agents.get('a1') ?? expect.unreachable();
    const event = {
      kind: 'agents',
      changed: [{ ...cached, isShortOfMemory: true }],
      gone: [],
      isWhole: false,
    } as const;
    machine.world.isStreamStalled = true;
    older();
    machine.endTasks('TASK_KILLED');
    machine.world.run(5);
    const before = machine.launches.length;
    machine.world.post(event);
    machine.world.run(5);
    expect([machine.problems.length, machine.launches.length]).toEqual([1, before]);
  });

  it.for([false, true])('starts when the newer disk returns, with an unreported generation: %s', (isUnreported) => {
    const machine = new Machine(fileOf(kind));
    const older = machine.saveDisk();
    machine.write();
    let newer = () => {};
    machine.reboot(() => {
      machine.clockOffsetMs = -20_000;
      if (isUnreported) machine.disk.recordWrite(machine.volumeId);
      machine.clockOffsetMs = 0;
      newer = machine.saveDisk();
      older();
    });
    expect(machine.taskCount).toBe(0);
    machine.reboot(newer);
    expect([machine.taskCount, machine.problems]).toEqual([1, []]);
  });

  it('says that the volume is gone on a disk from before its creation, and starts on the newer disk', () => {
    const machine = new Machine();
    const { cluster } = machine.world;
    const blank = cluster.speculativeTotal('a1');
    machine.world.release(fileOf(kind));
    const [total, newer] = [cluster.speculativeTotal('a1'), machine.saveDisk()];
    machine.reboot(() => cluster.totals.set('a1', blank));
    const { message, try: commands } = machine.statusOf().verdict;
    expect([machine.taskCount, message]).toEqual([0, expect.stringContaining('a1 no longer has its volume')]);
    expect(commands).toContainEqual(expect.stringMatching(/^mesoctl volume import .* --agent AGENT/));
    machine.reboot(() => {
      cluster.totals.set('a1', total);
      newer();
    });
    expect([machine.taskCount, machine.problems]).toEqual([1, []]);
  });

  it('keeps waiting after a surviving task has written to the older disk', () => {
    const machine = new Machine(fileOf(kind));
    const older = machine.saveDisk();
    machine.write();
    older();
    machine.write();
    machine.endTasks('TASK_KILLED');
    machine.world.run(10);
    expect([machine.taskCount, machine.problems.length]).toEqual([0, 1]);
  });

  it('notices an older disk that returns under a new agent id while the project is stopped', () => {
    const machine = new Machine(fileOf(kind));
    const { world } = machine;
    const older = machine.saveDisk();
    machine.write();
    world.request({ action: 'stop' });
    world.finish();
    world.markGone('a1');
    world.run(70);
    older();
    world.cluster.addAgent('a2', 4);
    world.cluster.totals.set('a2', world.cluster.speculativeTotal('a1'));
    world.disks.set('a2', machine.disk);
    world.tellOf('a2');
    world.run(10);
    expect([machine.problems.length, machine.statusOf().problem?.code]).toEqual([1, 'data-lost']);
  });

  describe.for(['older', 'emptied'] as const)('after the loss "%s"', (loss) => {
    it.for([['report'], ['report', 'record'], ['record', 'report']])(
      'starts after an import on a machine whose clock is behind: %j',
      (order) => {
        const machine = new Machine(fileOf(kind, true));
        const { appId, instanceId } = machine.copy;
        if (loss === 'older') machine.returnToOlderDisk();
        else machine.empty();
        expect(machine.taskCount).toBe(0);
        machine.clockOffsetMs = -3_600_000;
        machine.hasFiles = true;
        machine.disk.recordImport(machine.volumeId);
        for (const step of order) {
          machine.world.isStreamStalled = step === 'record';
          if (step === 'record')
            machine.world.ask({ type: 'finish-import', appId, instanceId, volume: 'data', isPartial: true });
          machine.world.run(10);
          expect([step, machine.taskCount, machine.problems]).toEqual([step, 1, []]);
        }
      },
    );

    it("is not held again by a restore of the masters' snapshot from before the acceptance", () => {
      for (const isLossInSnapshot of [false, true]) {
        const machine = new Machine();
        machine.world.clusterId = 'first';
        machine.world.restart();
        machine.world.release(fileOf(kind, true));
        let snapshot = new Map(machine.world.stored);
        if (loss === 'older') machine.returnToOlderDisk();
        else machine.empty();
        if (isLossInSnapshot) snapshot = new Map(machine.world.stored);
        machine.accept();
        machine.restoreMasters(snapshot);
        // After any snapshot restore, a project waits for its current file.
        machine.world.deploy(fileOf(kind, true));
        machine.reboot();
        expect([isLossInSnapshot, machine.taskCount]).toEqual([isLossInSnapshot, 1]);
      }
    });
  });

  it('waits on an emptied volume only if it is protected, and again after each emptying', () => {
    const machine = new Machine(fileOf(kind, true));
    for (let round = 0; round < 2; round++) {
      machine.empty();
      expect([machine.taskCount, machine.problems[0]?.cause]).toEqual([0, expect.stringContaining('was found empty')]);
      machine.accept();
      expect([machine.taskCount, machine.problems]).toEqual([1, []]);
      machine.hasFiles = true;
      machine.write();
    }
  });

  it('records the emptying of a volume without the key, and does not hold it once the key is set', () => {
    const machine = new Machine(fileOf(kind));
    machine.empty();
    expect([machine.taskCount, machine.problems]).toEqual([1, []]);
    expect(machine.copy.identities).toMatchObject([{ loss: { kind: 'emptied' } }]);
    machine.world.release(fileOf(kind, true));
    machine.reboot();
    expect([machine.taskCount, machine.problems]).toEqual([1, []]);
  });

  it('neither holds nor reports a cache', () => {
    const machine = new Machine(fileOf(kind, false));
    machine.returnToOlderDisk();
    machine.empty();
    expect([machine.taskCount, machine.problems, machine.copy.identities?.[0]?.loss]).toEqual([1, [], undefined]);
  });

  it('starts once the held volume is declared a cache', () => {
    const machine = new Machine(fileOf(kind));
    machine.returnToOlderDisk();
    machine.world.advance(600_000);
    machine.world.deploy(fileOf(kind, false));
    machine.world.run(10);
    expect([machine.taskCount, machine.problems]).toEqual([1, []]);
  });

  it('holds nothing after a reboot, a takeover, a lost identity or a downgrade of the agent', () => {
    const machine = new Machine(fileOf(kind, true));
    const events = [
      () => {},
      () => machine.world.restart(),
      () => machine.disk.recordWrite(machine.volumeId),
      () => machine.disk.files.clear(),
      () => machine.world.disks.clear(),
    ];
    for (const whileOff of events) {
      machine.reboot(whileOff);
      expect([machine.taskCount, machine.problems]).toEqual([1, []]);
    }
  });

  it('backs up no held volume, and names the newer backup', () => {
    const machine = new Machine({ ...fileOf(kind), backup: BACKUP });
    const { world } = machine;
    const jobIds = () => Array.from(listBackupPlans(world.core.jobs), ([id]) => id);
    const older = machine.saveDisk();
    machine.write();
    world.submitJobChange({ type: 'run-job', jobId: jobIds()[0] ?? '' });
    world.settle();
    const backup = machine.launches.at(-1) ?? expect.unreachable();
    expect(expectedVolumesOf(backup)).toEqual([
      { id: machine.volumeId, generation: machine.disk.identities[0]?.generation },
    ]);
    world.cluster.update(backup.task_id.value, 'TASK_RUNNING');
    world.cluster.update(backup.task_id.value, 'TASK_FINISHED');
    machine.reboot(older);
    expect(jobIds()).toEqual([]);
    expect(machine.problems).toMatchObject([
      {
        cause: expect.stringMatching(/The backup of \S+Z has newer data/),
        advice: {
          text: expect.stringContaining(ACCEPT),
          commands: [
            'mesoctl project stop shop',
            expect.stringMatching(/^mesoctl volume restore shop\S+ --replace$/),
            'mesoctl project start shop',
          ],
        },
      },
    ]);
    machine.accept();
    expect(jobIds()).toHaveLength(1);
  });

  it('stores a higher generation with one write, and changes no view', () => {
    const machine = new Machine({ ...fileOf(kind), backup: BACKUP });
    machine.world.run(200);
    const revision = machine.view.revisionOf('/shop/db');
    const { backupGaps, mountableVolumes } = machine.view as typeof machine.view & { mountableVolumes: object };
    machine.effects.length = 0;
    machine.disk.recordWrite(machine.volumeId);
    machine.world.settle();
    expect(machine.copy.identities?.[0]?.generation).toBe(machine.disk.identities[0]?.generation);
    expect([machine.effects.length, machine.view.revisionOf('/shop/db')]).toEqual([1, revision]);
    expect(machine.view.backupGaps).toBe(backupGaps);
    expect(Reflect.get(machine.view, 'mountableVolumes')).toBe(mountableVolumes);
  });
});

it('lets a refused run wait without using up an attempt', () => {
  const machine = new Machine(project([seeding('data')], { data: 100 }));
  const { world } = machine;
  const older = machine.saveDisk();
  machine.write();
  world.isStreamStalled = true;
  older();
  world.submitJobChange({ type: 'run-job', jobId: 'shop.seed' });
  world.run(30);
  expect(world.core.jobs.runsOf('shop.seed')[0]).toMatchObject({ state: 'waiting', attempt: 1 });
  expect([machine.launches.length, machine.problems.length]).toEqual([1, 1]);
  machine.accept();
  expect(world.core.jobs.runsOf('shop.seed')[0]).toMatchObject({ state: 'succeeded', attempt: 1 });
});

it('ignores a refusal that a task has forged', () => {
  const machine = new Machine(fileOf('own'));
  const forged = toRefusal([{ role: ROLE, id: machine.volumeId, generation: 1 }]);
  machine.world.isStreamStalled = true;
  machine.world.cluster.update(machine.world.taskIds[0] ?? '', 'TASK_FAILED', { ...forged, source: 'SOURCE_EXECUTOR' });
  machine.world.run(30);
  expect([machine.taskCount, machine.problems]).toEqual([1, []]);
});

describe.for([
  ['an app', residentSpec, 1],
  ['a pod', residentPodSpec, 2],
] as const)('%s outside a project', ([, specOf, tasks]) => {
  const spec = specOf('/db', { cmd: 'serve' });

  it.for([false, true])('starts on an older disk with a problem, if the report is late: %s', (isLate) => {
    const machine = new Machine();
    machine.putApp(spec);
    const older = machine.saveDisk();
    machine.write();
    machine.world.isStreamStalled = isLate;
    older();
    machine.endTasks('TASK_KILLED');
    machine.world.run(20);
    machine.world.isStreamStalled = false;
    machine.write();
    expect([machine.taskCount, machine.statusOf('/db').problem?.code]).toEqual([tasks, 'data-lost']);
    expect(machine.problems).toMatchObject([{ advice: { commands: ['mesoctl app restart db --accept-data-risk'] } }]);
    machine.putApp(spec, { restarts: true });
    expect(machine.problems).toHaveLength(1);
    machine.putApp(spec, { restarts: true }, true);
    expect(machine.problems).toEqual([]);
  });

  it('waits on an older disk if its volume is protected', () => {
    const machine = new Machine();
    const protectedSpec = { ...spec, volumeProtection: { data: true } };
    machine.putApp(protectedSpec);
    machine.returnToOlderDisk();
    expect(machine.taskCount).toBe(0);
    machine.putApp(protectedSpec, { restarts: true }, true);
    expect([machine.taskCount, machine.problems]).toEqual([tasks, []]);
  });
});
