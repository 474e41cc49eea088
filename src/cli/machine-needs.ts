/**
 * Checks for Linux and SQLite, which a few commands need and a client machine may lack. Commands check before starting
 * anything, because daemons use SQLite in workers and subprocesses, where a load failure would look like disk
 * corruption.
 */
import { isSea } from 'node:sea';
import { getErrorMessage, MesoError } from '../base/error.js';

/** better-sqlite3 needs this version of Node-API, and crashes an older Node with a segmentation fault. */
const NODE_API_VERSION = 10;
const SYSTEMS: Readonly<Record<string, string>> = { darwin: 'macOS', win32: 'Windows' };
const INSTALL_AGAIN = 'reinstall mesoctl';

/**
 * Checks the requirements of commands that use the supervisor: agents, and masters run as child processes. A standalone
 * master does not need Linux. Throws NOT_LINUX or SQLITE_MISSING.
 */
export async function requireLinux(command: string): Promise<void> {
  const { platform } = process;
  if (platform !== 'linux')
    throw new MesoError('NOT_LINUX', `"mesoctl ${command}" needs Linux, and this is ${SYSTEMS[platform] ?? platform}`, {
      details: { platform },
      suggestions: ['run it on Linux, and connect from here with: mesoctl context add NAME --master HOST:PORT'],
    });
  await requireSqlite(command);
}

/** Throws SQLITE_MISSING if SQLite cannot be loaded. */
export async function requireSqlite(command: string): Promise<void> {
  if (Number(process.versions.napi) < NODE_API_VERSION)
    throw missing(command, [`Node ${process.versions.node} is too old for better-sqlite3`, 'Node 26 or newer']);
  try {
    (await import('./cluster/daemon/sqlite-probe.js')).probeSqlite();
  } catch (error) {
    throw missing(command, explainSqliteLoadError(error, { isSingleExecutable: isSea() }), error);
  }
}

type Explanation = readonly [reason: string, remedy: string];

/**
 * Returns the cause and fix of a SQLite load failure. It matches message text, because Node and the dynamic loader use
 * one code for all such failures.
 */
export function explainSqliteLoadError(
  error: unknown,
  { isSingleExecutable }: { readonly isSingleExecutable: boolean },
): Explanation {
  const message = getErrorMessage(error);
  const { code = '' } = error as NodeJS.ErrnoException;
  const install = (remedy: string) =>
    isSingleExecutable ? 'set MESOCTL_PROGRAM_DIR to an empty directory to unpack mesoctl again' : remedy;
  const rebuild = install('npm rebuild better-sqlite3, where mesoctl is installed');
  if (/failed to map segment|Error loading shared library .*: Operation not permitted/.test(message))
    return [
      'it is on a file system mounted with noexec',
      isSingleExecutable
        ? 'set MESOCTL_PROGRAM_DIR to a directory on a file system without noexec'
        : 'install mesoctl on a file system without noexec',
    ];
  const [, library, version] = /version [`']((?:GLIBC|GLIBCXX|CXXABI))_([\d.]+)' not found/.exec(message) ?? [];
  if (library !== undefined)
    return [
      library === 'GLIBC'
        ? `the glibc of this machine is older than ${version}`
        : `the libstdc++ of this machine has no ${library}_${version}`,
      'a newer system: Debian 12, Ubuntu 22.04, RHEL 9 or later',
    ];
  if (/NODE_MODULE_VERSION|Module did not self-register/.test(message))
    return [`better-sqlite3 was built for a Node version other than ${process.versions.node}`, rebuild];
  if (/Cannot find (module|package) 'better-sqlite3'/.test(message))
    return ['the package better-sqlite3 is not installed', install(`${INSTALL_AGAIN}, with all its dependencies`)];
  if (code.endsWith('MODULE_NOT_FOUND') || message.includes('Could not locate the bindings file'))
    return [`better-sqlite3 is not built for ${process.platform} on ${process.arch}`, rebuild];
  return [message.split('\n', 1)[0] ?? '', install(INSTALL_AGAIN)];
}

function missing(command: string, [reason, remedy]: Explanation, cause?: unknown): MesoError {
  return new MesoError('SQLITE_MISSING', `"mesoctl ${command}" needs SQLite, which cannot be loaded: ${reason}`, {
    cause,
    details: cause === undefined ? {} : { loader: getErrorMessage(cause) },
    suggestions: [remedy],
  });
}
