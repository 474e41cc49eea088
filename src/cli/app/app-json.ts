/** Formats apps as table rows and as JSON records (docs/schemas/app-list.json). */

import { formatAgeSince, formatMegabytes, formatScalar } from '../../base/text/format.js';
import { compareApps } from '../../services/api/app-order.js';
import type { AppReport } from '../../services/api/reports.js';
import { type Column, sanitizeCell } from '../../views/fields/field.js';
import type { Severity } from '../../views/fields/rows.js';
import { oldestVersionUnixSeconds, severityOfApp } from '../../views/fields/services/app.js';
import { appDisplayName } from '../../views/fields/services/app-name.js';

export interface AppRow {
  readonly severity: Severity;
  readonly report: AppReport;
}

/** Returns the rows sorted with problems first, then by name. */
export function appRows(reports: readonly AppReport[]): readonly AppRow[] {
  return reports.toSorted(compareApps).map((report) => ({ severity: severityOfApp(report), report }));
}

export const APP_COLUMNS: readonly Column<AppRow>[] = [
  column('app', 'APP', 'left', 1, ({ id }) => sanitizeCell(appDisplayName(id)), { isFlexible: true, maxWidth: 60 }),
  column('state', 'STATE', 'left', 1, ({ state }) => state, { isState: true }),
  column('ready', 'READY', 'right', 1, ({ ready, wanted }) => `${ready}/${wanted}`),
  column('cpus', 'CPU', 'right', 4, ({ spec, wanted }) => formatScalar(spec.cpus * wanted)),
  column('mem', 'MEM', 'right', 3, ({ spec, wanted }) => formatMegabytes(spec.mem * wanted)),
  column('address', 'ADDRESS', 'left', 2, ({ addresses }) => addressText(addresses)),
  {
    ...column('age', 'AGE', 'right', 5, () => ''),
    text: ({ report }, { now }) => formatAgeSince(oldestVersionUnixSeconds(report), now),
  },
];

function column(
  key: string,
  heading: string,
  align: 'left' | 'right',
  priority: number,
  text: (report: AppReport) => string,
  more: Partial<Column<AppRow>> = {},
): Column<AppRow> {
  return { key, heading, align, priority, width: heading.length, text: ({ report }) => text(report), ...more };
}

function addressText([first]: readonly string[]): string {
  return first ?? '-';
}

export function appToJson(report: AppReport): Readonly<Record<string, unknown>> {
  const { by, id, problem, ready, rollout, spec, state, version, wait, wanted } = report;
  return {
    id,
    state,
    wanted,
    ready,
    cpus: spec.cpus,
    mem_mb: spec.mem,
    addresses: report.addresses,
    version,
    created_at: new Date(oldestVersionUnixSeconds(report) * 1000).toISOString(),
    deployments: report.deployments,
    rollout: rollout?.state ?? null,
    waiting: wait?.count ?? 0,
    changed_by: by?.principal ?? null,
    message: by?.message ?? null,
    last_failure: failureRecord(report),
    problem:
      problem === undefined ? null : { code: problem.code, summary: problem.summary, cause: problem.cause ?? null },
  };
}

function failureRecord({ lastFailure }: AppReport): unknown {
  if (lastFailure === undefined) return null;
  const { at, host, message, state, taskId } = lastFailure;
  return { task: taskId, state, message, host, at: new Date(at).toISOString() };
}
