/** Connects the operations on projects with the credentials of a browser's user. */
import { requireServices } from '../../control/change-services.js';
import type { ProjectSession } from '../../operations/projects/session.js';
import type { BrowserClientContext } from '../subscriptions/subscription.js';
import { findScheduler, masterSessionOf } from './cluster-access.js';

export async function openProjectSession(context: BrowserClientContext): Promise<ProjectSession> {
  return { services: requireServices(await findScheduler(context)), cluster: masterSessionOf(context) };
}
