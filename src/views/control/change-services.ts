/** Sends a view's app and job changes to the services scheduler. Rejections keep the scheduler's own message. */
import { MesoError } from '../../base/error.js';
import type { ServicesClient } from '../../services/api/services-client.js';
import { withLockedAppName } from '../../services/api/services-error.js';
import type { AppChange, JobChange } from '../fields/services/service-rows.js';

/** Applies `change` to an app. Resolves once the scheduler has accepted it. */
export async function changeApp(
  client: ServicesClient | undefined,
  { app, change }: { readonly app: string; readonly change: AppChange },
  signal: AbortSignal,
): Promise<void> {
  const services = requireServices(client);
  try {
    switch (change.action) {
      case 'scale':
        await services.changeApp(app, { instances: change.instances }, { force: change.force }, signal);
        return;
      case 'restart':
        await services.restartApp(app, change.force, signal);
        return;
      case 'rollback': {
        const { force, from, version } = change;
        await services.changeApp(app, { version }, { force, keepInstances: true, version: from }, signal);
        return;
      }
      case 'delete':
        await services.deleteApp(app, signal);
        return;
      default:
        await services.controlRollout(app, change.action, signal);
        return;
    }
  } catch (error) {
    throw withoutCliHint(error, app);
  }
}

/**
 * Strips the command-line hint from a REFUSED error, because the view offers that option in its confirmation prompt.
 */
function withoutCliHint(error: unknown, app: string): unknown {
  if (!(error instanceof MesoError) || error.code !== 'REFUSED') return error;
  const { cause, details, message } = withLockedAppName(error, app);
  return new MesoError('REFUSED', message, { cause, details });
}

export async function changeJob(
  client: ServicesClient | undefined,
  { change, job }: { readonly job: string; readonly change: JobChange },
  signal: AbortSignal,
): Promise<void> {
  const services = requireServices(client);
  switch (change.action) {
    case 'run':
      await services.runJob(job, {}, signal);
      return;
    case 'stop':
      await services.stopRun(job, change.run, signal);
      return;
    case 'retry':
      await services.retryRun(job, change.run, signal);
      return;
    case 'delete':
      await services.deleteJob(job, signal);
      return;
    default:
      await services.switchJob(job, change.action, signal);
      return;
  }
}

export function requireServices(services: ServicesClient | undefined): ServicesClient {
  if (services === undefined) throw new MesoError('NO_LEADER', 'no services scheduler is running in this cluster');
  return services;
}
