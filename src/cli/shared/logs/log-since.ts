/** Reads one log of a task from a point in time. */
import { MesoError } from '../../../base/error.js';
import type { LogFollower } from '../../../client/log-follower.js';
import type { Sandbox } from '../tasks/open-sandbox.js';

/** Rethrows the error unless its status is 400, 404 or 501, with which older agents respond to an unknown call. */
export function ignoreUnknownCall(error: unknown): undefined {
  if (error instanceof MesoError && [400, 404, 501].includes(Number(error.details.status))) return undefined;
  throw error;
}

/** Opens a reader of the log from `sinceMs`. Returns undefined if the agent cannot map the time to an offset. */
export async function openLogSince(
  { agent, path: directory }: Pick<Sandbox, 'agent' | 'path'>,
  name: string,
  sinceMs: number,
  signal: AbortSignal,
): Promise<Pick<LogFollower, 'step'> | undefined> {
  const path = `${directory}/${name}`;
  const found = await agent
    .callExtension({ type: 'GET_LOG_OFFSET', get_log_offset: { path, since: sinceMs / 1000 } }, signal)
    .catch(ignoreUnknownCall);
  if (found?.log_offset === undefined) return undefined;
  let offset = Number(found.log_offset);
  return {
    async step() {
      const read_output = { path, offset, peek: true };
      const { output } = await agent.callExtension({ type: 'READ_OUTPUT', read_output }, signal);
      if (output === undefined) throw new MesoError('PROTOCOL', 'the response to READ_OUTPUT has no output');
      const { data, size } = output;
      const skipped = Number(output.offset) > offset;
      // A log that its task has truncated is read again from its start.
      offset = Number(size) < offset ? 0 : Number(output.offset) + data.length;
      return { data: data.length === 0 ? [] : [data], skipped, isAtEnd: offset >= Number(size) };
    },
  };
}
