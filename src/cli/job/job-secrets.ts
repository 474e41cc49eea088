/** Checks the secrets of a job that flags describe. */

import { normalizeJobDefinition } from '../../services/api/definition-formats.js';
import { isSpecErrors, type JobSpec } from '../../services/api/definitions.js';
import { fetchAppDefaults } from '../../views/operations/app-defaults.js';
import { requireUsableSecrets } from '../../views/operations/require-secrets.js';
import type { ServicesSession } from '../services/services-session.js';

/** Throws NOT_FOUND if a run could not get one of its secrets. The scheduler reports any other error in the definition. */
export async function requireJobSecrets(
  job: object,
  before: JobSpec | undefined,
  session: ServicesSession,
): Promise<void> {
  const { defaults } = await fetchAppDefaults([], session);
  const spec = normalizeJobDefinition(job, session.nowMs(), { before, defaults });
  if (!isSpecErrors(spec)) await requireUsableSecrets([{ spec: spec.run }], session.cluster);
}
