/** Changes of apps and jobs that a tab asks for. What services have against them is told as they say it. */
import { MesoError } from '../../base/error.js';
import { nameLocked } from '../../services/client/services-error.js';
import type { AppChange, JobChange } from '../web/apps-protocol.js';
import { servicesOf } from './ask-services.js';
import type { TabWorld } from './live-part.js';

const DONE = {};

/** Resolves when it is accepted. */
export async function changeApp(
  world: TabWorld,
  { app, change }: { readonly app: string; readonly change: AppChange },
  signal: AbortSignal,
): Promise<object> {
  const services = await servicesFor(world, signal);
  try {
    switch (change.action) {
      case 'scale':
        await services.changeApp(app, { instances: change.instances }, { force: change.force }, signal);
        return DONE;
      case 'restart':
        await services.restartApp(app, change.force, signal);
        return DONE;
      case 'rollback': {
        const { force, from, version } = change;
        await services.changeApp(app, { version }, { force, version: from }, signal);
        return DONE;
      }
      case 'delete':
        await services.deleteApp(app, signal);
        return DONE;
      default:
        await services.steerRollout(app, change.action, signal);
        return DONE;
    }
  } catch (error) {
    throw withoutFlags(error, app);
  }
}

/** What a command line would say to try is a box to tick here. */
function withoutFlags(error: unknown, app: string): unknown {
  if (!(error instanceof MesoError) || error.code !== 'REFUSED') return error;
  const { cause, details, message } = nameLocked(error, app);
  return new MesoError('REFUSED', message, { cause, details });
}

export async function changeJob(
  world: TabWorld,
  { change, job }: { readonly job: string; readonly change: JobChange },
  signal: AbortSignal,
): Promise<object> {
  const services = await servicesFor(world, signal);
  switch (change.action) {
    case 'run':
      await services.runJob(job, {}, signal);
      return DONE;
    case 'stop':
      await services.stopRun(job, change.run, signal);
      return DONE;
    case 'retry':
      await services.retryRun(job, change.run, signal);
      return DONE;
    case 'delete':
      await services.deleteJob(job, signal);
      return DONE;
    default:
      await services.switchJob(job, change.action, signal);
      return DONE;
  }
}

async function servicesFor(world: TabWorld, signal: AbortSignal) {
  const services = await servicesOf(world, signal);
  if (services === undefined) throw new MesoError('NO_LEADER', 'nothing runs apps in this cluster now');
  return services;
}
