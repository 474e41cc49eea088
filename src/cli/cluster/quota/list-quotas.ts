/** Implements `quota list`: prints each role's guarantees, limits and usage. */

import { sh } from '../../../base/text/shell-word.js';
import { plainCellFormatContext } from '../../../views/fields/field.js';
import { readRoleSettings } from '../../../views/operations/role-settings.js';
import { chooseColumns, type ListFlags } from '../../shared/list/list-options.js';
import { ListTable } from '../../shared/list/list-table.js';
import { formatJsonOrYaml, type OutputFormat, resolveOutputFormat } from '../../shared/output/output-format.js';
import { loadModel } from '../../shared/sessions/load-model.js';
import { type ClusterSession, type SessionFlags, withSession } from '../../shared/sessions/session.js';
import { QUOTA_COLUMNS } from './quota-columns.js';
import { type QuotaRow, quotaRows, roleQuotasToJson, withSettings } from './quota-rows.js';
import { formatRunLimits, type RunLimitsJson } from './run-limits.js';

export type QuotaListFlags = SessionFlags &
  Pick<ListFlags, 'json' | 'columns' | 'no-header'> & { readonly output?: Exclude<OutputFormat, 'wide'> | undefined };

export function listQuotas(flags: QuotaListFlags): Promise<void> {
  chooseColumns(flags.columns, resolveOutputFormat(flags), QUOTA_COLUMNS);
  return withSession(flags, (session) => printQuotas(flags, session));
}

export async function printQuotas(flags: QuotaListFlags, session: ClusterSession): Promise<void> {
  const { console } = session;
  const format = resolveOutputFormat(flags);
  const model = await loadModel(session, ['ROLES'], 'the list of quotas');
  const view = model.tables.roles.open({ filter: '' });
  const known = view.window(0, Number.POSITIVE_INFINITY).map(({ role }) => role);
  const roles = withSettings(known, await readRoleSettings(session));
  const records = roleQuotasToJson(roles);
  if (records.length === 0) console.printMessage('No quotas: roles are limited only by fair sharing.');
  if (format === 'json' || format === 'yaml') await console.print(await formatJsonOrYaml(format, records));
  else if (records.length === 0) console.hint('Try: mesoctl quota set ROLE --limit cpus=8,mem=16G');
  else if (format === 'name') await console.print(`${records.map(({ role }) => role).join('\n')}\n`);
  else
    await printTable(
      quotaRows(roles),
      records.flatMap(({ run_limits = [] }) => run_limits),
      flags,
      session,
    );
}

async function printTable(
  rows: readonly QuotaRow[],
  runLimits: readonly RunLimitsJson[],
  flags: QuotaListFlags,
  { console }: ClusterSession,
): Promise<void> {
  const context = plainCellFormatContext(0);
  const hasNotes =
    flags.columns !== undefined ||
    rows.some(
      ({ borrowed, lent, preemptible, severity }) =>
        (lent ?? borrowed) !== undefined || preemptible || severity === 'bad',
    );
  const table = new ListTable(rows, context, {
    columns: chooseColumns(flags.columns, 'table', QUOTA_COLUMNS).filter(({ key }) => hasNotes || key !== 'note'),
    available: flags.columns === undefined ? console.columns : undefined,
    color: console.color,
  });
  const lines = [...(flags['no-header'] ? [] : [table.header()]), ...rows.map((row) => table.line(row, context))];
  if (runLimits.length > 0 && flags.columns === undefined && !flags['no-header'])
    lines.push('', 'Run limits:', ...runLimits.map((limits) => `  ${formatRunLimits(limits)}`));
  await console.print(`${lines.join('\n')}\n`);
  const unmet = rows.find(({ met }) => met !== undefined && met < 1);
  if (unmet !== undefined) console.hint(`\nNext: ${sh`mesoctl why role ${unmet.role}`}`);
}
