/** Plans the deployment of apps and jobs, for `app deploy` and for the editor of the web UI. */

import { MesoError } from '../../base/error.js';
import { withinTimeout } from '../../client/within-timeout.js';
import { hasFiles } from '../../services/api/definitions.js';
import type { AppReport } from '../../services/api/reports.js';
import type { SecretInfo } from '../../wire/gen/mesoctl-secrets.js';
import { fetchAppDefaults } from './app-defaults.js';
import type { DefinitionWithFile, Warn } from './parse-definitions.js';
import { type AppDeployPlan, planAppDeploy } from './plan-app.js';
import type { JobDeployPlan } from './plan-jobs.js';
import { requireUsableSecrets } from './require-secrets.js';
import type { DeploySession } from './session.js';

export interface DeployPlan {
  readonly apps: readonly AppDeployPlan[];
  readonly jobs: readonly JobDeployPlan[];
}

/** Compares definitions with the cluster, and changes nothing. The caller sets `pendingSecrets` before it applies the plan. */
export async function planDeployment(
  definitions: readonly DefinitionWithFile[],
  session: DeploySession,
  warn: Warn,
  pendingSecrets: readonly SecretInfo[] = [],
): Promise<DeployPlan> {
  const ofKind = (kind: 'app' | 'job') => definitions.filter(({ definition }) => definition.kind === kind);
  const ids = ofKind('app').map(({ definition }) => definition.id);
  const { timeoutMs } = session.cluster;
  const reports = await withinTimeout(timeoutMs, 'the list of apps', (signal) => fetchReports(ids, session, signal));
  const { defaults, enforcesRole } = await fetchAppDefaults(ids, session);
  const errors: string[] = [];
  const apps = ofKind('app').flatMap((app) => {
    try {
      return planAppDeploy(app, reports, defaults, enforcesRole(app.definition.id));
    } catch (error) {
      if (!(error instanceof MesoError)) throw error;
      errors.push(error.message);
      return [];
    }
  });
  if (errors.length > 0) throw new MesoError('BAD_INPUT', errors.join('\n'));
  const jobModule = ofKind('job').length > 0 ? await import('./plan-jobs.js') : undefined;
  const jobs = (await jobModule?.planJobs(ofKind('job'), session, defaults, warn)) ?? [];
  const consumers = [...apps, ...jobs.map(({ locate, spec }) => ({ locate, spec: spec.run }))];
  await requireUsableSecrets(consumers, session.cluster, pendingSecrets);
  return { apps, jobs };
}

/** Returns the reports of all apps by id. Those in `ids` include the contents of their files, which the list omits. */
async function fetchReports(
  ids: readonly string[],
  { services }: DeploySession,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, AppReport>> {
  const reports = new Map((await services.apps(signal)).map((report) => [report.id, report]));
  for (const id of ids.filter((one) => hasFiles(reports.get(one)?.spec ?? {}))) {
    const report = await services.app(id, signal);
    if (report === undefined) reports.delete(id);
    else reports.set(id, report);
  }
  return reports;
}
