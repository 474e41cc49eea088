/** Implements `usage`. */
import { isUnknownCall, MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { parseDuration } from '../../../base/text/duration.js';
import type { OperatorClient } from '../../../client/operator-client.js';
import {
  describeUnreportedAgents,
  firstDayOf,
  formatHours,
  formatUsageCsv,
  toUsageRows,
  USAGE_COLUMNS,
} from '../../../views/fields/cluster/usage.js';
import type { GetUsage } from '../../../wire/gen/mesoctl-usage.js';
import { DAY_MS, isDay, validateUsageQuery } from '../../../wire/usage.js';
import { formatJsonOrYaml } from '../../shared/output/output-format.js';
import { formatTable } from '../../shared/output/table.js';
import { type ClusterSession, withinTimeout } from '../../shared/sessions/session.js';

interface UsageRequest {
  readonly query: GetUsage;
  readonly format: 'table' | 'csv' | 'json' | 'yaml';
}

interface UsageFlags extends Pick<GetUsage, 'role' | 'until'> {
  readonly by: string;
  readonly since: string;
  readonly json?: boolean | undefined;
  readonly output?: UsageRequest['format'] | undefined;
}

/** Converts the flags to a usage query and an output format. Throws BAD_INPUT. */
export function parseUsageFlags({ by, json, output, role, since, until }: UsageFlags, nowMs: number): UsageRequest {
  const format = output ?? (json ? 'json' : 'table');
  if (json && format !== 'json') throw new MesoError('BAD_INPUT', `--json cannot be combined with -o ${format}`);
  const names = by.split(',').map((name) => name.trim());
  const query = { by: [...new Set(names)], role, since: parseSince(since, nowMs), until };
  const invalid = validateUsageQuery(query);
  if (invalid !== undefined) throw new MesoError('BAD_INPUT', invalid.message);
  return { query, format };
}

function parseSince(text: string, nowMs: number): string {
  if (isDay(text)) return text;
  const ms = parseDuration(text);
  if (isRejection(ms) || ms <= 0 || ms % DAY_MS !== 0)
    throw new MesoError('BAD_INPUT', '--since must be a day such as 2026-01-31, or whole days such as 1d or 30d');
  return firstDayOf(ms / DAY_MS, nowMs);
}

export async function printUsage(
  { format, query }: UsageRequest,
  { client, console, timeoutMs }: ClusterSession<Pick<OperatorClient, 'callExtension'>>,
): Promise<void> {
  const { usage } = await withinTimeout(timeoutMs, 'the usage', (signal) =>
    client.callExtension({ type: 'GET_USAGE', get_usage: query }, { signal }),
  ).catch((cause: unknown) => {
    if (!isUnknownCall(cause)) throw cause;
    throw new MesoError('REFUSED', 'the leading master is too old to record usage. Upgrade the masters', { cause });
  });
  const { by = [], since, until = 'today' } = query;
  const rows = toUsageRows(usage?.totals, by);
  const warning = usage && describeUnreportedAgents(usage);
  if (warning !== undefined) console.printMessage(`mesoctl: warning: ${warning}`);
  if (format === 'csv') return console.print(formatUsageCsv(rows, by));
  if (format !== 'table') {
    const records = rows.map(({ hours, names }) => ({
      ...Object.fromEntries(by.map((name, at) => [name, names[at] || null])),
      ...hours,
    }));
    return console.print(await formatJsonOrYaml(format, records));
  }
  if (rows.length === 0) return console.printMessage(`No usage was recorded from ${since} to ${until}.`);
  const heads = USAGE_COLUMNS.map(({ heading }) => ({ head: heading.toUpperCase(), align: 'right' as const }));
  const cells = rows.map(({ hours, names }) => [...names, ...USAGE_COLUMNS.map(({ key }) => formatHours(hours[key]))]);
  await console.print(`${formatTable([...by.map((name) => name.toUpperCase()), ...heads], cells).join('\n')}\n`);
  console.hint(`\nFrom ${since} to ${until}, in UTC.`);
}
