/** Creates the subscription that a browser client requested. */

import { AgentMapSubscription } from '../agent-map.js';
import { subscribeToDaemonLog } from '../daemon-log.js';
import { subscribeToRoutes } from '../operations/routes.js';
import { subscribeToSecret, subscribeToSecrets } from '../operations/secrets.js';
import { subscribeToVolumes } from '../operations/volumes.js';
import type { ValidatedSubscriptionRequest } from '../read-message.js';
import { subscribeToApp, subscribeToAppLog, subscribeToApps } from './apps-subscription.js';
import { subscribeToMaintenance, subscribeToMasters } from './cluster-subscriptions.js';
import { DetailsSubscription } from './details-subscription.js';
import { EntitySubscription } from './entity-subscription.js';
import { EventsSubscription } from './events-subscription.js';
import { subscribeToJob, subscribeToJobs } from './jobs-subscription.js';
import {
  buildActivityHistoryPayload,
  buildClusterPayload,
  buildTotalsPayload,
  createModelSubscription,
} from './model-subscriptions.js';
import { subscribeToProblems } from './problems-subscription.js';
import { subscribeToProject, subscribeToProjects } from './projects-subscription.js';
import type { BrowserClientContext, BrowserSubscription } from './subscription.js';
import { TableSubscription } from './table-subscription.js';
import { subscribeToTaskLog, subscribeToTaskUsage } from './task-subscriptions.js';

export function createSubscription(
  context: BrowserClientContext,
  request: ValidatedSubscriptionRequest,
): BrowserSubscription {
  const { model } = context;
  switch (request.part) {
    case 'cluster':
      return createModelSubscription(model, () => buildClusterPayload(context));
    case 'totals':
      return createModelSubscription(model, () => buildTotalsPayload(model));
    case 'history':
      return createModelSubscription(model, () => buildActivityHistoryPayload(model));
    case 'problems':
      return subscribeToProblems(context, request.count);
    case 'events':
      return new EventsSubscription(model, request);
    case 'table':
      return new TableSubscription(context, request.table, request);
    case 'thing':
      return new EntitySubscription(model, request.table, request.key);
    case 'details':
      return new DetailsSubscription(context, request);
    case 'map':
      return new AgentMapSubscription(context, request);
    case 'log':
      return subscribeToTaskLog(context, request);
    case 'daemonLog':
      return subscribeToDaemonLog(context, request);
    case 'usage':
      return subscribeToTaskUsage(context, request);
    case 'secrets':
      return subscribeToSecrets(context, request.text);
    case 'secret':
      return subscribeToSecret(context, request.name);
    case 'volumes':
      return subscribeToVolumes(context, request);
    case 'routes':
      return subscribeToRoutes(context, request.text);
    case 'masters':
      return subscribeToMasters(context);
    case 'maintenance':
      return subscribeToMaintenance(context);
    case 'projects':
      return subscribeToProjects(context);
    case 'project':
      return subscribeToProject(context, request.project);
    case 'apps':
      return subscribeToApps(context, request);
    case 'app':
      return subscribeToApp(context, request);
    case 'appLog':
      return subscribeToAppLog(context, request);
    case 'jobs':
      return subscribeToJobs(context);
    case 'job':
      return subscribeToJob(context, request);
  }
}
