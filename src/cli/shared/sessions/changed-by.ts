/** Finds the workloads that a deleted account leaves behind. */
import { getErrorMessage } from '../../../base/error.js';
import type { OperatorClient } from '../../../client/operator-client.js';
import { findServicesSession, send } from './services-session.js';
import type { ClusterSession, SessionFlags } from './session.js';

/** Prints the projects, apps and jobs whose latest change was made by `account`. Errors are printed, not thrown. */
export async function printChangedBy(
  account: string,
  flags: SessionFlags,
  cluster: ClusterSession<OperatorClient>,
): Promise<void> {
  try {
    const session = await findServicesSession(flags, cluster);
    if (session === undefined) return;
    const { services } = session;
    const [projects, apps, jobs] = await send(session, (signal) =>
      Promise.all([services.projects(signal), services.apps(signal), services.jobs(signal)]),
    );
    const lines = [
      ...projects.filter(({ release }) => release.by === account).map(({ name }) => `project ${name}`),
      ...apps.filter(({ by }) => by?.principal === account).map(({ id }) => `app ${id}`),
      ...jobs.filter((job) => job.account === account).map(({ spec }) => `job ${spec.id}`),
    ];
    if (lines.length > 0)
      cluster.console.printMessage(
        [`${account} last changed these workloads, which keep running:`, ...lines].join('\n  '),
      );
  } catch (error) {
    cluster.console.printMessage(`Cannot list the workloads that ${account} last changed: ${getErrorMessage(error)}`);
  }
}
