/** Reports the work that a deleted account leaves behind. */
import { getErrorMessage } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import type { OperatorClient } from '../../../client/operator-client.js';
import { shortRunName } from '../../../services/api/messages/queue-messages.js';
import { NON_DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import { readRoleSettings, sendRunLimits } from '../../../views/operations/role-settings.js';
import { parseDeletedAccount } from '../../../wire/run-limits.js';
import { findServicesSession, type ServicesSession, send } from '../../shared/sessions/services-session.js';
import type { ClusterSession, SessionFlags } from '../../shared/sessions/session.js';
import { describeOtherWork, fetchLaunchedTasks, formatWorkList, isScheduled, selectOtherWork } from './account-work.js';
import { findActiveRuns } from './stop-job.js';

/**
 * Prints the account's active and scheduled work, and the running projects and apps that it last changed. Removes the
 * run limits that the master has retained if no job needs them. Errors are printed, not thrown.
 */
export async function reportLeftWork(
  account: string,
  flags: SessionFlags,
  cluster: ClusterSession<OperatorClient>,
): Promise<void> {
  const { printMessage } = cluster.console;
  try {
    const session = await findServicesSession(flags, cluster);
    const { jobs = [], runs = [] } = session
      ? await findActiveRuns(undefined, { account }, session, NON_DESTRUCTIVE)
      : {};
    const other = selectOtherWork(jobs, (await fetchLaunchedTasks(cluster)) ?? [], (one) => one === account);
    const work = [...runs.map(({ id, state }) => `run ${shortRunName(id)}, ${state}`), ...describeOtherWork(other)];
    if (work.length > 0) {
      printMessage(formatWorkList(`This work of ${account} continues:`, work));
      const stop = session
        ? sh`mesoctl job stop --account ${account} --all`
        : ['mesoctl task kill', ...other.launched.map(({ task_id }) => sh`${task_id.value}`)].join(' ');
      printMessage(`To stop it: ${stop}`);
    }
    const changed = session ? await listChangedBy(account, session) : [];
    if (changed.length > 0)
      printMessage(formatWorkList(`${account} last changed these workloads, which keep running:`, changed));
    // A project's jobs are charged to the account that deployed it.
    if (runs.length === 0 && !jobs.some((job) => job.account === account && isScheduled(job)))
      await removeRetainedLimits(account, cluster);
  } catch (error) {
    printMessage(`Cannot list the work that ${account} leaves behind: ${getErrorMessage(error)}`);
  }
}

async function listChangedBy(account: string, session: ServicesSession): Promise<readonly string[]> {
  const { services } = session;
  const [projects, apps] = await send(session, (signal) =>
    Promise.all([services.projects(signal), services.apps(signal)]),
  );
  return [
    ...projects
      .filter(({ release, stopped }) => release.by === account && !stopped)
      .map(({ name }) => `project ${name}`),
    ...apps.filter(({ by, wanted }) => by?.principal === account && wanted > 0).map(({ id }) => `app ${id}`),
  ];
}

async function removeRetainedLimits(name: string, cluster: ClusterSession): Promise<void> {
  for (const { account, role } of (await readRoleSettings(cluster)).runLimits)
    if (parseDeletedAccount(account)?.name === name) await sendRunLimits({ role, account }, false, cluster);
}
