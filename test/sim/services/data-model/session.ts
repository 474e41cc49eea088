/** Plays the steps of a scenario, and then follows the product's advice until every service runs. */
import { Restic } from '../../../../src/runtime/volumes/backup/restic.js';
import type { ServicesEffect } from '../../../../src/services/core/protocol/protocol.js';
import { instanceReference } from '../../../../src/views/fields/services/volume-rows.js';
import { isCurrent } from '../../../../src/views/operations/volumes/volume-reference.js';
import { NO_TIMEOUT } from './boundary.js';
import { followAdvice } from './follow-advice.js';
import { Operator } from './operator.js';
import { Violation, type Writer } from './oracle.js';
import { BACKUP_INTERVAL_MS } from './project-file.js';
import { type Accident, PLAIN_FILE, type Scenario, type Step } from './scenario.js';
import type { Machine } from './world.js';

export interface Outcome extends Pick<Operator, 'covered' | 'transcript'> {
  /** The broken invariant, or the message of an unexpected error. Undefined if the scenario has passed. */
  readonly failure?: string;
  readonly error?: Error;
}

export interface ObservedScenario extends Scenario {
  /** Receives each effect of the scheduler, including its writes to the store. */
  readonly onEffect?: (effect: ServicesEffect) => void;
  /** Called after each step of the scenario. */
  readonly onStep?: () => void;
  /** Replaces the repair that follows the last step. */
  readonly finish?: (operator: Operator) => Promise<void>;
}

export async function play({
  finish = followAdvice,
  onEffect,
  onStep,
  revocations,
  seed,
  steps,
}: ObservedScenario): Promise<Outcome> {
  const operator = new Operator(seed, PLAIN_FILE, onEffect);
  operator.world.enableRevocations(revocations);
  const { covered, transcript } = operator;
  try {
    await operator.rest();
    for (const step of steps) {
      await playStep(operator, step);
      if (step.isDetached) operator.oracle.check();
      else await operator.rest();
      onStep?.();
    }
    await finish(operator);
    return { covered, transcript };
  } catch (cause) {
    const error = cause as Error;
    return { covered, transcript, error, failure: error instanceof Violation ? error.invariant : error.message };
  }
}

async function playStep(operator: Operator, step: Step): Promise<unknown> {
  const { oracle, world } = operator;
  const { do: action, edit, interruptAfter, pick = 0 } = step;
  switch (action) {
    case 'power loss':
    case 'partition':
    case 'drain':
    case 'gone':
    case 'return':
      return changeMachine(operator, action, pick);
    case 'takeover':
      operator.note(action);
      return world.replaceScheduler();
    case 'snapshot':
      operator.note(action);
      oracle.snapshotSaved();
      return world.saveSnapshot();
    case 'snapshot restore':
      if (!world.restoreSnapshot()) return;
      oracle.snapshotRestored();
      return operator.note(action);
    case 'rebuild':
      operator.note(action);
      return operator.rebuildCluster();
    case 'erase': {
      const writer = choose(world.reachableWriters, pick);
      if (writer === undefined) return;
      operator.note(action, writer.program.service);
      oracle.erase(writer, operator.acceptedFile.isProtected === true);
      return world.crashUsersOf(writer);
    }
    case 'disk snapshot':
    case 'older disk':
      return changeDisk(operator, action, pick);
    case 'earlier file':
      operator.file = choose(operator.earlierFiles, pick) ?? operator.acceptedFile;
      operator.note(action);
      return operator.run('project deploy');
    case 'schedule':
    case 'volume backup shop':
      return backUp(operator, action);
    default: {
      operator.file = { ...operator.acceptedFile, failing: undefined, ...edit };
      const line = await fillIn(operator, action, pick);
      return line && operator.run(line, interruptAfter);
    }
  }
}

function choose<T>(items: readonly T[], pick: number): T | undefined {
  return items[pick % items.length];
}

/** Replaces the variables of a command. Returns undefined if one has no object. */
async function fillIn(operator: Operator, template: string, pick: number): Promise<string | undefined> {
  const { machines, reachableWriters } = operator.world;
  const rows = /\$(VOLUME|INSTANCE|CURRENT)/.test(template) ? await operator.listVolumes() : [];
  const row = choose(template.includes('$CURRENT') ? rows.filter(isCurrent) : rows, pick);
  const others = machines.filter(({ host, state }) => state === 'up' && host !== row?.host);
  const values: Record<string, string | undefined> = {
    $VOLUME: row?.reference,
    $CURRENT: row?.reference,
    $INSTANCE: row && instanceReference(row),
    $FILE: row && `${row.name}.tar`,
    $TASK: choose(reachableWriters, pick)?.taskId,
    $AGENT: choose(others, pick)?.host,
    $BACKUP: template.includes('$BACKUP') ? choose(await new Restic({}).snapshots(), pick)?.backup : undefined,
  };
  const line = template.replaceAll(/\$[A-Z]+/g, (name) => values[name] ?? name);
  return line.includes('$') ? undefined : line;
}

/** An accident hits a machine with data, and leaves at least one machine up. */
async function changeMachine(operator: Operator, accident: Accident, pick: number): Promise<unknown> {
  const { world } = operator;
  const up = world.machines.filter(({ state }) => state === 'up');
  const candidates = world.machines.filter(({ directories, state }) => {
    if (accident === 'return') return state !== 'up';
    if (state !== 'up') return accident === 'gone' && state !== 'gone';
    return up.length > 1 && [...directories.values()].some(({ rows }) => rows.length > 0);
  });
  const machine = choose(candidates, pick);
  if (machine === undefined) return;
  if (accident === 'drain' || accident === 'gone') return operator.run(`agent ${accident} ${machine.host}`);
  operator.note(accident === 'return' ? `return of ${machine.state} machine` : accident, machine.host);
  return world.setState(machine, accident === 'return' ? 'up' : 'unreachable', {
    keepsTasks: accident === 'partition',
  });
}

/** Saves the disks of all machines, or reboots a machine with data on its saved disk. */
function changeDisk(operator: Operator, action: 'disk snapshot' | 'older disk', pick: number): void {
  const { acceptedFile, world } = operator;
  if (action === 'disk snapshot') {
    operator.note(action);
    world.saveDisks();
    return;
  }
  const hasData = ({ savedDisk = new Map() }: Machine) => savedDisk.size > 0;
  const machine = choose(
    world.machines.filter((one) => one.state === 'up' && hasData(one)),
    pick,
  );
  if (machine === undefined) return;
  operator.note(action, machine.host);
  // Apps outside a project wait only on protected volumes.
  const steps = world.core.view.projects.get('shop')?.[0].steps ?? {};
  const isProject = world.deployed.every(({ service }) => `/shop/${service}` in steps);
  world.returnToSavedDisk(machine, isProject || acceptedFile.isProtected === true);
}

/** Runs the backups by hand or by their schedule. Every task that runs throughout must then have one, or a problem. */
async function backUp(operator: Operator, action: string): Promise<void> {
  const { oracle, repository, services, world } = operator;
  await world.rest();
  const countRows = ({ mounts }: Writer) => mounts.flatMap(({ directory }) => directory.rows).length;
  const rowsBefore = new Map(world.reachableWriters.map((one) => [one, countRows(one)]));
  // If the command is refused, the schedule still has to cover the running tasks.
  if (action === 'schedule' || (await operator.run(action)) !== undefined) {
    operator.note('schedule');
    world.skip(BACKUP_INTERVAL_MS - (world.unixMs % BACKUP_INTERVAL_MS));
  }
  await world.rest();
  if (repository.snapshots.length < repository.everSaved.length) operator.covered.add('retention');
  // Each start writes a row, even that of a replica which crashes at once.
  const started = world.reachableWriters
    .filter((one) => rowsBefore.get(one) !== countRows(one))
    .map(({ program }) => program.service);
  const writers = world.reachableWriters.filter(({ program }) => !started.includes(program.service));
  await oracle.checkBackups(writers, async (service, volume) => {
    const jobs = (await operator.listVolumes()).flatMap(({ backup, name }) => (name === volume && backup?.jobId) || []);
    const { problems = [] } = (await services.problems(NO_TIMEOUT)) ?? {};
    const own = problems.filter(({ id }) => id === `/shop/${service}` || jobs.includes(id));
    // An app lists only its most urgent problem, so that of its backup may be next in line.
    return own.some(
      ({ code, id }) => ['backup-stale', 'backup-missing'].includes(code) || world.core.view.backupGaps.get(id)?.size,
    );
  });
}
