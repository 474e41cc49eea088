/** Sends a view's project, app and job changes to the services scheduler. Rejections keep the scheduler's own message. */
import { MesoError } from '../../base/error.js';
import { workloadName } from '../../base/text/format.js';
import type { ServicesClient } from '../../services/api/services-client.js';
import { withConflictAdvice } from '../../services/api/services-error.js';
import type { AppChange, JobChange, ProjectChange } from '../fields/services/service-rows.js';

/** Applies `change` to an app. Resolves to the scheduler's warnings once it has accepted the change. */
export async function changeApp(
  client: ServicesClient | undefined,
  { app, change }: { readonly app: string; readonly change: AppChange },
  signal: AbortSignal,
): Promise<readonly string[]> {
  const { native } = requireServices(client);
  const target = { kind: 'app', name: workloadName(app) } as const;
  const send = () => {
    if (change.action === 'delete') return native.delete(target, signal);
    if (change.action !== 'rollback') return native.act({ ...target, ...change }, signal);
    const { from, ...rollback } = change;
    return native.act({ ...target, ...rollback, if_version: from }, signal);
  };
  const { warnings = [] } = await send().catch((error) => {
    // Omit the command-line advice for a locked app, because the view offers to force the change in its confirmation
    // prompt.
    throw withConflictAdvice(error, 'locked', []);
  });
  return warnings.map(({ message }) => `Warning: ${message}`);
}

export async function changeJob(
  client: ServicesClient | undefined,
  { change, job }: { readonly job: string; readonly change: JobChange },
  signal: AbortSignal,
): Promise<void> {
  const { native } = requireServices(client);
  switch (change.action) {
    case 'run':
      await native.submitRun({ job }, signal);
      return;
    case 'stop':
    case 'retry':
      await native.act({ kind: 'run', name: change.run, action: change.action }, signal);
      return;
    case 'delete':
      await native.delete({ kind: 'job', name: job }, signal);
      return;
    default:
      await native.act({ kind: 'job', name: job, action: change.action === 'suspend' ? 'pause' : 'resume' }, signal);
  }
}

/** Resolves to the scheduler's warnings once it has accepted the change. */
export async function changeProject(
  client: ServicesClient | undefined,
  { change, project: name }: { readonly project: string; readonly change: ProjectChange },
  signal: AbortSignal,
): Promise<readonly string[]> {
  const { from, ...action } = change;
  const { warnings = [] } = await requireServices(client)
    .native.act({ kind: 'project', name, ...action, if_version: String(from) }, signal)
    .catch((error) => {
      throw withConflictAdvice(error, 'version-mismatch', ['cancel, and review the latest release']);
    });
  return warnings.map(({ message }) => `Warning: ${message}`);
}

export function requireServices(services: ServicesClient | undefined): ServicesClient {
  if (services === undefined) throw new MesoError('NO_LEADER', 'the built-in scheduler is not running in this cluster');
  return services;
}
