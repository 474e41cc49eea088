/** Follows the stdout and the stderr of one task as one labelled log. */

import { MergedLog } from './merged-log.js';
import type { LogState } from './ui-commands.js';

/** Each stream can fill only half of the log when it is opened, so that neither evicts the other. */
const LIMITS = { maxLines: 2_000, initialLines: 1_000 };
/** The merged log has the first of these statuses that one of its streams has. */
const STATUS_PRECEDENCE = ['following', 'opening', 'ended', 'failed'] as const;

/**
 * Calls `follow` for both streams, and reports the merged log. Of the existing lines, those of stderr come last, because
 * they explain a failure.
 */
export async function followBothStreams(
  follow: (file: 'stdout' | 'stderr', onState: (state: LogState) => void) => Promise<void>,
  onState: (state: LogState) => void,
): Promise<void> {
  const log = new MergedLog(LIMITS);
  const append = { stdout: log.addSource('stdout'), stderr: log.addSource('stderr') };
  const states: { stdout?: LogState; stderr?: LogState } = {};
  const publish = () => {
    const { stderr, stdout } = states;
    if (!hasResponded(stdout) || !hasResponded(stderr)) return;
    const status = STATUS_PRECEDENCE.find((each) => each === stdout.status || each === stderr.status) ?? 'failed';
    // If both streams fail before their first line, the log as a whole is unavailable.
    if (status === 'failed' && stdout.lines.length + stderr.lines.length === 0)
      return onState({ ...stdout, file: 'log' });
    append.stdout(stdout);
    append.stderr(stderr);
    const { note, taskKey } = stdout.status === status ? stdout : stderr;
    onState({ ...log.snapshot(), skipped: stdout.skipped + stderr.skipped, taskKey, file: 'log', status, note });
  };
  const streams = (['stdout', 'stderr'] as const).map((file) =>
    follow(file, (state) => {
      states[file] = state;
      publish();
    }),
  );
  await Promise.all(streams);
}

/** A file that does not exist yet stays `opening`, but has a note. */
function hasResponded(state: LogState | undefined): state is LogState {
  return state !== undefined && (state.status !== 'opening' || state.note !== '' || state.lines.length > 0);
}
