/** Drives `top` on a cluster with apps and jobs, and answers its subscriptions immediately. */

import { vi } from 'vitest';
import { compareApps } from '../../../src/services/api/app-order.js';
import type { AppReport, JobReport, QueueEntry } from '../../../src/services/api/reports.js';
import { withAppVerdict, withJobVerdict } from '../../../src/services/compat/add-verdicts.js';
import type { App } from '../../../src/services/records/apps.js';
import {
  appDetailUpdate,
  appListUpdate,
  jobDetailUpdate,
  jobListUpdate,
  type ServicesTopic,
  type ServicesUpdate,
} from '../../../src/views/control/services-updates.js';
import { queueRow, toServicesOverview } from '../../../src/views/fields/services/app-rows.js';
import { describeVersions } from '../../../src/views/fields/services/versions.js';
import { createClusterModel } from '../../../src/views/model/stream-model.js';
import type { UiCommand, UiOptions } from '../../../src/views/tui/ui.js';
import type * as api from '../../../src/wire/gen/mesoctl-api.js';
import { ARRAY_MEMBERS, QUEUED_GANG } from '../../harness/batch-reports.js';
import { type FakeServices, fillServices } from '../../harness/fake-services.js';
import { Driver } from './driver.js';
import { infoOf, NOW_MS } from './mockup-cluster.js';

export const FRAMEWORK = 'F-services';

export class ServicesDriver extends Driver {
  readonly apps = new Map<string, AppReport>();
  readonly jobs = new Map<string, JobReport>();
  readonly queue: QueueEntry[] = [QUEUED_GANG];
  /** If set, this update is delivered instead of the data. */
  trouble: ServicesUpdate | undefined;
  /** The topic that the UI currently follows. */
  topic: ServicesTopic | undefined;

  constructor(options: Partial<UiOptions> = {}) {
    super(createClusterModel(), options);
    vi.setSystemTime(NOW_MS);
    fillServices(this as unknown as FakeServices);
    vi.useRealTimers();
    const time = NOW_MS / 1000;
    this.model.apply(
      {
        type: 'SUBSCRIBED',
        time,
        problems: { total: 0 },
        subscribed: { info: infoOf(), heartbeat_interval_seconds: 1 },
      },
      NOW_MS,
    );
    this.model.apply({ type: 'SNAPSHOT', time, snapshot: { tasks: this.#tasks() } }, NOW_MS);
    this.model.apply({ type: 'SNAPSHOT_END', time }, NOW_MS);
    this.#publishOverview();
  }

  override press(keys: string): this {
    for (const name of keys.split(' ')) {
      const from = this.commands.length;
      super.press(name);
      for (const command of this.commands.slice(from)) {
        if (command.kind === 'stop-services') this.topic = undefined;
        if (command.kind !== 'follow-services') continue;
        this.topic = command.topic;
        this.publishServices();
      }
    }
    return this;
  }

  /** Sends the current state of the followed topic to the UI. */
  publishServices(): this {
    if (this.topic !== undefined) this.ui.onServices(this.trouble ?? this.#updateOf(this.topic));
    this.frame();
    return this;
  }

  takeChanges(): readonly UiCommand[] {
    return this.takeCommands().filter(
      ({ kind }) => kind === 'change-app' || kind === 'change-job' || kind === 'kill-task',
    );
  }

  /** Inserts `text` into every field that users or agents control. */
  sayEverywhere(text: string): this {
    for (const app of [...this.apps.values()]) {
      const id = `${app.id}${text}`;
      this.apps.delete(app.id);
      this.apps.set(id, {
        ...app,
        id,
        spec: { ...app.spec, cmd: text, role: text },
        addresses: [text],
        versions: app.versions.map(({ version }) => ({ version, by: { principal: text, message: text } })),
        lastFailure: app.lastFailure && { ...app.lastFailure, host: text, message: text },
        rollout: app.rollout && { ...app.rollout, reason: text },
        instances: app.instances?.map((one) => ({
          ...one,
          id: `${text}${one.id}`,
          place: one.place && { ...one.place, host: text },
        })),
      });
    }
    for (const job of [...this.jobs.values()]) {
      const id = `${job.spec.id}${text}`;
      const schedules = job.spec.schedules.map((schedule) => ({ ...schedule, cron: text, timezone: text }));
      this.jobs.delete(job.spec.id);
      this.jobs.set(id, {
        ...job,
        spec: { ...job.spec, id, schedules, run: { ...job.spec.run, cmd: text } },
        runs: job.runs.map((run) => ({ ...run, id: text, exitStatus: undefined, message: text })),
      });
    }
    this.#publishOverview();
    return this;
  }

  /** Adds verdicts, as the client does. */
  #judge(): void {
    for (const [id, app] of this.apps) this.apps.set(id, withAppVerdict(app, NOW_MS));
    for (const [id, job] of this.jobs) this.jobs.set(id, withJobVerdict(job));
  }

  #publishOverview(): void {
    this.#judge();
    const head = <Row>(rows: readonly Row[]) => ({ total: rows.length, rows });
    const apps = [...this.apps.values()].sort(compareApps);
    const overview = toServicesOverview({
      apps: { ...head(apps), complete: apps.filter(({ ready, wanted }) => ready >= wanted).length },
      deployments: head(apps.flatMap(({ rollout, wanted }) => (rollout ? [{ rollout, done: 7, wanted }] : []))),
      jobs: head([...this.jobs.values()]),
      routes: head([{ key: 'https://shop.example.com/', app: '/shop/web', ready: 11 }]),
    });
    this.model.setServiceProblems({ total: 0, first: [], overview });
    this.frame();
  }

  #updateOf(topic: ServicesTopic): ServicesUpdate {
    this.#judge();
    if ('id' in topic)
      return topic.kind === 'app'
        ? detailUpdateOf(this.apps.get(topic.id))
        : jobDetailUpdate(
            this.jobs.get(topic.id),
            FRAMEWORK,
            null,
            this.jobs.get(topic.id)?.spec.run.array ? ARRAY_MEMBERS : [],
          );
    if (topic.kind === 'queue') return { kind: 'queue', rows: this.queue.map(queueRow), removed: 'others' };
    return topic.kind === 'apps'
      ? appListUpdate([...this.apps.values()], 'others', FRAMEWORK)
      : jobListUpdate([...this.jobs.values()], 'others', FRAMEWORK);
  }

  #tasks(): api.Task[] {
    const apps = [...this.apps.values()];
    const live = apps.flatMap(({ instances = [] }) => instances);
    const ended = [
      ...apps.flatMap(({ lastFailure }) => lastFailure ?? []),
      ...[...this.jobs.values()].flatMap(({ runs }) => runs),
    ];
    const taskOf = ({ taskId }: { readonly taskId: string }, state: 'TASK_RUNNING' | 'TASK_FAILED'): api.Task => ({
      framework_id: { value: FRAMEWORK },
      task_id: { value: taskId },
      state,
      since: NOW_MS / 1000 - 20,
    });
    return [...live.map((one) => taskOf(one, 'TASK_RUNNING')), ...ended.map((one) => taskOf(one, 'TASK_FAILED'))];
  }
}

const CRASH_LOOP = {
  summary: 'The command exits with status 3 within a second of each start.',
  remedy: 'Fix the command, or roll back.',
  commands: ['mesoctl app logs mail'],
  reasons: ['5 tasks failed in a row.'],
};

/** Each earlier version has half the memory of its successor. */
function detailUpdateOf(app: AppReport | undefined): ServicesUpdate {
  const history = app?.versions.map(
    (version, age) => ({ ...version, spec: { ...app.spec, mem: app.spec.mem / 2 ** age } }) as App,
  );
  const explanation = app?.state === 'failing' ? CRASH_LOOP : null;
  return appDetailUpdate(app, FRAMEWORK, { explanation, versions: describeVersions(history ?? []) });
}
