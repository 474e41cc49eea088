/** Implements `task files`: lists a task's sandbox in the style of `ls -l`. */
import { isNotFound, MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { formatAgeSince, formatBytes } from '../../../base/text/format.js';
import { formatMode } from '../../../runtime/sandbox/legacy-files.js';
import { toJsonTimestamp } from '../../../views/fields/json.js';
import { replaceControlChars } from '../../../views/text/width.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { formatJsonOrYaml, type OutputFormat } from '../../shared/output/output-format.js';
import { formatTable } from '../../shared/output/table.js';
import { type ClusterSession, withinTimeout } from '../../shared/sessions/session.js';
import { openSandbox, type Sandbox, translateSandboxReadError } from '../../shared/tasks/open-sandbox.js';
import { listOrStat, parseSandboxPath, type SandboxEntry, sandboxFileNotFoundError } from './sandbox-entry.js';

export interface ListFilesOptions {
  readonly reference: string;
  readonly framework: string | undefined;
  /** The path as the user typed it. Defaults to the sandbox root. */
  readonly path: string | undefined;
  readonly recursive: boolean;
  readonly format: OutputFormat;
}

export async function listSandbox(options: ListFilesOptions, session: ClusterSession): Promise<void> {
  const { format, framework, recursive, reference } = options;
  const path = parseSandboxPath(options.path ?? '');
  if (isRejection(path)) throw new MesoError('BAD_INPUT', path.message);
  const sandbox = await openSandbox({ reference, framework, subject: 'files', canWait: false }, session);
  const { console, nowMs, timeoutMs } = session;
  try {
    const entries = await withinTimeout(timeoutMs, 'the list of files', (signal) =>
      read(sandbox, path, recursive, signal),
    );
    if (format === 'json' || format === 'yaml')
      await console.print(await formatJsonOrYaml(format, entries.map(recordOf)));
    else if (entries.length === 0) console.printMessage('No files.');
    else {
      const lines =
        format === 'name' ? entries.map((entry) => replaceControlChars(entry.path)) : tableOf(entries, nowMs() / 1000);
      await console.print(`${lines.join('\n')}\n`);
    }
  } catch (error) {
    if (path !== '' && isNotFound(error)) throw sandboxFileNotFoundError(sandbox, path);
    throw translateSandboxReadError(error, sandbox, session);
  } finally {
    sandbox.agent.close();
  }
}

/** Lists a directory or a single file. Symbolic links are not followed, because they may form a cycle. */
async function read(
  sandbox: Sandbox,
  path: string,
  recursive: boolean,
  signal: AbortSignal,
): Promise<readonly SandboxEntry[]> {
  const found = await listOrStat(sandbox, path, signal);
  if ('kind' in found) return [found];
  if (!recursive) return found;
  const all: SandboxEntry[] = [];
  for (const entry of found) {
    all.push(entry);
    if (entry.kind === 'directory') all.push(...(await readBelow(sandbox, entry.path, signal)));
  }
  return all;
}

async function readBelow(sandbox: Sandbox, path: string, signal: AbortSignal): Promise<readonly SandboxEntry[]> {
  try {
    return await read(sandbox, path, true, signal);
  } catch (error) {
    // A running task may have deleted the directory.
    if (isNotFound(error)) return [];
    throw error;
  }
}

function tableOf(entries: readonly SandboxEntry[], now: number): readonly string[] {
  const rows = entries.map(({ info, kind, path }) => [
    formatMode(info.mode ?? 0),
    replaceControlChars(info.uid ?? ''),
    kind === 'file' ? formatBytes(Number(info.size ?? 0)) : '',
    formatAgeSince(modifiedAt(info), now),
    `${replaceControlChars(path)}${kind === 'directory' ? '/' : ''}`,
  ]);
  return formatTable(['MODE', 'USER', { head: 'SIZE', align: 'right' }, { head: 'AGE', align: 'right' }, 'PATH'], rows);
}

/** Returns an entry as specified by docs/schemas/task-files.json. */
function recordOf({ info, kind, path }: SandboxEntry): object {
  return {
    path,
    kind,
    size_bytes: Number(info.size ?? 0),
    mode: formatMode(info.mode ?? 0),
    user: info.uid ?? null,
    group: info.gid ?? null,
    modified_at: toJsonTimestamp(modifiedAt(info)),
  };
}

function modifiedAt({ mtime }: mesos.FileInfo): number | undefined {
  return mtime === undefined ? undefined : Number(mtime.nanoseconds) / 1e9;
}
