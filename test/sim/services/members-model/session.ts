/** Plays the steps of a scenario, and then checks that the project recovers. */
import { isReleaseActive } from '../../../../src/services/records/projects.js';
import { instanceReference } from '../../../../src/views/fields/services/volume-rows.js';
import type { Machine } from '../data-model/world.js';
import type { Fault } from './member-cluster.js';
import { Operator } from './operator.js';
import { Violation } from './oracle.js';
import { SERVICES, type Service } from './project-file.js';
import { recover } from './recover.js';
import type { Scenario, Step } from './scenario.js';

export interface Outcome extends Pick<Operator, 'covered' | 'transcript'> {
  /** The broken invariant, or the message of an unexpected error. Undefined if the scenario has passed. */
  readonly failure?: string;
  readonly error?: Error;
}

export async function play({ revocations, seed, steps }: Scenario): Promise<Outcome> {
  const hasBackup = steps.some((step) => step.do === 'backup');
  const operator = new Operator(seed, hasBackup);
  operator.cluster.enableRevocations(revocations);
  const { covered, transcript } = operator;
  try {
    for (const step of steps) {
      await playStep(operator, step);
      if (operator.drains.length > 0 && operator.release && isReleaseActive(operator.release))
        covered.add('drain beside a release');
      await operator.wait((step.wait ?? 0) * 1000);
    }
    await recover(operator);
    return { covered, transcript };
  } catch (cause) {
    const error = cause as Error;
    return { covered, transcript, error, failure: error instanceof Violation ? error.invariant : error.message };
  }
}

function choose<T>(items: readonly T[], pick: number): T | undefined {
  return items[pick % items.length];
}

async function playStep(operator: Operator, { do: action, edit, pick = 0 }: Step): Promise<unknown> {
  const { cluster, file } = operator;
  const service = choose(SERVICES, pick) as Service;
  switch (action) {
    case 'deploy':
      return operator.deploy({ ...file, crashing: undefined, hanging: undefined, ...edit });
    case 'project abort':
    case 'project restart':
    case 'project rollback':
    case 'project start':
    case 'project stop':
      return operator.changeProject(action.slice('project '.length) as Parameters<Operator['changeProject']>[0]);
    case 'app restart':
      return operator.restartApp(service);
    case 'app rollback':
      return operator.rollBackApp(service);
    case 'app scale':
      return operator.scaleApp(service, 1 + ((pick >> 1) % 4));
    case 'takeover':
      operator.note(action);
      return cluster.replaceScheduler();
    case 'crash before accept':
    case 'crash before kill':
    case 'crash before scopes-changed':
      cluster.crashesBefore = action.slice('crash before '.length) as typeof cluster.crashesBefore;
      return;
    case 'task crash':
    case 'sick member':
    case 'switchover':
      return disturbTask(operator, action, pick);
    case 'snapshot':
    case 'snapshot restore':
      return playSnapshot(operator, action);
    case 'backup':
      return operator.backUp();
    case 'restore':
      return operator.restoreVolumes('shop');
    case 'rebuild':
      operator.rebuildCluster();
      await operator.deploy(file, { no_start: true });
      await operator.restoreVolumes('shop');
      return operator.changeProject('start');
    case 'delete lost volumes':
    case 'delete a spare':
    case 'restore lost volumes':
    case 'move':
      return changeVolumes(operator, action, pick);
    case 'recover':
      return recover(operator);
    default:
      return changeMachine(operator, action, pick);
  }
}

function disturbTask(operator: Operator, action: 'task crash' | 'sick member' | 'switchover', pick: number): void {
  const { cluster } = operator;
  const task = choose([...cluster.databases.tasks.values()], pick);
  if (task === undefined) return;
  operator.note(action, action === 'switchover' ? '' : task.name);
  if (action === 'switchover') cluster.databases.elect(true);
  else if (action === 'sick member') cluster.databases.sick.add(task);
  else cluster.exit(task, 'TASK_FAILED');
}

function playSnapshot(operator: Operator, action: 'snapshot' | 'snapshot restore'): void {
  const { cluster, oracle } = operator;
  if (action === 'snapshot') {
    oracle.snapshotSaved();
    cluster.saveSnapshot();
  } else {
    for (const machine of cluster.machines) if (machine.state !== 'up') cluster.heal(machine);
    cluster.settle();
    if (!cluster.restoreSnapshot()) return;
    oracle.snapshotRestored();
  }
  operator.note(action);
}

type MachineAction = Fault | 'heal' | 'drain' | 'drain --now' | 'reactivate' | 'agent gone';

async function changeMachine(operator: Operator, action: MachineAction, pick: number): Promise<void> {
  const { cluster } = operator;
  const machine = choose(listCandidates(operator, action), pick);
  if (machine === undefined) return;
  if (action === 'drain') return operator.drain(machine);
  operator.note(action, machine.host);
  if (action === 'heal') cluster.heal(machine);
  else if (action === 'agent gone') cluster.removeMachine(machine);
  else if (action === 'reactivate') cluster.setMode(machine, 'active');
  else if (action === 'drain --now') cluster.setMode(machine, 'drained');
  else cluster.injectFault(machine, action);
}

function listCandidates({ cluster, drains }: Operator, action: MachineAction): readonly Machine[] {
  const where = (state: Machine['state']) => cluster.machines.filter((machine) => machine.state === state);
  const isActive = ({ host }: Machine) => cluster.conditionOf(host).mode === 'active';
  const isIdle = (machine: Machine) => !drains.some((drain) => drain.machine === machine);
  const inUse = where('up').filter(({ host }) => cluster.tasksOn(host).length > 0);
  switch (action) {
    case 'heal':
      return [...where('unreachable'), ...where('gone')];
    case 'reactivate':
      return cluster.machines.filter((machine) => !isActive(machine));
    case 'drain':
    case 'drain --now':
      return inUse.filter((machine) => isActive(machine) && isIdle(machine));
    case 'agent gone':
      return where('unreachable').length > 0 ? where('unreachable') : inUse;
    default:
      return inUse;
  }
}

async function changeVolumes(
  operator: Operator,
  action: 'delete lost volumes' | 'delete a spare' | 'restore lost volumes' | 'move',
  pick: number,
): Promise<void> {
  const { cluster } = operator;
  const rows = await operator.listVolumes();
  const freeHostFor = ({ appId }: (typeof rows)[number]) =>
    cluster.machines.find(
      ({ host, state }) => state === 'up' && !rows.some((row) => row.appId === appId && row.host === host),
    )?.host;
  if (action === 'move' || action === 'delete a spare') {
    const isMovable = ({ host, state }: (typeof rows)[number]) =>
      cluster.machineOf(host).state === 'up' && (state === 'waiting' || state === 'spare');
    const row = choose(rows.filter(action === 'move' ? isMovable : ({ state }) => state === 'spare'), pick);
    const host = row && freeHostFor(row);
    if (row !== undefined && action === 'delete a spare') await operator.deleteVolume(row);
    else if (row !== undefined && host !== undefined) await operator.moveVolume(row, host);
    return;
  }
  for (const row of rows.filter(({ state }) => state === 'lost')) {
    const host = freeHostFor(row);
    if (action === 'delete lost volumes') await operator.deleteVolume(row);
    else if (host !== undefined) await operator.restoreVolumes(instanceReference(row), host);
  }
}
