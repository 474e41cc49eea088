/** Headlines and summary texts for apps and jobs, shared by the web UI and `top`. Pure. */
import { formatCount, formatCountWithNoun, workloadName } from '../../../base/text/format.js';
import type { Severity } from '../rows.js';
import type { AppRow, JobRow } from './service-rows.js';

export const NO_SERVICES_MESSAGE = 'The built-in scheduler is not running. Start the masters with --services:';
export const START_SERVICES_COMMAND = 'mesoctl master start --services';
export const EXAMPLE_APP_COMMAND =
  "mesoctl app run hello --port http --health-http / -- 'python3 -m http.server $PORT'";
export const EXAMPLE_JOB_COMMAND = 'mesoctl job run once -- echo done';

interface AppCounts {
  readonly total: number;
  /** Number of apps whose desired instances are all ready. */
  readonly complete: number;
}

interface Headline {
  readonly title: string;
  readonly severity?: Severity;
  readonly lead?: string;
}

const MAX_NAMED_APPS = 2;

/** Builds the headline of the app list, which names the first few apps with problems. */
export function appListHeadline({ complete, rows, total }: AppCounts & { readonly rows: readonly AppRow[] }): Headline {
  if (total === 0) return { title: 'Apps' };
  const lead = readyAppsText({ complete, total });
  const withProblems = rows.filter(({ severity }) => severity === 'bad' || severity === 'waiting');
  const [worst] = withProblems;
  if (worst === undefined) return { title: complete === total ? 'All apps are running' : 'Apps', lead };
  const named = withProblems.slice(0, MAX_NAMED_APPS).map((row) => appHeadline(row).title);
  const more = withProblems.length - named.length;
  const title = `${named.join(', ')}${more > 0 ? `, and ${formatCount(more)} more` : ''}`;
  return { title, severity: worst.severity, lead };
}

export function readyAppsText({ complete, total }: AppCounts): string {
  return `${formatCount(complete)} of ${formatCountWithNoun(total, 'app')} ${complete === 1 ? 'has' : 'have'} all instances ready.`;
}

/**
 * Returns the state, followed by the verdict if that adds information, as in `failing (crash-loop)`. The state alone
 * would say `deploying` for a new app that keeps crashing.
 */
export function appStatusLabel({ state, verdict }: Pick<AppRow, 'state' | 'verdict'>): string {
  return [state, 'ready', 'stopped', 'stopping'].includes(verdict) ? state : `${state} (${verdict})`;
}

export function appHeadline(row: AppRow): Headline {
  const title = `${workloadName(row.key)} is ${appStatusLabel(row)}`;
  return { title, severity: row.severity, lead: `${readyInstancesText(row)}. ${row.note}` };
}

export function readyInstancesText({ ready, verdict, wanted }: AppRow): string {
  return `${formatCount(ready)} of ${formatCountWithNoun(wanted, 'instance')} ${verdict === 'completed' ? verdict : 'ready'}`;
}

/** Shortens an instance ID such as `shop_web.instance-7f3a...` to `7f3a2c91`. */
export function shortInstanceId(key: string): string {
  return key
    .slice(key.lastIndexOf('.') + 1)
    .replace(/^instance-/, '')
    .slice(0, 8);
}

export function jobStatusTitle({ key, last }: JobRow): string {
  return last === null ? `${workloadName(key)} has not run yet` : `${workloadName(key)}: last run ${last.state}`;
}

/** Describes a job that has no scheduled next run and only runs on demand. */
export function onDemandJobText({ isSuspended, schedule }: JobRow): string {
  if (!isSuspended && schedule.startsWith('after ')) return `The job runs ${schedule}.`;
  return isSuspended ? 'The job is suspended and runs only on demand.' : 'The job runs on demand.';
}
