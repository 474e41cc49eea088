/**
 * Caches each app's JSON in fragments, from which responses are assembled. Load balancers fetch all apps with all tasks
 * after every event, although usually only one app has changed.
 *
 * Invariant: a cached fragment depends only on the app's revision, never on the caller or the time.
 */

import { BodyPart } from '../../../http/body-parts.js';
import type { App } from '../../core/model.js';
import type { ServicesView } from '../../core/view.js';
import { writeApp } from '../../spec/write-app.js';
import type { Embed } from './embed.js';
import { listedTasksOf } from './listed-tasks.js';
import { countTasks, writeFailure, writeReadinessResults, writeTask } from './task-json.js';
import { writeTaskStats } from './task-stats.js';

interface Pieces {
  readonly revision: number;
  readonly app: App;
  /** The app's JSON object without its closing brace. */
  readonly head: BodyPart;
  /** Optional JSON members, each with its leading comma and key. */
  readonly tasks: BodyPart;
  readonly failure: BodyPart;
  readonly readiness: BodyPart;
  readonly readinessInDeployment: BodyPart;
}

const END = textPart('}');

export function textPart(text: string): BodyPart {
  return BodyPart.of(text);
}

export class AppTexts {
  readonly #view: ServicesView;
  readonly #kept = new Map<string, Pieces>();

  constructor(view: ServicesView) {
    this.#view = view;
  }

  /** Returns the app's JSON. `deployments` are the ids of its running deployments. */
  textOf(app: App, embed: Embed, deployments: readonly string[], nowMs: number): readonly BodyPart[] {
    const { id } = app.spec;
    const revision = this.#view.revisionOf(id);
    let pieces = this.#kept.get(id);
    if (pieces === undefined || pieces.revision !== revision || pieces.app !== app) {
      pieces = this.#write(app, revision);
      this.#kept.set(id, pieces);
    }
    const parts = [
      pieces.head,
      member(
        'deployments',
        deployments.map((deployment) => ({ id: deployment })),
      ),
    ];
    if (embed.tasks) parts.push(pieces.tasks);
    if (embed.lastTaskFailure) parts.push(pieces.failure);
    if (embed.readiness) parts.push(deployments.length > 0 ? pieces.readinessInDeployment : pieces.readiness);
    if (embed.taskStats) {
      const instances = [...this.#view.instancesOf(id).values()];
      parts.push(member('taskStats', writeTaskStats(app, instances, nowMs)));
    }
    parts.push(END);
    return parts;
  }

  /** Evicts the entries of deleted apps. */
  prune(): void {
    if (this.#kept.size <= this.#view.apps.size) return;
    for (const id of this.#kept.keys()) if (!this.#view.apps.has(id)) this.#kept.delete(id);
  }

  #write(app: App, revision: number): Pieces {
    const { id } = app.spec;
    const instances = this.#view.instancesOf(id);
    const failure = this.#view.lastFailureOf(id);
    return {
      revision,
      app,
      head: BodyPart.of(JSON.stringify(writeWithCounts(app, countTasks(instances.values()))).slice(0, -1)),
      tasks: member('tasks', listedTasksOf(this.#view, app).map(writeTask)),
      failure: failure === undefined ? BodyPart.of('') : member('lastTaskFailure', writeFailure(failure)),
      readiness: member('readinessCheckResults', writeReadinessResults(instances.values(), false)),
      readinessInDeployment: member('readinessCheckResults', writeReadinessResults(instances.values(), true)),
    };
  }
}

/** Serializes one version of an app, current or historical. */
export function writeVersion(app: App): object {
  const { version, lastScalingAt, lastConfigChangeAt } = app;
  return { ...writeApp(app.spec), version, versionInfo: { lastScalingAt, lastConfigChangeAt } };
}

function writeWithCounts(app: App, counts: ReturnType<typeof countTasks>): object {
  return {
    ...writeVersion(app),
    tasksStaged: counts.staged,
    tasksRunning: counts.running,
    tasksHealthy: counts.healthy,
    tasksUnhealthy: counts.unhealthy,
  };
}

function member(key: string, value: unknown): BodyPart {
  return BodyPart.of(`,"${key}":${JSON.stringify(value)}`);
}
