/**
 * Table fields of projects, releases, apps, jobs, instances, runs and versions. `top` sorts and filters by the
 * `*_FIELDS`, with the same default order as the web UI. List commands print the `*_COLUMNS`; scripts rely on their
 * keys, order and values.
 */
import { shallowMerge } from '../../../base/merged.js';
import {
  formatAge,
  formatCount,
  formatElapsedMs,
  formatPercent,
  subjectName,
  workloadName,
} from '../../../base/text/format.js';
import { APP_STATE_SORT_RANKS, rankOfApp } from '../../../services/api/app-order.js';
import type { AppReport, JobReport } from '../../../services/api/reports.js';
import { replaceControlChars } from '../../text/width.js';
import {
  type CellFormatContext,
  type Column,
  column,
  type Field,
  type FieldKind,
  field,
  problemsFirstSortField,
  severityField,
  textColumn,
} from '../field.js';
import type { Severity } from '../rows.js';
import { oldestVersionUnixSeconds } from './app.js';
import { appRollout, appRow, jobRow } from './app-rows.js';
import { shortInstanceId } from './headlines.js';
import { earlierSuccessCount, scheduleText } from './job.js';
import { describeReleaseAction, type ProjectRow, type ReleaseRow } from './project-rows.js';
import type {
  AppRow,
  AppVersion,
  InstanceRow,
  JobRow,
  ListedProject,
  QueueRow,
  RolloutControlAction,
  RunRow,
} from './service-rows.js';
import { TRAFFIC_MEASURES } from './traffic.js';

/** An app row with the extra data that confirmation prompts need, because actions can also start from the list. */
export interface ListedApp extends AppRow {
  readonly rank: number;
  readonly steps: readonly RolloutControlAction[];
  /** Whether a deployment is in progress. If so, another change is rejected unless it is forced. */
  readonly isLocked: boolean;
  readonly hasOlderVersions: boolean;
  /** Address of one ready instance. Empty if there is none. */
  readonly address: string;
  /** Row key of the task in `failure`. Empty if there is none. */
  readonly failedTask: string;
  readonly createdAt: number;
  /** The project under which `top` groups this row, and the sort rank of that project's most severe row. */
  readonly group?: { readonly name: string; readonly rank: number };
  /** Set if the row stands for a project. */
  readonly project?: ListedProject;
}

export interface ListedJob extends JobRow {
  readonly note: string;
  /** Succeeded and total members of the last run, such as `7/10`. Empty unless the run is an array or gang. */
  readonly succeeded: string;
}

export interface ListedRun extends RunRow {
  /** 0-based index in the scheduler's order: active runs first, then newest first. */
  readonly index: number;
}

export interface ListedVersion extends AppVersion {
  readonly key: string;
  readonly severity: Severity;
  readonly note: string;
  readonly isCurrent: boolean;
}

export function toListedApp(report: AppReport, frameworkId: string | undefined): ListedApp {
  const { addresses, deployments, lastFailure, versions } = report;
  return shallowMerge(appRow(report), {
    rank: rankOfApp(report),
    steps: appRollout(report)?.steps ?? [],
    isLocked: deployments.length > 0,
    hasOlderVersions: versions.length > 1,
    address: addresses[0] ?? '',
    createdAt: oldestVersionUnixSeconds(report),
    failedTask: lastFailure === undefined || frameworkId === undefined ? '' : `${frameworkId}/${lastFailure.taskId}`,
  });
}

/** Returns a row for the project, followed by those of its apps. */
export function toProjectGroup(project: ListedProject, apps: readonly ListedApp[]): readonly ListedApp[] {
  const rank =
    project.severity === 'bad' || project.state === 'down'
      ? 0
      : APP_STATE_SORT_RANKS[project.state === 'stopped' ? 'suspended' : project.state];
  const group = { name: project.key, rank: Math.min(rank, ...apps.map((app) => app.rank)) };
  const note = project.note || `Release ${project.release}.`;
  return [{ ...NO_APP, ...project, note, project, rank }, ...apps].map((row) => ({ ...row, group }));
}

const NO_APP = {
  cpus: 0,
  memMb: 0,
  failure: null,
  steps: [],
  isLocked: false,
  hasOlderVersions: false,
  address: '',
  failedTask: '',
  createdAt: 0,
};

export function toListedJob(report: JobReport, frameworkId: string | undefined): ListedJob {
  const row = jobRow(report, frameworkId);
  const [run] = report.runs;
  const earlier = run === undefined ? 0 : earlierSuccessCount(run);
  const succeeded =
    run?.members === undefined ? '' : `${earlier + run.members.succeeded}/${earlier + run.members.total}`;
  return { ...row, note: row.last?.note ?? '', succeeded };
}

/** During a rollout, prefixes the instance's note with whether it runs the old or the new version. */
export function withRolloutVersionNote(instance: InstanceRow, isChanging: boolean): InstanceRow {
  const { isOld, note } = instance;
  return isChanging
    ? { ...instance, note: `${isOld ? 'old' : 'new'} version${note === '' ? '' : `: ${note}`}` }
    : instance;
}

export function toListedVersion(version: AppVersion, index: number): ListedVersion {
  return {
    ...version,
    key: version.version,
    severity: 'normal',
    note: [...new Set([version.change, version.message])].filter(Boolean).join('; '),
    isCurrent: index === 0,
  };
}

/** Defines the free-text NOTE column, which comes last and takes the remaining width. */
function noteColumn<R>(value: (row: R) => string, more: Partial<Column<R>> = {}): Field<R> {
  return column('note', 'text', value, {
    aliases: ['why', 'reason'],
    priority: 5,
    width: 15,
    maxWidth: 80,
    isProse: true,
    text: (row) => replaceControlChars(value(row)),
    ...more,
  });
}

function stateColumn<R>(
  value: (row: R) => string | undefined,
  more: { heading?: string; enumValues?: string[] } = {},
): Field<R> {
  return column('state', 'text', (row) => value(row)?.toUpperCase(), { priority: 1, width: 9, isState: true, ...more });
}

function hostColumn<R extends { readonly host: string }>(): Field<R> {
  return column('agent', 'text', ({ host }) => host, {
    aliases: ['host'],
    priority: 4,
    width: 8,
    maxWidth: 24,
    isMachine: true,
  });
}

export const APP_FIELDS: readonly Field<ListedApp>[] = [
  field('problem', 'problem', ({ rank }) => rank, {
    // Within a rank, projects come first, each with its apps.
    sortValue: ({ group, project, rank }) =>
      group ? `${group.rank} ${group.name} ${project ? '' : rank}` : `${rank}~`,
  }),
  column('app', 'text', ({ key }) => key, {
    aliases: ['id', 'name'],
    priority: 1,
    width: 12,
    maxWidth: 48,
    isFlexible: true,
    alternateValue: ({ key }) => subjectName('app', key),
    text: ({ group, key, project }, { asTree }) =>
      replaceControlChars(project ? `project ${key}` : `${group && asTree ? '  ' : ''}${workloadName(key)}`),
  }),
  stateColumn(({ state }) => state, {
    enumValues: [...Object.keys(APP_STATE_SORT_RANKS), 'down', 'stopped'].map((state) => state.toUpperCase()),
  }),
  column('ready', 'number', ({ ready }) => ready, {
    priority: 2,
    width: 5,
    text: ({ ready, wanted }) => `${formatCount(ready)}/${formatCount(wanted)}`,
  }),
  field('wanted', 'number', ({ wanted }) => wanted, { aliases: ['instances'] }),
  column('cpu', 'number', ({ cpus, project }) => (project ? undefined : cpus), {
    heading: 'CPU EACH',
    aliases: ['cpus'],
    priority: 7,
    width: 4,
    isWide: true,
  }),
  column('mem', 'size', ({ memMb, project }) => (project ? undefined : memMb), {
    heading: 'MEM EACH',
    aliases: ['memory'],
    priority: 6,
    width: 5,
    isWide: true,
  }),
  column('address', 'text', ({ address }) => address, { priority: 8, width: 7, isWide: true }),
  column('changed', 'age', ({ changedAt }) => changedAt, { aliases: ['age', 'since'], priority: 3, width: 5 }),
  column('verdict', 'text', ({ verdict }) => verdict, { priority: 4, width: 7 }),
  ...TRAFFIC_MEASURES.map(({ heading, key, kind, text, value }) =>
    column<ListedApp>(key, kind, ({ traffic }) => value(traffic), {
      heading: heading.toUpperCase(),
      priority: key === 'failed' ? 4 : 6,
      width: 5,
      isOptional: true,
      text: ({ traffic }) => text(traffic),
    }),
  ),
  noteColumn(({ failure, note }) => (note !== '' || failure === null ? note : `Last failure: ${failure.text}`), {
    isFlexible: true,
  }),
  severityField,
];

/** Defines a column of a list command, which is as narrow as its values and its heading allow. */
function listColumn<R>(
  key: string,
  kind: FieldKind,
  priority: number,
  value: Field<R>['value'],
  more: Partial<Column<R>> = {},
): Column<R> {
  return column(key, kind, value, { priority, width: (more.heading ?? key).length, ...more });
}

const NAME = { isFlexible: true, maxWidth: 60 } as const;

function usedColumns<R extends Pick<AppRow, 'used'>>(): readonly Column<R>[] {
  return [
    listColumn('cpu_used', 'number', 6, ({ used }) => used && Number(used.cpus.toFixed(2)), { heading: 'CPU USED' }),
    listColumn('mem_used', 'size', 6, ({ used }) => used && Math.ceil(used.workingSetMb ?? used.memMb), {
      heading: 'MEM USED',
    }),
  ];
}

function labelColumn<R extends Pick<JobRow, 'label'>>(): Field<R> & Column<R> {
  return column<R>('label', 'text', ({ label }) => label, {
    text: ({ label = '' }) => replaceControlChars(label),
    priority: 2,
    width: 5,
    maxWidth: 24,
    isOptional: true,
  });
}

export const APP_COLUMNS: readonly Column<ListedApp>[] = [
  listColumn('app', 'text', 1, ({ key }) => workloadName(key), NAME),
  listColumn('state', 'text', 1, ({ state }) => state, { isState: true }),
  listColumn('ready', 'number', 1, ({ ready, wanted }) => `${ready}/${wanted}`),
  listColumn('cpus', 'number', 4, ({ cpus, wanted }) => cpus * wanted, { heading: 'CPU' }),
  listColumn('mem', 'size', 3, ({ memMb, wanted }) => memMb * wanted),
  listColumn('address', 'text', 2, ({ address }) => address),
  listColumn('age', 'age', 5, ({ createdAt }) => createdAt),
  listColumn('verdict', 'text', 2, ({ verdict }) => verdict, { isState: true }),
  ...usedColumns<ListedApp>(),
];

export const PROJECT_COLUMNS: readonly Column<ProjectRow>[] = [
  listColumn('project', 'text', 1, ({ name }) => name, NAME),
  listColumn('verdict', 'text', 1, ({ verdict }) => verdict.code, { isState: true }),
  listColumn('ready', 'number', 1, ({ ready, wanted }) => `${ready}/${wanted}`),
  listColumn('services', 'number', 4, ({ services }) => services.length),
  listColumn('release', 'number', 2, ({ release }) => String(release.number)),
  listColumn('state', 'text', 2, ({ release }) => release.state),
  listColumn('age', 'age', 3, ({ release }) => Date.parse(release.created_at) / 1000),
  listColumn('modified', 'text', 5, ({ modified }) => (modified ? 'yes' : 'no')),
];

export const RELEASE_COLUMNS: readonly Column<ReleaseRow>[] = [
  listColumn('release', 'number', 1, ({ key }) => key),
  listColumn('action', 'text', 1, (release) => describeReleaseAction(release)),
  listColumn('state', 'text', 1, ({ state }) => state, { isState: true }),
  listColumn('age', 'age', 2, ({ created_at }) => Date.parse(created_at) / 1000),
  listColumn('by', 'text', 3, ({ by }) => by),
  listColumn('note', 'text', 1, ({ note }) => note, { isFlexible: true, isProse: true, maxWidth: 200 }),
];

export const JOB_COLUMNS: readonly Column<ListedJob & { readonly report: JobReport }>[] = [
  textColumn('job', 1, ({ key }, { isTerminal }) => (isTerminal ? workloadName(key) : key), NAME),
  listColumn('last', 'text', 1, ({ last }) => last?.state, { heading: 'LAST RUN', isState: true }),
  listColumn('ended', 'age', 3, ({ last }) => last?.at, { heading: 'AGE' }),
  listColumn('next', 'left', 2, ({ nextAt }) => nextAt ?? undefined, { heading: 'NEXT IN', text: nextRunText }),
  textColumn('schedule', 4, (job, { isTerminal }) => scheduleText(job.report.spec, isTerminal ? workloadName : String)),
  listColumn('succeeded', 'text', 5, ({ succeeded }) => succeeded),
  listColumn('verdict', 'text', 3, ({ verdict }) => verdict),
  listColumn('owner', 'text', 2, ({ owner }) => owner),
  ...usedColumns<ListedJob>(),
  labelColumn(),
];

const QUEUE_PLAN_COLUMNS = [
  column<QueueRow>('usage', 'number', ({ usagePercent }) => usagePercent ?? undefined, {
    priority: 7,
    width: 5,
    text: ({ usagePercent }) => (usagePercent === null ? '-' : `${usagePercent}%`),
  }),
  column<QueueRow>('starts', 'left', ({ startsBy }) => startsBy ?? undefined, {
    priority: 4,
    width: 9,
    heading: 'STARTS IN',
    text: ({ startsBy }, context) => nextRunText({ nextAt: startsBy }, context),
  }),
];

/** Describes the tasks that a run has placed. */
const ACTIVITY_COLUMNS = [
  column<QueueRow>('gpus', 'number', ({ gpus }) => gpus, {
    text: ({ gpus }) => String(gpus || ''),
    priority: 2,
    width: 4,
    isOptional: true,
  }),
  column<QueueRow>('gpu_used', 'share', ({ gpuUtilization }) => gpuUtilization ?? undefined, {
    priority: 2,
    width: 8,
    heading: 'GPU USED',
    isOptional: true,
    text: ({ gpuUtilization, gpus }) =>
      gpus === 0 ? '' : gpuUtilization === null ? '-' : formatPercent(gpuUtilization),
  }),
  column<QueueRow>('hosts', 'text', ({ hosts }) => hosts, {
    text: ({ hosts }) => replaceControlChars(hosts),
    priority: 4,
    width: 12,
    maxWidth: 24,
    isOptional: true,
  }),
  column<QueueRow>('ends', 'left', ({ endsBy }) => endsBy ?? undefined, {
    priority: 4,
    width: 7,
    heading: 'ENDS IN',
    isOptional: true,
    text: ({ endsBy }, { now }) => (endsBy === null ? '' : formatAge(endsBy - now)),
  }),
];

export const QUEUE_COLUMNS: readonly Column<QueueRow>[] = [
  listColumn('pos', 'number', 1, ({ position }) => position?.toString()),
  textColumn('run', 1, ({ name }, { isTerminal }) => (isTerminal ? workloadName(name) : name), { isState: true }),
  listColumn('role', 'text', 2, ({ role }) => role),
  listColumn('by', 'text', 4, ({ account }) => account),
  listColumn('priority', 'number', 5, ({ priority }) => String(priority)),
  listColumn('needs', 'text', 6, ({ needs }) => needs),
  listColumn('waited', 'age', 3, ({ since }) => since),
  listColumn('reason', 'text', 1, ({ note }) => note, { isFlexible: true, width: 45 }),
  ...QUEUE_PLAN_COLUMNS,
  labelColumn(),
];

/** The columns of `job queue --all`. On a narrow terminal, who holds the GPUs matters more than why a run waits. */
export const ALL_RUNS_COLUMNS: readonly Column<QueueRow>[] = [
  ...QUEUE_COLUMNS.filter(({ key }) => key === 'run'),
  labelColumn(),
  listColumn('state', 'text', 1, ({ state }) => state),
  listColumn('role', 'text', 5, ({ role }) => role),
  listColumn('by', 'text', 1, ({ account }) => account),
  ...ACTIVITY_COLUMNS,
  listColumn('needs', 'text', 6, ({ needs }) => needs),
  listColumn('age', 'age', 5, ({ since }) => since),
  listColumn('reason', 'text', 7, ({ note }) => note, { isFlexible: true, isProse: true, width: 20 }),
];

function nextRunText({ nextAt }: Pick<JobRow, 'nextAt'>, { now }: CellFormatContext): string {
  return formatAge(nextAt === null ? undefined : nextAt - now);
}

export const JOB_FIELDS: readonly Field<ListedJob>[] = [
  field('problem', 'problem', ({ severity }) => Number(severity !== 'bad')),
  column('job', 'text', ({ key }) => workloadName(key), {
    alternateValue: ({ key }) => key,
    aliases: ['id', 'name'],
    priority: 1,
    width: 12,
    maxWidth: 48,
    isFlexible: true,
  }),
  labelColumn(),
  stateColumn(({ last }) => last?.state, { heading: 'LAST RUN' }),
  column('ago', 'age', ({ last }) => last?.at, { aliases: ['age', 'since'], priority: 3, width: 5 }),
  column('next', 'left', ({ nextAt }) => nextAt ?? undefined, {
    heading: 'NEXT IN',
    priority: 2,
    width: 7,
    text: nextRunText,
  }),
  column('schedule', 'text', ({ schedule }) => schedule, { priority: 4, width: 12, maxWidth: 40, isProse: true }),
  field('owner', 'text', ({ owner }) => owner),
  field('verdict', 'text', ({ verdict }) => verdict),
  noteColumn(({ note }) => note),
  severityField,
];

export const INSTANCE_FIELDS: readonly Field<InstanceRow>[] = [
  problemsFirstSortField(({ since }) => since),
  column('member', 'text', ({ member }) => member, {
    text: ({ member = '' }) => member,
    priority: 1,
    width: 6,
    maxWidth: 32,
    isOptional: true,
  }),
  column('leader', 'text', ({ isLeader }) => (isLeader ? 'yes' : undefined), {
    text: ({ isLeader }) => (isLeader ? 'yes' : ''),
    priority: 1,
    width: 6,
    isOptional: true,
  }),
  column('instance', 'text', ({ key }) => shortInstanceId(key), { aliases: ['id'], priority: 1, width: 8 }),
  stateColumn(({ state }) => state),
  hostColumn(),
  column('address', 'text', ({ address }) => address, { priority: 6, width: 7, isWide: true }),
  column('since', 'age', ({ since }) => since, { aliases: ['age'], priority: 2, width: 5 }),
  noteColumn(({ note }) => note),
  severityField,
];

export const RUN_FIELDS: readonly Field<ListedRun>[] = [
  // Strip the job name, with which every run ID starts.
  column('run', 'text', ({ key, member }) => (member ? `- ${member}` : key.slice(key.lastIndexOf('.') + 1)), {
    aliases: ['id'],
    priority: 1,
    width: 12,
    maxWidth: 48,
    isFlexible: true,
  }),
  stateColumn(({ state }) => state),
  column('ago', 'age', ({ at, member }) => (member ? undefined : at), {
    aliases: ['age', 'since'],
    priority: 2,
    width: 5,
  }),
  column('took', 'number', secondsOf, {
    priority: 3,
    width: 5,
    text: (run) => {
      const seconds = secondsOf(run);
      return seconds === undefined ? '-' : formatElapsedMs(1000 * seconds);
    },
  }),
  hostColumn(),
  noteColumn(({ note }) => note),
  field('index', 'number', ({ index }) => index, { isHidden: true }),
  severityField,
];

export const QUEUE_FIELDS: readonly Field<QueueRow>[] = [
  field('problem', 'problem', ({ index, severity }) => (severity === 'bad' ? -1 : index)),
  column('pos', 'number', ({ position }) => position ?? undefined, { priority: 2, width: 3 }),
  column('run', 'text', ({ name }) => workloadName(name), {
    alternateValue: ({ name }) => name,
    aliases: ['id', 'job', 'name'],
    priority: 1,
    width: 12,
    maxWidth: 48,
    isFlexible: true,
  }),
  labelColumn(),
  column('state', 'text', ({ state }) => state.toUpperCase(), { priority: 3, width: 8 }),
  column('role', 'text', ({ role }) => role, { priority: 4, width: 4, maxWidth: 20 }),
  column('by', 'text', ({ account }) => account, { priority: 2, width: 4, maxWidth: 20 }),
  column('priority', 'number', ({ priority }) => priority, { priority: 6, width: 8 }),
  column('needs', 'text', ({ needs }) => needs, { priority: 8, width: 12, maxWidth: 40, isWide: true }),
  ...ACTIVITY_COLUMNS,
  column('waited', 'age', ({ since }) => since, { heading: 'AGE', aliases: ['age', 'since'], priority: 3, width: 6 }),
  ...QUEUE_PLAN_COLUMNS,
  noteColumn(({ note }) => note, { heading: 'REASON' }),
  severityField,
];

function secondsOf({ endedAt, startedAt }: RunRow): number | undefined {
  return endedAt === null || startedAt === null ? undefined : endedAt - startedAt;
}

export const VERSION_FIELDS: readonly Field<ListedVersion>[] = [
  column('version', 'number', ({ number }) => number, {
    priority: 1,
    width: 11,
    text: ({ isCurrent, number }) => `v${number}${isCurrent ? ' current' : ''}`,
  }),
  column('age', 'age', ({ at }) => at, { priority: 2, width: 5 }),
  column('by', 'text', ({ by }) => by, { priority: 3, width: 6, maxWidth: 20 }),
  noteColumn(({ note }) => note, { heading: 'CHANGE' }),
];
