/** What apps and jobs have of their own in a list, and wherever keys are about one of them. */
import { shellCommand } from '../../../base/text/shell-word.js';
import type { RowNews, ServicesNews } from '../../control/services-news.js';
import { completeText, FIRST_APP, FIRST_JOB } from '../../facts/app-words.js';
import type { Field } from '../../facts/field.js';
import { APP_FIELDS, JOB_FIELDS, type ListedApp, type ListedJob } from '../../facts/service-fields.js';
import type { AnyRow } from '../../model/table.js';
import type { Action, Effect, KeyHint, ScreenWorld } from './screen.js';
import { appActions, jobActions } from './service-actions.js';
import { appNote, whyApp, whyJob } from './service-facts.js';

export interface ServiceKind<R extends AnyRow> {
  readonly list: 'apps' | 'jobs';
  /** As the command line calls one. */
  readonly noun: 'app' | 'job';
  readonly title: string;
  readonly fields: readonly Field<R>[];
  /** What to do when there is nothing. */
  readonly empty: string;
  /** What `l` shows. */
  readonly log: KeyHint;
  /** Undefined: they tell of something else. */
  readonly rowsIn: (news: ServicesNews) => RowNews<R> | undefined;
  /** By which they are counted; undefined: not at all. */
  readonly stateOf: (row: R) => string | undefined;
  /** A sentence about all of them. */
  readonly lead?: (rows: readonly R[]) => string;
  /** As commands take it. */
  readonly argumentOf: (row: R) => string;
  /** In full, below the list. */
  readonly noteOf: (row: R, now: number) => string;
  /** `more`: lines that stand before the command which tells all. */
  readonly why: (row: R, now: number, more?: readonly string[]) => readonly string[];
  readonly actions: (row: R, world: ScreenWorld) => readonly Action[];
  readonly openLog: (row: R, world: ScreenWorld) => Effect;
}

export const APPS: ServiceKind<ListedApp> = {
  list: 'apps',
  noun: 'app',
  title: 'Apps',
  fields: APP_FIELDS,
  empty: `No apps yet. Try one: ${FIRST_APP}`,
  log: { key: 'l', label: 'log of the last failure' },
  rowsIn: (news) => (news.kind === 'apps' ? news : undefined),
  stateOf: ({ state }) => state,
  lead: (rows) =>
    completeText({ total: rows.length, complete: rows.filter(({ ready, wanted }) => ready >= wanted).length }),
  argumentOf: ({ key }) => key.slice(1),
  noteOf: appNote,
  why: whyApp,
  actions: (app, world) =>
    appActions(app, world, { kind: 'open-service', topic: { kind: 'app', id: app.key }, page: 'Versions' }),
  openLog: ({ failedTask, key }, world) =>
    openTask(world, failedTask, 'Log', `No task of ${key} has failed. Each of its instances has a log.`),
};

export const JOBS: ServiceKind<ListedJob> = {
  list: 'jobs',
  noun: 'job',
  title: 'Jobs',
  fields: JOB_FIELDS,
  empty: `No jobs yet. Try one: ${FIRST_JOB}`,
  log: { key: 'l', label: 'log of the last run' },
  rowsIn: (news) => (news.kind === 'jobs' ? news : undefined),
  stateOf: ({ last }) => last?.state,
  argumentOf: ({ key }) => key,
  noteOf: ({ note }) => note,
  why: whyJob,
  actions: (job, world) => jobActions(job, job.last ?? undefined, world),
  openLog: ({ key, last }, world) =>
    openTask(world, last?.task ?? '', 'Log', last === null ? `${key} has not run yet.` : 'Its last run has no task.'),
};

export function showCommandOf<R extends AnyRow>({ argumentOf, noun }: ServiceKind<R>, row: R): string {
  return shellCommand(['mesoctl', noun, 'show', argumentOf(row)]);
}

/** `key`: of a task's row; '': there is none, and `otherwise` is said. */
export function openTask({ model }: ScreenWorld, key: string, tab: 'Facts' | 'Log', otherwise: string): Effect {
  if (key === '') return { kind: 'say', text: otherwise };
  if (model.tables.tasks.get(key) === undefined) {
    const command = shellCommand(['mesoctl', 'task', 'logs', key.slice(key.indexOf('/') + 1)]);
    return { kind: 'say', text: `The master does not know its task now. Try: ${command}` };
  }
  return { kind: 'open', subject: { table: 'tasks', key }, tab };
}
