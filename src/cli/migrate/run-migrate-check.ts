/** Implements `mesoctl migrate check`: prints the report, and exits with 0 only if everything is supported. */
import { systemClock } from '../../base/system/clock.js';
import { timeoutFrom } from '../client-flags.js';
import { withinTimeout } from '../cluster/session.js';
import { type Console, openConsole } from '../console.js';
import { formatDocument, type OutputForm, outputFormOf } from '../output-form.js';
import { Progress } from '../progress.js';
import { canMove, migrationRecord } from './migration-record.js';
import { reportMigration } from './migration-report.js';
import { migrationText } from './migration-text.js';
import { openDocuments } from './open-documents.js';

export interface MigrateCheckFlags {
  readonly output?: Exclude<OutputForm, 'wide' | 'name'> | undefined;
  readonly json: boolean;
  readonly quiet?: boolean | undefined;
  readonly timeout: string;
}

/** Exit status for an unsupported cluster, the same as for REFUSED. */
const NOT_YET = 6;

/** Returns the exit status. */
export async function runMigrateCheck(
  place: string,
  flags: MigrateCheckFlags,
  console: Console = openConsole({ quiet: flags.quiet }),
): Promise<number> {
  const form = outputFormOf(flags);
  const timeoutMs = timeoutFrom(flags.timeout);
  const documents = openDocuments(place, timeoutMs);
  const progress = new Progress(console, `Reading ${documents.source}`, () => systemClock.now().unixMs);
  try {
    const report = await withinTimeout(timeoutMs, `the state of ${documents.source}`, (signal) =>
      reportMigration(documents, { progress, signal }),
    );
    progress.end();
    const isData = form === 'json' || form === 'yaml';
    await console.print(isData ? await formatDocument(form, migrationRecord(report)) : migrationText(report, console));
    return canMove(report) ? 0 : NOT_YET;
  } finally {
    progress.end();
  }
}
