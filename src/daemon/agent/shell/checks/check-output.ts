/**
 * Saves the last output line of a failed health check in the task's sandbox, where it is protected like the logs. It is
 * not put in a status message, which masters and schedulers would store and show to every account that may view the
 * task.
 */
import { open, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { mapSecrets } from '../../../../wire/map-secrets.js';
import { findUnresolvedReference } from '../../../../wire/secret-references.js';
import { CHECK_OUTPUT_FILE } from '../../../../wire/task-notices.js';

/** How much output is read. It is far more than is kept, so that secrets are masked before truncation. */
const MAX_READ_BYTES = 64 * 1024;
const MAX_LINE_CHARS = 1_000;
/** Minimum length at which a single line of a secret is masked. Shorter ones, such as `}`, are common in output. */
const MIN_PART_CHARS = 4;
const MASK = '***';

/**
 * Replaces the task's check output with the last line in `logs`. Deletes the output if there is no such line, or if
 * secrets cannot be masked.
 */
export async function saveCheckOutput(
  sandboxDir: string,
  task: mesos.TaskInfo,
  logs: string | undefined,
): Promise<void> {
  const line = logs === undefined ? undefined : await findLastLine(logs, task);
  const path = join(sandboxDir, CHECK_OUTPUT_FILE);
  // Deletes the file and recreates it exclusively (`wx`), so that a symlink planted by the task is never followed.
  await rm(path, { force: true });
  if (line !== undefined) await writeFile(path, `${line}\n`, { flag: 'wx', mode: 0o644 });
}

/** Returns the last line of stderr, or of stdout if stderr is empty, with the task's secrets masked. */
export async function findLastLine(logs: string, task: mesos.TaskInfo): Promise<string | undefined> {
  // Masking needs the values of the task's secrets, which may have been lost in an agent restart.
  if (findUnresolvedReference(task) !== undefined) return undefined;
  for (const name of ['stderr', 'stdout']) {
    const text = await readTail(join(logs, name)).catch(() => '');
    const line = maskSecrets(text, task).trimEnd().split('\n').at(-1)?.trim();
    if (line) return line.slice(-MAX_LINE_CHARS);
  }
  return undefined;
}

async function readTail(path: string): Promise<string> {
  const file = await open(path);
  try {
    const { size } = await file.stat();
    const length = Math.min(size, MAX_READ_BYTES);
    return (await file.read(Buffer.alloc(length), 0, length, size - length)).buffer.toString();
  } finally {
    await file.close();
  }
}

/**
 * Masks each secret of the task, and each of its lines of at least MIN_PART_CHARS, in plain, URL-encoded and
 * JSON-escaped form. The whole secret is also masked in base64.
 */
function maskSecrets(text: string, task: mesos.TaskInfo): string {
  const spellings = new Set<string>();
  mapSecrets(task, (secret) => {
    const bytes = Buffer.from(secret.value?.data ?? []);
    const value = bytes.toString().trim();
    const lines = value.split('\n').map((line) => line.trim());
    for (const part of [value, ...lines.filter(({ length }) => length >= MIN_PART_CHARS)])
      spellings.add(part).add(encodeURIComponent(part)).add(JSON.stringify(part).slice(1, -1));
    spellings.add(bytes.toString('base64'));
    return secret;
  });
  spellings.delete('');
  const longestFirst = [...spellings].sort((a, b) => b.length - a.length);
  return longestFirst.reduce((masked, spelling) => masked.replaceAll(spelling, MASK), text);
}
