/** Waits for the deployments that the scheduler starts for a new version of a secret, one for each app. */
import { MesoError } from '../../../base/error.js';
import { workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { simplifyFailureMessage } from '../../../services/api/messages/plain-cause.js';
import type { AppReport } from '../../../services/api/reports.js';
import type { SecretUpdate } from '../../../services/records/secrets.js';
import type { SecretInfo } from '../../../wire/gen/mesoctl-secrets.js';
import { InterruptSignalListener } from '../../shared/input/interrupts.js';
import type { Console } from '../../shared/output/console.js';
import type { ServicesSession } from '../../shared/sessions/services-session.js';
import { waitForChanges } from '../../shared/waiting/wait-for-changes.js';

/**
 * The state of an app's update to the new secret version. `unused` means that the app was deleted, or no longer
 * restarts when the secret changes.
 */
type UpdateProgress = Exclude<SecretUpdate, { state: 'queued' }> | { readonly state: 'done' | 'unused' };

/** Waits for all the apps and returns the exit status. If any rollout fails, throws one error that describes each failure. */
export async function waitForSecretRollouts(
  secret: SecretInfo,
  ids: readonly string[],
  session: ServicesSession,
): Promise<number> {
  if (ids.length === 0) return 0;
  const interrupts = new InterruptSignalListener(1);
  const { console } = session;
  const changes = ids.map(workloadName).map((name) => ({
    name,
    hasBegun: (report: AppReport | undefined) => hasBegun(name, progressOf(report, secret), console),
  }));
  try {
    return await waitForChanges({ session, interrupts, timeoutMs: session.cluster.timeoutMs }, changes, {
      areIndependent: true,
      onSettled({ change, isPaused, report, span }) {
        if (!isPaused)
          console.printMessage(`${change.name}: done, ${report.ready} of ${report.wanted} ready (${span}).`);
      },
    });
  } catch (error) {
    throw withSecretAdvice(error, secret);
  } finally {
    interrupts.close();
  }
}

function hasBegun(name: string, progress: UpdateProgress | undefined, console: Console): boolean | undefined {
  if (progress?.state === 'failed')
    throw new MesoError('TASK_FAILED', `${name}: the deployment failed: ${simplifyFailureMessage(progress.reason)}`, {
      suggestions: [sh`mesoctl app restart ${name}`],
    });
  if (progress?.state === 'held') {
    const cause =
      progress.by === 'rollout' ? 'its current rollout is continued or aborted' : 'all its secrets are available';
    console.printMessage(`${name}: the restart waits until ${cause}. See: ${sh`mesoctl why app ${name}`}`);
  }
  // Returns true for `done` too, so that the caller waits for any remaining stability period.
  return progress && (progress.state === 'deploying' || progress.state === 'done');
}

/**
 * Returns the state of the app's update. Undefined while the scheduler has not seen the secret's version, or the update
 * is queued behind another deployment.
 */
function progressOf(report: AppReport | undefined, { name, version }: SecretInfo): UpdateProgress | undefined {
  const status = report?.secrets?.find((one) => one.name === name && one.onChange === 'restart');
  if (status === undefined || report?.state === 'deleting') return { state: 'unused' };
  const { newest = 0, update } = status;
  if (newest < version) return undefined;
  // Reports `held` if another secret is missing, which ends the wait. The user may set that secret with the next
  // command.
  if (report?.awaitedSecret !== undefined) return { state: 'held', by: 'secret' };
  return update?.state === 'queued' ? undefined : (update ?? { state: 'done' });
}

function withSecretAdvice(error: unknown, { name, version, versions = [] }: SecretInfo): unknown {
  if (!(error instanceof MesoError)) return error;
  const message = `${error.message}\nVersion ${version} of secret ${name} is stored, and remains the newest.`;
  // Suggests `secret rollback`, because the usual `app rollback` would use the secret's newest version again.
  const canRollBack = error.code === 'TASK_FAILED' && versions.length > 1;
  return new MesoError(error.code, message, {
    cause: error,
    details: { ...error.details, secret: name, version },
    suggestions: canRollBack
      ? [sh`mesoctl secret rollback ${name}`, ...error.suggestions.slice(0, 1)]
      : error.suggestions,
  });
}
