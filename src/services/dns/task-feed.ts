/**
 * Feed of task records from the active scheduler to every DNS server, including its own: a snapshot, then changes.
 *
 * Invariant: changes are coalesced, so a reader gets only each task's latest state, and a slow reader costs only a set
 * of ids.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { pause } from '../../base/system/pause.js';
import { appIdFromInstanceId, parseTaskId } from '../core/instances/instance-id.js';
import type { PublishedEvent } from '../core/protocol.js';
import type { Run } from '../jobs/protocol.js';
import { unitsOf } from '../jobs/run.js';
import { formatMemberId, jobIdFromRunId, splitMemberId } from '../jobs/run-id.js';
import type { ActiveScheduler } from '../shell/services.js';
import { appOrJobDnsLabel } from '../spec/dns-label.js';
import { type DnsTaskChange, dnsChangeOfInstance, dnsChangeOfRun } from './dns-task.js';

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

type TaskReader = (services: ActiveScheduler, key: string, appLabels: () => ReadonlySet<string>) => DnsTaskChange;

const INSTANCE_EVENTS: ReadonlySet<string> = new Set([
  'instance_changed_event',
  'instance_health_changed_event',
  'instance_ready_changed_event',
]);
/** Events after which an app may have taken or released a job's DNS name. */
const APP_EVENTS: ReadonlySet<string> = new Set(['group_change_success', 'app_terminated_event']);

/** Yields task updates until `isWanted` returns false, which it must once this process is no longer the scheduler. */
export async function* streamDnsTaskChanges(
  services: ActiveScheduler,
  isWanted: () => boolean,
): AsyncGenerator<DnsFeedBatch, void> {
  const touched = new Map<string, TaskReader>();
  let haveAppsChanged = false;
  const stop = services.onPublished((event) => {
    haveAppsChanged ||= APP_EVENTS.has(event.type);
    note(touched, event);
  });
  let { isProberCutOff } = services.view;
  try {
    yield* inBatches(allTasks(services), isWanted);
    if (isWanted()) yield { changes: [], isWhole: true };
    for (let polls = 1; isWanted(); polls++) {
      if (isProberCutOff !== services.view.isProberCutOff) {
        isProberCutOff = !isProberCutOff;
        yield* inBatches(allTasks(services), isWanted);
      }
      if (isProberCutOff) touchSiblings(services, touched);
      if (haveAppsChanged) for (const { id } of runningRuns(services)) touched.set(id, readRun);
      haveAppsChanged = false;
      if (touched.size > 0) yield* inBatches(takeTouched(services, touched), isWanted);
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

function readInstance({ view }: ActiveScheduler, key: string): DnsTaskChange {
  const instance = view.instancesOf(appIdFromInstanceId(key)).get(key);
  return instance === undefined ? { key } : dnsChangeOfInstance(view, instance);
}

function readRun({ jobs }: ActiveScheduler, key: string, appLabels: () => ReadonlySet<string>): DnsTaskChange {
  const { index, runId } = splitMemberId(key);
  const run =
    index === undefined
      ? jobs.runsOf(jobIdFromRunId(key)).find(({ id }) => id === key)
      : jobs.activeMembersOf(runId).get(index);
  return run?.state === 'running' ? dnsChangeOfRun(run, appLabels()) : { key };
}

/** Returns a function that collects the DNS labels of all apps when it is first called. */
function lazyAppLabels({ view }: ActiveScheduler): () => ReadonlySet<string> {
  let labels: ReadonlySet<string> | undefined;
  return () => {
    labels ??= new Set(Array.from(view.apps.values(), ({ spec }) => appOrJobDnsLabel(spec)));
    return labels;
  };
}

function* runningRuns({ jobs }: ActiveScheduler): Generator<Run, void> {
  for (const jobId of jobs.jobs.keys())
    for (const run of jobs.runsOf(jobId)) yield* unitsOf(run, jobs).filter(({ state }) => state === 'running');
}

function* allTasks(services: ActiveScheduler): Generator<DnsTaskChange, void> {
  const { view } = services;
  for (const appId of view.apps.keys())
    for (const instance of view.instancesOf(appId).values()) yield dnsChangeOfInstance(view, instance);
  const appLabels = lazyAppLabels(services);
  for (const run of runningRuns(services)) yield dnsChangeOfRun(run, appLabels());
}

function* takeTouched(services: ActiveScheduler, touched: Map<string, TaskReader>): Generator<DnsTaskChange, void> {
  const appLabels = lazyAppLabels(services);
  for (const [key, read] of touched) {
    touched.delete(key);
    yield read(services, key, appLabels);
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
