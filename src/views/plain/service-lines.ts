/** Renders the overview of apps and jobs as sentences, for `top --once` and for screen readers. Pure. */

import { formatAge, formatCount, workloadName } from '../../base/text/format.js';
import { replaceControlChars } from '../../base/text/sanitize.js';
import { appStatusLabel, readyInstancesText } from '../fields/services/headlines.js';
import type { JobRow, OverviewList, ServicesOverview } from '../fields/services/service-rows.js';
import { trafficText } from '../fields/services/traffic.js';

const MAX_ALIGNED_WIDTH = 32;

/** `now` is in Unix seconds. Returns no lines for a cluster without apps and jobs. */
export function serviceOverviewLines(
  overview: ServicesOverview | undefined,
  now: number,
  isTerminal = true,
): readonly string[] {
  if (overview === undefined) return [];
  const { apps, deployments, jobs, projects, routes } = overview;
  const nameOf = (id: string) => (isTerminal ? workloadName(id) : id);
  return [
    ...listLines('projects', projects, ({ release, state }) => `${state}, release #${release}`),
    ...listLines(
      'apps',
      apps,
      (app) => [appStatusLabel(app), readyInstancesText(app), trafficText(app.traffic)].filter(Boolean).join(', '),
      nameOf,
    ),
    ...listLines('deployments', deployments, ({ done, text, wanted }) => `${done} of ${wanted} done. ${text}`, nameOf),
    ...listLines('jobs', jobs, (job) => jobText(job, now), nameOf),
    ...listLines('routes', routes, ({ app, ready }) => `to ${nameOf(app)}, ${formatCount(ready)} ready`),
  ].map((line) => replaceControlChars(line));
}

function listLines<Row extends { readonly key: string }>(
  title: string,
  { rows, total }: OverviewList<Row>,
  describe: (row: Row) => string,
  nameOf = (key: string) => key,
): readonly string[] {
  if (total === 0) return [];
  const width = Math.min(MAX_ALIGNED_WIDTH, Math.max(...rows.map(({ key }) => nameOf(key).length)));
  return [
    `${title}: ${formatCount(total)}`,
    ...rows.map((row) => `  ${nameOf(row.key).padEnd(width)}  ${describe(row)}`),
    ...(total > rows.length ? [`  and ${formatCount(total - rows.length)} more`] : []),
  ];
}

function jobText({ last, nextAt }: JobRow, now: number): string {
  const next = nextAt === null ? '' : `, next run in ${formatAge(nextAt - now)}`;
  return `${last === null ? 'has not run yet' : `last run ${last.state}`}${next}`;
}
