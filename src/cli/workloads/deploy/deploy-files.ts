/** Implements `app deploy`. It loads the Compose converter only for a project. */

import { invalidFlagError } from '../../../base/flags/bad-flag.js';
import { readDeployRules } from '../../../compose/deploy-rules.js';
import type { ApplyResponse, PlanResponse } from '../../../services/api/changes.js';
import { isProjectSource } from '../../../services/formats/parse-definitions.js';
import { definitionsOf, isComposeSource, readDefinitionSources } from '../../shared/files/definition-files.js';
import { withServicesSession } from '../../shared/sessions/services-session.js';
import type { Change } from '../app/app-json.js';
import {
  applyAndWait,
  applyDocuments,
  applyOptionsOf,
  planDocuments,
  printChanges,
  printRecords,
  printWarnings,
} from '../app/apply-documents.js';
import { buildImages } from '../project/build-images.js';
import type { ProjectDeployFlags } from '../project/deploy-project.js';

/** Deploys the files and returns the exit status. */
export async function deployFiles(paths: readonly string[], given: ProjectDeployFlags): Promise<number> {
  const flags = { ...given, ...readDeployRules(process.env) };
  const sources = await readDefinitionSources(paths);
  if (sources.some((source) => isComposeSource(source) || isProjectSource(source)))
    return (await import('../project/deploy-project.js')).deployProject(sources, flags, { isAppDeploy: true });
  const flag = (['project', 'profile', 'env-file', 'role', 'prune'] as const).find((name) => flags[name]);
  if (flag !== undefined) throw invalidFlagError(`--${flag}`, 'applies only to a Compose file: remove the flag');
  const written = new Map(definitionsOf(sources).map(({ directory, source }) => [source, { ...source, directory }]));
  return withServicesSession(flags, async (session) => {
    const options = { ...applyOptionsOf(flags), accept_data_risk: flags['accept-data-risk'] };
    const { documents, pending } = await buildImages([...written.values()], flags, session);
    let changes: readonly Change[] = [];
    const submit = async <Response extends ApplyResponse | PlanResponse>(sent: Promise<Response>) => {
      const response = await sent;
      changes = response.changes;
      printWarnings(response, session);
      printChanges(changes, session, { showsDiff: true });
      return response;
    };
    if (flags['dry-run']) await submit(planDocuments(documents, { ...options, pending_images: pending }, session));
    else {
      const apply = async () => (await submit(applyDocuments(documents, options, session))).changes;
      const status = await applyAndWait(session, flags, apply);
      if (status !== 0) return status;
    }
    await printRecords(changes, session, flags);
    return 0;
  });
}
