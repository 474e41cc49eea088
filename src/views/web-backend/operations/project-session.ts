/** Connects the operations on projects with the credentials of a browser's user. */
import { requireServices } from '../../control/change-services.js';
import type { ProjectSession } from '../../operations/projects/session.js';
import { WebVolumeCatalog } from '../backups/web-catalog.js';
import type { BrowserClientContext } from '../subscriptions/subscription.js';
import { findScheduler, masterSessionOf } from './cluster-access.js';

export interface WebProjectSession extends ProjectSession {
  readonly catalog: WebVolumeCatalog;
}

export async function openProjectSession(context: BrowserClientContext): Promise<WebProjectSession> {
  const [services, cluster] = [requireServices(await findScheduler(context)), masterSessionOf(context)];
  return { services, cluster, catalog: new WebVolumeCatalog(cluster, services) };
}
