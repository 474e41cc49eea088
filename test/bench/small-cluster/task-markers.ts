/** Detects running tasks independently of the system under test: each task creates a file, which inotify reports. */
import { chmodSync, mkdirSync, watch } from 'node:fs';
import { join } from 'node:path';
import { until } from '../../harness/process.mjs';

const DEADLINE_MS = 300_000;

export const keepRunning = (command: string) => `${command}; exec sleep 600`;

/**
 * Returns the time in ms from calling `submit` until `count` tasks have run the shell command that it receives. `name`
 * must be unique within `directory`.
 */
export async function timeTasks(
  directory: string,
  name: string,
  count: number,
  submit: (command: string) => Promise<unknown>,
): Promise<number> {
  const markers = join(directory, `markers-${name}`);
  mkdirSync(markers);
  chmodSync(markers, 0o777);
  const files = new Set<string | null>();
  let completedMs: number | undefined;
  const watcher = watch(markers, (_, file) => {
    if (files.add(file).size === count) completedMs ??= performance.now();
  });
  try {
    const startedMs = performance.now();
    await submit(`mktemp ${markers}/XXXXXXXX`);
    const options = { deadlineMs: DEADLINE_MS, pollMs: 100, explain: () => `${files.size} have started` };
    return (await until(`${count} tasks of ${name} start`, () => completedMs, options)) - startedMs;
  } finally {
    watcher.close();
  }
}
