/** Reads the end of the files that a task has written with `--output` and `--error`, if this machine shares them. */

import { constants } from 'node:fs';
import { open } from 'node:fs/promises';
import { userInfo } from 'node:os';
import { isAbsolute, join } from 'node:path';
import { pause } from '../../../base/system/pause.js';
import type { Run } from '../../../services/records/jobs.js';
import { splitMemberId, unitIdFromTaskId } from '../../../services/records/run-id.js';
import { SUBMIT_DIR_VARIABLE } from '../../../services/spec/job-spec.js';
import { expandOutputPattern } from '../../../services/spec/run-command.js';
import { excerptLog } from '../../../views/text/log-excerpt.js';
import { replaceControlChars } from '../../../views/text/width.js';
import { labelOfJob } from '../../../wire/job-label.js';
import type { OutputFile } from '../../shared/logs/last-output.js';

const TAIL_BYTES = 64 * 1024;
/** The longest delay that a hung share can add. */
const TIMEOUT_MS = 3_000;
/** Allows for the clock of a file server. */
const CLOCK_SKEW_MS = 60_000;

/** Never rejects. `host` is the machine of the task. */
export function readOutputFiles(run: Run, taskId: string, host: string | undefined): Promise<readonly OutputFile[]> {
  const { container, env, error, output, workdir = env[SUBMIT_DIR_VARIABLE] } = run.spec.run;
  const unitId = unitIdFromTaskId(taskId);
  const { index = 0 } = splitMemberId(unitId);
  const isGang = run.spec.run.nodes !== undefined;
  const [rank, name] = [isGang ? index : 0, labelOfJob(run.spec) ?? run.jobId];
  const values = { A: run.id, a: index - rank, j: isGang ? run.id : unitId, n: rank, t: rank, x: name };
  const patterns = new Set([output, error].filter((pattern) => pattern !== undefined));
  return Promise.all(
    Array.from(patterns, async (pattern) => {
      const file = expandOutputPattern(pattern, { ...values, N: host ?? '%N', u: run.spec.run.user ?? currentUser() });
      const path =
        isAbsolute(file) || container?.docker !== undefined
          ? file
          : join(typeof workdir === 'string' ? workdir : '', file);
      const isOfHost = isAbsolute(path) && container?.docker === undefined;
      return { path: replaceControlChars(path), lines: isOfHost ? await readTailInTime(path, run) : undefined };
    }),
  );
}

function currentUser(): string {
  try {
    return userInfo().username;
  } catch {
    return '%u';
  }
}

async function readTailInTime(path: string, run: Run): Promise<readonly string[] | undefined> {
  const done = new AbortController();
  const lines = await Promise.race([readTail(path, run).catch(() => undefined), pause(TIMEOUT_MS, done.signal)]);
  done.abort();
  return lines || undefined;
}

/**
 * Returns undefined for a file of another user, or one that was last written outside the run. That is another
 * machine's file or a later run's output. The run's author chose the path, so it could also be any file of the caller.
 */
async function readTail(path: string, { dueAt, endedAt = Date.now() }: Run): Promise<readonly string[] | undefined> {
  const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const stats = await file.stat();
    const isOfRun = stats.mtimeMs >= dueAt - CLOCK_SKEW_MS && stats.mtimeMs <= endedAt + CLOCK_SKEW_MS;
    if (!stats.isFile() || stats.uid !== process.getuid?.() || !isOfRun) return undefined;
    const length = Math.min(stats.size, TAIL_BYTES);
    const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, stats.size - length);
    // A progress bar rewrites its line after a carriage return.
    const lines = buffer.toString('utf8', 0, bytesRead).split('\n');
    return excerptLog([lines.map((line) => replaceControlChars(line.trimEnd().split('\r').at(-1) ?? ''))]);
  } finally {
    await file.close();
  }
}
