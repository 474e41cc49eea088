/** Implements `mesoctl migrate check`: prints the report, and exits with 0 only if everything is supported. */

import { existsSync } from 'node:fs';
import { MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { systemClock } from '../../../base/system/clock.js';
import { parseAddresses } from '../../../net/address.js';
import { parseTimeoutFlag } from '../../shared/args/client-flags.js';
import { type Console, openConsole } from '../../shared/output/console.js';
import { formatJsonOrYaml, type OutputFormat, resolveOutputFormat } from '../../shared/output/output-format.js';
import { Progress } from '../../shared/output/progress.js';
import { withinTimeout } from '../../shared/sessions/session.js';
import { HttpMesosDocuments } from './live-documents.js';
import { buildCurlDownloadCommand, type MesosDocumentSource } from './mesos-documents.js';
import { canMigrateCluster, migrationReportToJson } from './migration-record.js';
import { buildMigrationReport } from './migration-report.js';
import { formatMigrationReport } from './migration-text.js';
import { SavedDocuments } from './saved-documents.js';

export interface MigrateCheckFlags {
  readonly output?: Exclude<OutputFormat, 'wide' | 'name'> | undefined;
  readonly json: boolean;
  readonly quiet?: boolean | undefined;
  readonly timeout: string;
}

/** Exit status for an unsupported cluster, the same as for REFUSED. */
const UNSUPPORTED_STATUS = 6;

/** Runs `migrate check` and returns the exit status. */
export async function runMigrateCheck(
  location: string,
  flags: MigrateCheckFlags,
  console: Console = openConsole({ quiet: flags.quiet }),
): Promise<number> {
  const format = resolveOutputFormat(flags);
  const timeoutMs = parseTimeoutFlag(flags.timeout);
  const documents = openDocuments(location, timeoutMs);
  const progress = new Progress(console, `Reading ${documents.source}`, () => systemClock.now().unixMs);
  try {
    const report = await withinTimeout(timeoutMs, `the state of ${documents.source}`, (signal) =>
      buildMigrationReport(documents, { progress, signal }),
    );
    progress.end();
    const isData = format === 'json' || format === 'yaml';
    await console.print(
      isData ? await formatJsonOrYaml(format, migrationReportToJson(report)) : formatMigrationReport(report, console),
    );
    return canMigrateCluster(report) ? 0 : UNSUPPORTED_STATUS;
  } finally {
    progress.end();
  }
}

/** `source` is a list of master addresses, a directory of documents, or a saved `/state` file. Throws BAD_INPUT. */
function openDocuments(source: string, timeoutMs: number): MesosDocumentSource {
  if (existsSync(source)) return new SavedDocuments(source);
  // Do not quote the argument in the error, because it may contain a password.
  if (source.includes('@')) throw unsupportedSourceError('migrate check does not support authentication', '-u USER ');
  if (source.startsWith('https:')) throw unsupportedSourceError('migrate check does not support HTTPS', '');
  const masters = parseAddresses(source);
  if (!isRejection(masters)) return new HttpMesosDocuments(masters, timeoutMs);
  throw new MesoError('BAD_INPUT', `${masters.message}. There is no such file or directory either`, {
    suggestions: ['mesoctl migrate check http://old-master:5050'],
  });
}

function unsupportedSourceError(why: string, curlFlags: string): MesoError {
  return new MesoError('BAD_INPUT', `${why}: save the master's responses and check those`, {
    suggestions: [buildCurlDownloadCommand(curlFlags)],
  });
}
