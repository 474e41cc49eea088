/** Waits for the deployments that the scheduler starts for a new version of a secret, one for each app. */
import { getErrorMessage, MesoError } from '../../base/error.js';
import { sh } from '../../base/text/shell-word.js';
import { simplifyFailureMessage } from '../../services/api/messages/plain-cause.js';
import type { SecretUpdate } from '../../services/api/records/secrets.js';
import type { AppReport } from '../../services/api/reports.js';
import { appDisplayName } from '../../views/fields/services/app-name.js';
import type { SecretInfo } from '../../wire/gen/mesoctl-secrets.js';
import { pausedRolloutMessage } from '../app/rollout/paused-rollout.js';
import { RolloutWait } from '../app/rollout/rollout-wait.js';
import { InterruptSignalListener } from '../input/interrupts.js';
import type { Console } from '../output/console.js';
import type { ServicesSession } from '../services/services-session.js';

/** `unused` means that the app was deleted or no longer follows the secret. */
type UpdateProgress = Exclude<SecretUpdate, { state: 'queued' }> | { readonly state: 'done' | 'unused' };

/** Waits for all the apps and returns the exit status. If any rollout fails, throws one error that describes each failure. */
export async function waitForSecretRollouts(
  secret: SecretInfo,
  ids: readonly string[],
  session: ServicesSession,
): Promise<number> {
  if (ids.length === 0) return 0;
  const interrupts = new InterruptSignalListener(1);
  let wait: RolloutWait | undefined;
  try {
    const opened = await RolloutWait.open({ session, interrupts, timeoutMs: session.cluster.timeoutMs });
    wait = opened;
    const outcomes = await Promise.allSettled(ids.map((id) => follow(id, secret, opened, session.console)));
    const errors = outcomes.flatMap((outcome): unknown[] => (outcome.status === 'rejected' ? [outcome.reason] : []));
    if (errors.length > 0) throw combineErrors(errors, secret);
    return interrupts.first === undefined ? 0 : 128 + interrupts.first.signal;
  } finally {
    wait?.close();
    interrupts.close();
  }
}

async function follow(id: string, secret: SecretInfo, wait: RolloutWait, console: Console): Promise<void> {
  const name = appDisplayName(id);
  const progress = await wait.until(id, (report) => progressOf(report, secret));
  if (progress === undefined || progress.state === 'unused') return;
  if (progress.state === 'failed')
    throw new MesoError('TASK_FAILED', `${name}: the deployment failed: ${simplifyFailureMessage(progress.reason)}`, {
      suggestions: [sh`mesoctl app restart ${name}`],
    });
  if (progress.state === 'held') {
    const cause =
      progress.by === 'rollout' ? 'its current rollout is continued or aborted' : 'all its secrets are available';
    return console.printMessage(`${name}: the restart waits until ${cause}. See: ${sh`mesoctl why app ${name}`}`);
  }
  // A deployment that has already ended is checked too, because a task without health checks may exit a moment later.
  const report = await wait.ready(id, progress.state === 'deploying' ? progress.deploymentId : '', {});
  if (report !== undefined)
    console.printMessage(
      pausedRolloutMessage(report) ?? `${name}: done, ${report.ready} of ${report.wanted} ready (${wait.span}).`,
    );
}

/** Returns undefined while the scheduler has not seen the version, or the update is queued behind another deployment. */
function progressOf(report: AppReport | undefined, { name, version }: SecretInfo): UpdateProgress | undefined {
  const status = report?.secrets?.find((one) => one.name === name && one.onChange === 'restart');
  if (status === undefined || report?.state === 'deleting') return { state: 'unused' };
  const { newest = 0, update } = status;
  if (newest < version) return undefined;
  // The user may be setting several missing secrets in sequence, so this command must not wait for the next one.
  if (report?.awaitedSecret !== undefined) return { state: 'held', by: 'secret' };
  return update?.state === 'queued' ? undefined : (update ?? { state: 'done' });
}

function combineErrors(errors: readonly unknown[], { name, version, versions = [] }: SecretInfo): unknown {
  const [first] = errors;
  if (!(first instanceof MesoError)) return first;
  const lines = [
    ...errors.map(getErrorMessage),
    `Version ${version} of secret ${name} is stored, and remains the newest.`,
  ];
  // `app rollback`, which a failed deployment usually suggests, would take the newest version again.
  const canRollBack = first.code === 'TASK_FAILED' && versions.length > 1;
  return new MesoError(first.code, lines.join('\n'), {
    cause: first,
    details: { ...first.details, secret: name, version },
    suggestions: canRollBack
      ? [sh`mesoctl secret rollback ${name}`, ...first.suggestions.slice(0, 1)]
      : first.suggestions,
  });
}
