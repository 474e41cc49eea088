/** Sends a project's secret values directly to the masters. Secret values never pass through the scheduler. */
import { MesoError } from '../../../base/error.js';
import { isWriteConflict } from '../../../client/conditional-write.js';
import type { SourceDocument } from '../../../services/formats/parse-definitions.js';
import type { CallerDefaults } from '../../../services/spec/account-defaults.js';
import { DEFAULT_RESIDENT_ROLE } from '../../../services/spec/rules/resident-rules.js';
import type { SetSecret, SetSecretResult } from '../../../wire/gen/mesoctl-secrets.js';
import { describeSetResult, UNSEALED_WARNING } from '../../fields/details/secret.js';
import { changeLine, type PlanLine } from '../../fields/services/plan-lines.js';
import { callSecretsApi } from '../secrets.js';
import type { LocalProject } from './local-project.js';
import { callScheduler, type ProjectSession } from './session.js';

interface SecretChange {
  readonly request: SetSecret;
  /** The result of a dry run of `request`. */
  readonly expected: SetSecretResult;
}

export interface SecretPlan {
  /** The project's document, with its role and the versions that its secrets will have. */
  readonly source: SourceDocument;
  readonly changes: readonly SecretChange[];
}

/**
 * Determines which secrets would change, with dry runs. Also chooses the project's role, because a new secret is stored
 * with that role before the project is. `currentRole` is the role of the deployed project.
 */
export async function planSecrets(
  { name: project, secrets: values, source }: LocalProject,
  currentRole: string | undefined,
  session: ProjectSession,
): Promise<SecretPlan> {
  const { cluster } = session;
  const role = (source.value.role as string | undefined) ?? currentRole ?? (await fetchNewRole(project, session));
  const secrets: Record<string, unknown> = { ...(source.value.secrets as object) };
  const changes: SecretChange[] = [];
  for (const [key, value] of values) {
    const name = `${project}/${key}`;
    const [existing] = await callSecretsApi(cluster, (options) =>
      cluster.client.listSecrets({ names: [name] }, options),
    );
    // Sets the role only on a new secret. A role added to an existing secret could read its earlier versions.
    const request = { name, value, roles: existing === undefined ? [role] : [] };
    const expected = await callSecretsApi(cluster, (options) =>
      cluster.client.setSecret({ ...request, dry_run: true }, options),
    );
    secrets[key] = { version: expected.secret.version };
    if (expected.previous?.version !== expected.secret.version) changes.push({ request, expected });
  }
  return { source: { ...source, value: { ...source.value, role, secrets } }, changes };
}

async function fetchNewRole(project: string, session: ProjectSession): Promise<string> {
  const { fallbackRole, role } = await fetchDefaultRoles(project, session);
  return role ?? fallbackRole ?? DEFAULT_RESIDENT_ROLE;
}

/**
 * Returns the default roles of the caller's account, or the role that the top-level `group` enforces. `fallbackRole`
 * applies only to a new workload.
 */
export async function fetchDefaultRoles(
  group: string,
  session: ProjectSession,
): Promise<Pick<CallerDefaults, 'fallbackRole' | 'role'>> {
  const { services } = session;
  const [defaults, groups] = await callScheduler(session, (signal) =>
    Promise.all([services.accountDefaults(signal), services.groups(signal)]),
  );
  const enforcesRole = groups.some(({ enforceRole, id }) => enforceRole && id === `/${group}`);
  return enforcesRole ? { role: group } : defaults;
}

export function pendingSecretsOf({ changes }: SecretPlan) {
  return changes.map(({ expected: { secret } }) => ({
    name: secret.name,
    roles: [...(secret.roles ?? [])],
    version: secret.version,
  }));
}

export function describeSecretPlan({ changes }: SecretPlan): readonly PlanLine[] {
  const lines = changes.map(({ expected, request }) =>
    changeLine(`secret ${request.name}: ${describeSetResult(request, expected)}`),
  );
  return changes.some(({ expected }) => expected.unsealed)
    ? [{ kind: 'warning', text: UNSEALED_WARNING }, ...lines]
    : lines;
}

export async function setSecrets({ changes }: SecretPlan, { cluster }: ProjectSession): Promise<void> {
  for (const { expected, request } of changes) {
    const guarded = { ...request, if_version: expected.previous?.version ?? 0 };
    const result = await callSecretsApi(cluster, (options) => cluster.client.setSecret(guarded, options)).catch(
      (error) => (isWriteConflict(error) ? undefined : Promise.reject(error)),
    );
    if (result?.secret.version !== expected.secret.version)
      throw new MesoError(
        'REFUSED',
        `another client changed the secret ${request.name}, so no app was deployed: repeat the command`,
      );
  }
}
