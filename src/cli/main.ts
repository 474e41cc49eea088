/**
 * CLI entry point: runs one command, prints any failure in a uniform format, and sets the exit status. stdout carries
 * data. Messages and errors go to stderr, even with `--json`.
 */
import { setImmediate } from 'node:timers/promises';
import { type Interfaces, run, settings } from './oclif.js';
import { expandAliases } from './shared/args/aliases.js';
import { escapeSortValue, moveLeadingFlags, normalizeDashes, wantsDebug, wantsJson } from './shared/args/arguments.js';
import { formatFailure, formatFailureJson, isOclifError, toFailureReport } from './shared/errors/failure.js';
import { stdoutWriteError } from './shared/errors/lost-output.js';

export { buildOclifLoadOptions } from './known-config.js';

/** Exit status that a shell reports after a write to a closed pipe: 128 + SIGPIPE. */
const SIGPIPE_STATUS = 141;

/**
 * Runs the command and exits the process. `configure` returns oclif's configuration (see known-config.ts), or the URL of
 * a file in bin/ from which oclif discovers it.
 */
export async function main(configure: (argv: readonly string[]) => Interfaces.LoadOptions): Promise<never> {
  const argv = escapeSortValue(expandAliases(moveLeadingFlags(normalizeDashes(process.argv.slice(2)))));
  exitOnStdoutError(argv);
  // Keep oclif from loading TypeScript sources because of NODE_ENV. Only bin/dev.mjs runs the sources.
  if (!import.meta.url.endsWith('.ts')) settings.enableAutoTranspile = false;
  try {
    await run([...argv], configure(argv));
  } catch (error) {
    process.exitCode = report(error, argv);
  }
  await Promise.all([drained(process.stdout), drained(process.stderr)]);
  // If the last write failed, its error is emitted in the next event loop iteration.
  await setImmediate();
  process.exit();
}

/** Prints the failure; returns the exit status. */
function report(thrown: unknown, argv: readonly string[]): number {
  const failure = toFailureReport(thrown);
  if (failure === undefined) return isOclifError(thrown) ? (thrown.oclif.exit ?? 0) : 0;
  process.stderr.write(
    wantsJson(argv)
      ? formatFailureJson(failure)
      : formatFailure(failure, { debug: wantsDebug(argv), isTerminal: process.stderr.isTTY }),
  );
  return failure.exitStatus;
}

/**
 * Exits on stdout errors: silently for a closed pipe (`mesoctl events | head -1`), and with a message for others, such
 * as a full disk. It replaces oclif's listener, which ignores a closed pipe and turns other errors into uncaught
 * exceptions.
 */
function exitOnStdoutError(argv: readonly string[]): void {
  process.stdout.removeAllListeners('error');
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    // A command that must clean up first installs its own listener.
    if (process.stdout.listenerCount('error') > 1) return;
    process.exit(error.code === 'EPIPE' ? SIGPIPE_STATUS : report(stdoutWriteError(error), argv));
  });
}

/** Resolves when all pending writes to `stream` have been flushed. */
function drained(stream: NodeJS.WriteStream): Promise<void> {
  return new Promise((resolve) => {
    if (stream.destroyed || stream.writableLength === 0) resolve();
    else stream.write('', () => resolve());
  });
}
