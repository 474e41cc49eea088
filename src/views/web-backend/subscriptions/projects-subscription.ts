/** Subscriptions for the project list and for one project. */

import { ProjectLoader } from '../../control/project-loader.js';
import { severityRank } from '../../fields/health/health.js';
import { toListedProject } from '../../fields/services/project-rows.js';
import type { ProjectPayload, ProjectsPayload } from '../../web/apps-protocol.js';
import { MAX_TABLE_ROWS } from '../../web/protocol.js';
import { createServicesSubscription } from './services-subscription.js';
import type { BrowserClientContext, BrowserSubscription } from './subscription.js';
import { reuseEqualItems } from './subscription-diff.js';

const NO_PROJECTS: ProjectsPayload = { services: 'here', error: '', total: 0, rows: [] };
const NO_PROJECT: ProjectPayload = { services: 'here', error: '', found: null };

export function subscribeToProjects(context: BrowserClientContext): BrowserSubscription {
  return createServicesSubscription(context, NO_PROJECTS, async ({ before, services, signal }) => {
    const all = (await services.projects(signal)).map(toListedProject);
    const rows = all.sort((a, b) => severityRank(a.severity) - severityRank(b.severity)).slice(0, MAX_TABLE_ROWS);
    return { ...NO_PROJECTS, total: all.length, rows: reuseEqualItems(before?.rows ?? [], rows) };
  });
}

export function subscribeToProject(context: BrowserClientContext, name: string): BrowserSubscription {
  const loader = new ProjectLoader(context.clock);
  return createServicesSubscription(context, NO_PROJECT, async ({ services, signal }) => ({
    ...NO_PROJECT,
    found: (await loader.load(services, name, signal)) ?? null,
  }));
}
