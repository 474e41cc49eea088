/**
 * Caches each app's JSON in fragments, from which responses are assembled. Load balancers fetch all apps with all tasks
 * after every event, although usually only one app has changed.
 *
 * Invariant: a cached fragment depends only on the app's revision, never on the caller or the time.
 */

import { BodyPart } from '../../../http/body-parts.js';
import { desiredInstancesOf, type ServicesView } from '../../core/model/view.js';
import { serializeApp } from '../../formats/marathon/write-app.js';
import type { App } from '../../records/apps.js';
import type { AppEmbedOptions } from './embed.js';
import { listCurrentAndReservedTasks } from './listed-tasks.js';
import { streamTasks } from './streamed-tasks.js';
import { type TaskCounts, taskCountsOf, writeFailure, writeReadinessResults, writeTask } from './task-json.js';
import { writeTaskStats } from './task-stats.js';

interface Fragments {
  readonly revision: number;
  readonly app: App;
  /** The app's JSON object without its closing brace. */
  readonly head: BodyPart;
  /** Optional JSON members, each with its leading comma and key. */
  tasks?: BodyPart;
  readonly failure: BodyPart;
  readonly readiness: BodyPart;
  readonly readinessInDeployment: BodyPart;
}

const END = textBodyPart('}');

export function textBodyPart(text: string): BodyPart {
  return BodyPart.of(text);
}

export class AppJsonCache {
  readonly #view: ServicesView;
  readonly #cache = new Map<string, Fragments>();

  constructor(view: ServicesView) {
    this.#view = view;
  }

  /** Returns the app's JSON. `deployments` are the ids of its running deployments. With `isStreamed`, its tasks bypass the cache. */
  textOf(
    app: App,
    embed: AppEmbedOptions,
    deployments: readonly string[],
    nowMs: number,
    isStreamed = false,
  ): readonly BodyPart[] {
    const { id } = app.spec;
    const revision = this.#view.revisionOf(id);
    let fragments = this.#cache.get(id);
    if (fragments === undefined || fragments.revision !== revision || fragments.app !== app) {
      fragments = this.#write(app, revision);
      this.#cache.set(id, fragments);
    }
    const parts = [
      fragments.head,
      member(
        'deployments',
        deployments.map((deployment) => ({ id: deployment })),
      ),
    ];
    if (embed.tasks && isStreamed)
      parts.push(BodyPart.of(',"tasks":['), streamTasks(this.#view, [app]), BodyPart.of(']'));
    else if (embed.tasks) {
      fragments.tasks ??= member('tasks', listCurrentAndReservedTasks(this.#view, app).map(writeTask));
      parts.push(fragments.tasks);
    }
    if (embed.lastTaskFailure) parts.push(fragments.failure);
    if (embed.readiness) parts.push(deployments.length > 0 ? fragments.readinessInDeployment : fragments.readiness);
    if (embed.taskStats) {
      const instances = [...this.#view.instancesOf(id).values()];
      parts.push(member('taskStats', writeTaskStats(app, instances, nowMs)));
    }
    parts.push(END);
    return parts;
  }

  /** Evicts the entries of deleted apps. */
  prune(): void {
    if (this.#cache.size <= this.#view.apps.size) return;
    for (const id of this.#cache.keys()) if (!this.#view.apps.has(id)) this.#cache.delete(id);
  }

  #write(app: App, revision: number): Fragments {
    const { id } = app.spec;
    const failure = this.#view.lastFailureOf(id);
    return {
      revision,
      app,
      head: BodyPart.of(JSON.stringify(writeWithCounts(this.#view, app, taskCountsOf(this.#view, id))).slice(0, -1)),
      failure: failure === undefined ? BodyPart.of('') : member('lastTaskFailure', writeFailure(failure)),
      readiness: member('readinessCheckResults', writeReadinessResults(this.#view, id, false)),
      readinessInDeployment: member('readinessCheckResults', writeReadinessResults(this.#view, id, true)),
    };
  }
}

/** Serializes one version of an app, current or historical. */
export function writeAppVersion(view: ServicesView, app: App): object {
  const { version, lastScalingAt, lastConfigChangeAt } = app;
  const instances = desiredInstancesOf(view, app.spec);
  return { ...serializeApp(app.spec), instances, version, versionInfo: { lastScalingAt, lastConfigChangeAt } };
}

function writeWithCounts(view: ServicesView, app: App, counts: TaskCounts): object {
  return {
    ...writeAppVersion(view, app),
    tasksStaged: counts.staged,
    tasksRunning: counts.running,
    tasksHealthy: counts.healthy,
    tasksUnhealthy: counts.unhealthy,
  };
}

function member(key: string, value: unknown): BodyPart {
  return BodyPart.of(`,"${key}":${JSON.stringify(value)}`);
}
