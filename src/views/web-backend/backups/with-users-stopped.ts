/** Stops the users of volumes for a restore, and decides whether they start again. */
import { failureText } from '../../control/failure-text.js';
import { namesOf, type VolumeUser } from '../../fields/services/backup-commands.js';
import type { RestorePlan } from '../../web/backups-protocol.js';
import type { OperationReporter } from './operation-tracker.js';
import type { VolumeUsers } from './volume-users.js';

interface StopOptions {
  /** The result of `checkRestore`. */
  readonly plan: Pick<RestorePlan, 'leftStopped' | 'mustStop'>;
  /** The names of the users that may be started again. */
  readonly start: readonly string[];
  readonly users: Pick<VolumeUsers, 'filterStopped' | 'start' | 'stop'>;
  readonly reporter: Omit<OperationReporter, 'begin'>;
}

/**
 * Runs `restore`, which must call `onChange` as soon as a volume may have changed. The users start again only after a
 * success, or after a failure without a change. Those that an earlier restore has left stopped need a success.
 */
export async function withUsersStopped(
  { plan: { leftStopped, mustStop }, reporter, start, users }: StopOptions,
  restore: (onChange: () => void) => Promise<void>,
): Promise<void> {
  // A stop whose response is lost may have taken effect, so the users count as stopped from the start.
  let stopped = [...leftStopped, ...mustStop];
  let started: readonly VolumeUser[] = [];
  let hasChanged = false;
  const startAgain = async (candidates: readonly VolumeUser[], force: boolean) => {
    for (const user of candidates.filter(({ name }) => start.includes(name)))
      try {
        if ((await users.filterStopped([user])).length === 0) continue;
        reporter.progress(`Starting ${user.name}.`);
        await users.start(user, force);
        [stopped, started] = [stopped.filter((one) => one !== user), [...started, user]];
        reporter.recordUsers({ started, stopped });
      } catch (error) {
        reporter.report(`Warning: cannot start ${user.name} again: ${failureText(error)}`);
      }
  };
  reporter.recordUsers({ started, stopped });
  try {
    if (mustStop.length > 0) reporter.progress(`Stopping ${namesOf(mustStop)}.`);
    for (const user of mustStop) await users.stop(user);
    await restore(() => {
      hasChanged = true;
    });
  } catch (error) {
    if (!hasChanged) {
      reporter.report('No volume was changed.');
      await startAgain(mustStop, true);
    }
    throw error;
  }
  await startAgain(stopped, false);
}
