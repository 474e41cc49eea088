/**
 * Feed of task records from the active scheduler to every DNS server, including its own: a snapshot, then changes.
 *
 * Invariant: changes are coalesced, so a reader gets only each task's latest state, and a slow reader costs only a set
 * of ids.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { pause } from '../../base/system/pause.js';
import type { PublishedEvent } from '../core/protocol/protocol.js';
import { unitsOf } from '../jobs/run.js';
import { appIdFromInstanceId, parseTaskId } from '../records/instance-id.js';
import type { Run } from '../records/jobs.js';
import { formatMemberId, splitMemberId } from '../records/run-id.js';
import type { ActiveScheduler } from '../shell/services.js';
import { type DnsTaskChange, dnsChangeOfInstance, dnsChangeOfRun } from './dns-task.js';
import { findIdsWithoutDnsName } from './name-owners.js';

export interface DnsFeedBatch {
  readonly changes: readonly DnsTaskChange[];
  /** Marks the end of the initial snapshot. Tasks not sent by then do not exist. */
  readonly isWhole?: true | undefined;
}

/** Changes per batch. A batch takes a few milliseconds for both sender and receiver. */
const CHANGES_PER_BATCH = 500;
const POLL_INTERVAL_MS = 100;
/** Number of polls between heartbeats of an idle feed, which gives one per second. */
const POLLS_PER_HEARTBEAT = 10;

type TaskReader = (services: ActiveScheduler, key: string, owners: NameOwners) => DnsTaskChange;

const INSTANCE_EVENTS: ReadonlySet<string> = new Set([
  'instance_changed_event',
  'instance_health_changed_event',
  'instance_ready_changed_event',
]);
/** Events after which a DNS name may have a new owner. Job changes emit no event, so run events stand in for them. */
const OWNER_EVENTS: ReadonlySet<string> = new Set([
  'group_change_success',
  'app_terminated_event',
  'run_changed_event',
]);

/**
 * Caches the ids of the apps and jobs that lose a DNS name collision. Marks their tasks for an update when a name
 * changes owner.
 */
class NameOwners {
  isStale = true;
  #unnamed: ReadonlySet<string> | undefined;

  constructor(
    private readonly services: ActiveScheduler,
    private readonly touched: Map<string, TaskReader>,
  ) {}

  /** Returns the ids of the apps and jobs that lose a DNS name collision, recomputing them if stale. */
  refresh(): ReadonlySet<string> {
    const before = this.#unnamed;
    if (before !== undefined && !this.isStale) return before;
    const { jobs, view } = this.services;
    const after = findIdsWithoutDnsName(view.apps.values(), jobs.jobs.values());
    this.#unnamed = after;
    this.isStale = false;
    for (const id of before === undefined ? [] : [...before, ...after]) {
      if (before?.has(id) === after.has(id)) continue;
      for (const key of view.instancesOf(id).keys()) this.touched.set(key, readInstance);
      for (const run of runningRuns(this.services, [id])) this.touched.set(run.id, readRun);
    }
    return after;
  }
}

/** Yields task updates until `isWanted` returns false, which it must once this process is no longer the scheduler. */
export async function* streamDnsTaskChanges(
  services: ActiveScheduler,
  isWanted: () => boolean,
): AsyncGenerator<DnsFeedBatch, void> {
  const touched = new Map<string, TaskReader>();
  const owners = new NameOwners(services, touched);
  const stop = services.onPublished((event) => {
    owners.isStale ||= OWNER_EVENTS.has(event.type);
    note(touched, event);
  });
  let { isProberCutOff } = services.view;
  try {
    yield* inBatches(allTasks(services, owners), isWanted);
    if (isWanted()) yield { changes: [], isWhole: true };
    for (let polls = 1; isWanted(); polls++) {
      if (isProberCutOff !== services.view.isProberCutOff) {
        isProberCutOff = !isProberCutOff;
        yield* inBatches(allTasks(services, owners), isWanted);
      }
      if (isProberCutOff) touchSiblings(services, touched);
      // Recompute the owners periodically while names collide, because deleting a job frees its name without an event.
      if (owners.refresh().size > 0 && polls % POLLS_PER_HEARTBEAT === 0) owners.isStale = true;
      if (touched.size > 0) yield* inBatches(takeTouched(services, touched, owners), isWanted);
      else if (polls % POLLS_PER_HEARTBEAT === 0) yield { changes: [] };
      await pause(POLL_INTERVAL_MS);
    }
  } finally {
    stop();
  }
}

function note(touched: Map<string, TaskReader>, { body, type }: PublishedEvent): void {
  const { index, instanceId, runId, taskId } = body;
  if (type === 'run_changed_event')
    touched.set(typeof index === 'number' ? formatMemberId(String(runId), index) : String(runId), readRun);
  else if (INSTANCE_EVENTS.has(type)) touched.set(String(instanceId), readInstance);
  else if (type === 'status_update_event') {
    const name = parseTaskId(String(taskId));
    if (name !== undefined) touched.set(name.instanceId, readInstance);
  }
}

/**
 * Adds the other instances of each affected app to `touched`. While the prober is cut off, an instance's record depends
 * on whether a sibling is ready.
 */
function touchSiblings({ view }: ActiveScheduler, touched: Map<string, TaskReader>): void {
  const appIds = new Set(
    [...touched].flatMap(([key, read]) => (read === readInstance ? appIdFromInstanceId(key) : [])),
  );
  for (const appId of appIds) for (const id of view.instancesOf(appId).keys()) touched.set(id, readInstance);
}

function readInstance({ view }: ActiveScheduler, key: string, owners: NameOwners): DnsTaskChange {
  const instance = view.instancesOf(appIdFromInstanceId(key)).get(key);
  return instance === undefined || owners.refresh().has(instance.appId) ? { key } : dnsChangeOfInstance(view, instance);
}

function readRun({ jobs }: ActiveScheduler, key: string, owners: NameOwners): DnsTaskChange {
  const { index, runId } = splitMemberId(key);
  const run = index === undefined ? jobs.findRun(key) : jobs.activeMembersOf(runId).get(index);
  return run?.state === 'running' && !owners.refresh().has(run.jobId) ? dnsChangeOfRun(run) : { key };
}

function* runningRuns({ jobs }: ActiveScheduler, jobIds: Iterable<string>): Generator<Run, void> {
  for (const jobId of jobIds)
    for (const run of jobs.runsOf(jobId)) yield* unitsOf(run, jobs).filter(({ state }) => state === 'running');
}

function* allTasks(services: ActiveScheduler, owners: NameOwners): Generator<DnsTaskChange, void> {
  const { jobs, view } = services;
  for (const appId of view.apps.keys())
    if (!owners.refresh().has(appId))
      for (const instance of view.instancesOf(appId).values()) yield dnsChangeOfInstance(view, instance);
  for (const run of runningRuns(services, jobs.jobs.keys()))
    if (!owners.refresh().has(run.jobId)) yield dnsChangeOfRun(run);
}

function* takeTouched(
  services: ActiveScheduler,
  touched: Map<string, TaskReader>,
  owners: NameOwners,
): Generator<DnsTaskChange, void> {
  for (const [key, read] of touched) {
    touched.delete(key);
    yield read(services, key, owners);
  }
}

async function* inBatches(all: Iterable<DnsTaskChange>, isWanted: () => boolean): AsyncGenerator<DnsFeedBatch, void> {
  let changes: DnsTaskChange[] = [];
  for (const change of all) {
    if (changes.push(change) < CHANGES_PER_BATCH) continue;
    yield { changes };
    changes = [];
    await nextTurn();
    if (!isWanted()) return;
  }
  if (changes.length > 0) yield { changes };
}
