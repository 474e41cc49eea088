/**
 * Feed of task records from the active scheduler to every DNS server, including its own: a snapshot, then changes.
 *
 * Invariant: changes are coalesced, so a reader gets only each task's latest state, and a slow reader costs only a set
 * of ids.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { pause } from '../../client/back-off.js';
import { appIdOf, parseTaskId } from '../core/instance-id.js';
import type { Told } from '../core/protocol.js';
import type { Run } from '../jobs/protocol.js';
import { jobIdOf } from '../jobs/run-id.js';
import type { Services } from '../shell/services.js';
import { dnsLabelOf } from '../spec/dns-label.js';
import { changeOfInstance, changeOfRun, type TaskChange } from './named-task.js';

export interface TaskNews {
  readonly changes: readonly TaskChange[];
  /** Marks the end of the initial snapshot. Tasks not sent by then do not exist. */
  readonly isWhole?: true | undefined;
}

/** Changes per batch. A batch takes a few milliseconds for both sender and receiver. */
const CHANGES_OF_A_PART = 500;
const REST_MS = 100;
/** Number of polls between heartbeats of an idle feed, which gives one per second. */
const RESTS_OF_A_HEARTBEAT = 10;

type Look = (services: Services, key: string, appLabels: () => ReadonlySet<string>) => TaskChange;

const INSTANCE_EVENTS: ReadonlySet<string> = new Set([
  'instance_changed_event',
  'instance_health_changed_event',
  'instance_ready_changed_event',
]);
/** After these events an app may have taken or released the name of a job. */
const APP_EVENTS: ReadonlySet<string> = new Set(['group_change_success', 'app_terminated_event']);

/** Yields task updates until `isWanted` returns false, which it must once this process is no longer the scheduler. */
export async function* feedTasks(services: Services, isWanted: () => boolean): AsyncGenerator<TaskNews, void> {
  const touched = new Map<string, Look>();
  let haveAppsChanged = false;
  const stop = services.onTold((event) => {
    haveAppsChanged ||= APP_EVENTS.has(event.type);
    note(touched, event);
  });
  let { isProberCutOff } = services.view;
  try {
    yield* inParts(allTasks(services), isWanted);
    if (isWanted()) yield { changes: [], isWhole: true };
    for (let rests = 1; isWanted(); rests++) {
      if (isProberCutOff !== services.view.isProberCutOff) {
        isProberCutOff = !isProberCutOff;
        yield* inParts(allTasks(services), isWanted);
      }
      if (isProberCutOff) touchSiblings(services, touched);
      if (haveAppsChanged) for (const { id } of runningRuns(services)) touched.set(id, lookAtRun);
      haveAppsChanged = false;
      if (touched.size > 0) yield* inParts(takeTouched(services, touched), isWanted);
      else if (rests % RESTS_OF_A_HEARTBEAT === 0) yield { changes: [] };
      await pause(REST_MS);
    }
  } finally {
    stop();
  }
}

function note(touched: Map<string, Look>, { body: { instanceId, runId, taskId }, type }: Told): void {
  if (type === 'run_changed_event') touched.set(String(runId), lookAtRun);
  else if (INSTANCE_EVENTS.has(type)) touched.set(String(instanceId), lookAtInstance);
  else if (type === 'status_update_event') {
    const name = parseTaskId(String(taskId));
    if (name !== undefined) touched.set(name.instanceId, lookAtInstance);
  }
}

/** While the prober is cut off, the record of an instance depends on whether another instance of its app is ready. */
function touchSiblings({ view }: Services, touched: Map<string, Look>): void {
  const appIds = new Set([...touched].flatMap(([key, look]) => (look === lookAtInstance ? appIdOf(key) : [])));
  for (const appId of appIds) for (const id of view.instancesOf(appId).keys()) touched.set(id, lookAtInstance);
}

function lookAtInstance({ view }: Services, key: string): TaskChange {
  const instance = view.instancesOf(appIdOf(key)).get(key);
  return instance === undefined ? { key } : changeOfInstance(view, instance);
}

function lookAtRun({ jobs }: Services, key: string, appLabels: () => ReadonlySet<string>): TaskChange {
  const run = jobs.runsOf(jobIdOf(key)).find(({ id }) => id === key);
  return run?.state === 'running' ? changeOfRun(run, appLabels()) : { key };
}

/** Returns a function that collects the DNS labels of all apps when it is first called. */
function lazyAppLabels({ view }: Services): () => ReadonlySet<string> {
  let labels: ReadonlySet<string> | undefined;
  return () => {
    labels ??= new Set(Array.from(view.apps.values(), ({ spec }) => dnsLabelOf(spec)));
    return labels;
  };
}

function* runningRuns({ jobs }: Services): Generator<Run, void> {
  for (const jobId of jobs.jobs.keys()) for (const run of jobs.runsOf(jobId)) if (run.state === 'running') yield run;
}

function* allTasks(services: Services): Generator<TaskChange, void> {
  const { view } = services;
  for (const appId of view.apps.keys())
    for (const instance of view.instancesOf(appId).values()) yield changeOfInstance(view, instance);
  const appLabels = lazyAppLabels(services);
  for (const run of runningRuns(services)) yield changeOfRun(run, appLabels());
}

function* takeTouched(services: Services, touched: Map<string, Look>): Generator<TaskChange, void> {
  const appLabels = lazyAppLabels(services);
  for (const [key, look] of touched) {
    touched.delete(key);
    yield look(services, key, appLabels);
  }
}

async function* inParts(all: Iterable<TaskChange>, isWanted: () => boolean): AsyncGenerator<TaskNews, void> {
  let changes: TaskChange[] = [];
  for (const change of all) {
    if (changes.push(change) < CHANGES_OF_A_PART) continue;
    yield { changes };
    changes = [];
    await nextTurn();
    if (!isWanted()) return;
  }
  if (changes.length > 0) yield { changes };
}
