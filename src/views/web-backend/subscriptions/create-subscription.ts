/** Creates the subscription that a browser client requested. */

import { ProjectLoader } from '../../control/project-loader.js';
import { severityRank } from '../../fields/health/health.js';
import type { RowByTable, TableName } from '../../fields/rows.js';
import { toListedProject } from '../../fields/services/project-rows.js';
import type { ClusterModel } from '../../model/cluster-model.js';
import type { ProjectPayload, ProjectsPayload } from '../../web/apps-protocol.js';
import { type EntityPayload, MAX_TABLE_ROWS } from '../../web/protocol.js';
import { AgentMapSubscription } from '../agent-map.js';
import { subscribeToDaemonLog } from '../daemon-log.js';
import { subscribeToRoutes } from '../operations/routes.js';
import { subscribeToSecret, subscribeToSecrets } from '../operations/secrets.js';
import { subscribeToVolumes } from '../operations/volumes.js';
import type { ValidatedSubscriptionRequest } from '../read-message.js';
import { RowSerializer } from '../row-serializer.js';
import { subscribeToApp, subscribeToAppLog, subscribeToApps } from './apps-subscription.js';
import { subscribeToMaintenance, subscribeToMasters } from './cluster-subscriptions.js';
import { DetailsSubscription } from './details-subscription.js';
import { EventsSubscription } from './events-subscription.js';
import { subscribeToJob, subscribeToJobs } from './jobs-subscription.js';
import {
  buildActivityHistoryPayload,
  buildClusterPayload,
  buildSharesPayload,
  buildTotalsPayload,
  createModelSubscription,
} from './model-subscriptions.js';
import { subscribeToProblems } from './problems-subscription.js';
import { createServicesSubscription } from './services-subscription.js';
import type { BrowserClientContext, BrowserSubscription } from './subscription.js';
import { reuseEqualItems, type SubscriptionValue } from './subscription-diff.js';
import { TableSubscription } from './table-subscription.js';
import { subscribeToTaskLog, subscribeToTaskUsage } from './task-subscriptions.js';

const NO_PROJECTS: ProjectsPayload = { services: 'here', error: '', total: 0, rows: [] };
const NO_PROJECT: ProjectPayload = { services: 'here', error: '', found: null };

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
    case 'shares':
      return createModelSubscription(model, () => buildSharesPayload(model));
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

/** Subscription for one entity with all of its fields. If the entity is removed, its last row is retained. Pure. */
class EntitySubscription<Name extends TableName> implements BrowserSubscription {
  readonly #writer: RowSerializer<Name>;
  #row: RowByTable[Name] | undefined;
  #value: EntityPayload | undefined;

  constructor(
    private readonly model: ClusterModel,
    private readonly table: Name,
    private readonly key: string,
  ) {
    this.#writer = new RowSerializer(table, { facts: 'all' });
  }

  value(): SubscriptionValue {
    const row = this.model.tables[this.table].get(this.key);
    if (this.#value === undefined || row !== this.#row) this.#value = this.#make(row);
    this.#row = row;
    return this.#value as unknown as SubscriptionValue;
  }

  close(): void {}

  #make(row: RowByTable[Name] | undefined): EntityPayload {
    if (row !== undefined) return { state: 'here', row: this.#writer.write(row) };
    const last = this.#value?.row ?? null;
    return { state: last === null ? 'unknown' : 'gone', row: last };
  }
}

function subscribeToProjects(context: BrowserClientContext): BrowserSubscription {
  return createServicesSubscription(context, NO_PROJECTS, async ({ before, services, signal }) => {
    const all = (await services.projects(signal)).map(toListedProject);
    const rows = all.sort((a, b) => severityRank(a.severity) - severityRank(b.severity)).slice(0, MAX_TABLE_ROWS);
    return { ...NO_PROJECTS, total: all.length, rows: reuseEqualItems(before?.rows ?? [], rows) };
  });
}

function subscribeToProject(context: BrowserClientContext, name: string): BrowserSubscription {
  const loader = new ProjectLoader(context.clock);
  return createServicesSubscription(context, NO_PROJECT, async ({ services, signal }) => ({
    ...NO_PROJECT,
    found: (await loader.load(services, name, signal)) ?? null,
  }));
}
