/**
 * Deletes the secrets whose job no longer exists. Only the account that sets a value can tie it to a job, so a
 * definition that merely uses a secret never causes its deletion. The work follows from stored state, and so survives a
 * takeover.
 */
import { getErrorMessage } from '../../base/error.js';
import type { Logger } from '../../base/system/logger.js';
import { pause } from '../../base/system/pause.js';
import type { OperatorClient } from '../../client/operator-client.js';
import { jobIdOfName } from '../spec/app-id.js';
import type { ActiveScheduler } from './services.js';

interface JobSecretOptions {
  readonly operator: Pick<OperatorClient, 'deleteSecret' | 'listSecrets'>;
  readonly scheduler: Pick<ActiveScheduler, 'jobs' | 'onPublished' | 'whenDurable'>;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

const TICK_MS = 1_000;
/** Periodic sweeps repeat failed calls, and find the secrets that were set after their job's deletion. */
const TICKS_PER_SWEEP = 60;
const CALL_TIMEOUT_MS = 10_000;

/** Sweeps at the start, after the deletion of a job, and periodically, until the signal aborts. Never rejects. */
export async function collectJobSecrets(options: JobSecretOptions): Promise<void> {
  const { scheduler, signal } = options;
  let ticksLeft = 0;
  scheduler.onPublished(({ body, type }) => {
    if (type === 'job_changed_event' && !scheduler.jobs.jobs.has(String(body.jobId))) ticksLeft = 0;
  });
  while (!signal.aborted) {
    if (--ticksLeft <= 0) {
      ticksLeft = TICKS_PER_SWEEP;
      await sweep(options);
    }
    await pause(TICK_MS, signal);
  }
}

async function sweep({ logger, operator, scheduler }: JobSecretOptions): Promise<void> {
  const deadline = () => ({ signal: AbortSignal.timeout(CALL_TIMEOUT_MS) });
  // The call fails without a leader, and with one that predates secrets.
  const secrets = await operator.listSecrets({ of_jobs: true }, deadline()).catch(() => []);
  for (const { job, name, version } of secrets) {
    if (job === undefined || scheduler.jobs.jobs.has(jobIdOfName(job))) continue;
    // The job still exists if its deletion is never stored, or if another scheduler has created it.
    if (!(await scheduler.whenDurable())) return;
    await operator.deleteSecret({ name, if_version: version }, deadline()).catch((error: unknown) => {
      logger.warn({ job, secret: name, reason: getErrorMessage(error) }, 'cannot delete the secret of a deleted job');
    });
  }
}
