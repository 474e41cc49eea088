/** Describes a request to the services port for the audit log. Bodies may hold secrets, so a line has only the path, known flags and ids. Pure. */
import type { AuditLine } from '../../http/audit/auditor.js';
import type { Exchange } from '../../http/exchange.js';

const FLAGS = ['dryRun', 'force', 'scale', 'stopCurrentJobRuns', 'volumes', 'wipe'];
const MAX_CHARS = 400;
const MAX_IDS = 20;

/** Builds the audit line for a request. `ids` lists the apps, groups or jobs that it changes, if already known. */
export function buildAuditLine(exchange: Exchange, ids: readonly string[] = []): AuditLine {
  const { method, path, query } = exchange;
  const flags = FLAGS.filter((name) => query.get(name)?.toLowerCase() === 'true').map((name) => `${name}=true`);
  const more = ids.length > MAX_IDS ? [`and ${ids.length - MAX_IDS} more`] : [];
  return {
    event: 'request',
    action: `${method} ${path.slice(0, MAX_CHARS)}${flags.length === 0 ? '' : `?${flags.join('&')}`}`,
    object: [...ids.slice(0, MAX_IDS).map((id) => id.slice(0, MAX_CHARS)), ...more].join(' ') || undefined,
    forwarded_for: exchange.header('x-forwarded-for')?.slice(-MAX_CHARS),
  };
}
