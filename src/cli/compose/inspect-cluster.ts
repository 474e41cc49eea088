/** Fetches the inputs of a conversion from the cluster. `app deploy` and `app convert` share this, so their definitions are equal. */
import { MesoError } from '../../base/error.js';
import { DEFAULT_RESIDENT_ROLE } from '../../services/api/definition-rules.js';
import { parentGroupId } from '../../services/api/definitions.js';
import { callSecretsApi } from '../../views/operations/secrets.js';
import type { SetSecret, SetSecretResult } from '../../wire/gen/mesoctl-secrets.js';
import { withinTimeout } from '../cluster/session.js';
import type { ServicesSession } from '../services/services-session.js';
import type { ComposeFile, ComposeFlags, Conversion } from './compose-file.js';
import { type ClusterInputs, PROJECT_LABEL } from './convert-project.js';
import { findImagePorts } from './image-ports.js';
import { type Project, toIdSegment } from './project.js';

interface Labeled {
  readonly labels: Readonly<Record<string, string>>;
}

export interface SecretPlan {
  readonly request: SetSecret;
  /** The result of a dry run. */
  readonly expected: SetSecretResult;
}

export function changesSecret({ expected }: SecretPlan): boolean {
  return expected.previous?.version !== expected.secret.version;
}

/** Reports the file's errors before the cluster is contacted, and returns its secrets. It assumes that each image has a port, which a route may need. */
export function checkOffline(file: ComposeFile): Conversion['secrets'] {
  return file.convert({ role: DEFAULT_RESIDENT_ROLE, imagePortsOf: () => ['80/tcp'] }).secrets;
}

export async function inspectCluster(
  file: ComposeFile,
  values: Conversion['secrets'],
  flags: ComposeFlags,
  session: ServicesSession,
) {
  const { cluster, services } = session;
  const { name } = file.project;
  const [apps, jobs] = await withinTimeout(cluster.timeoutMs, 'the apps and jobs', (signal) =>
    Promise.all([services.apps(signal), services.jobs(signal)]),
  );
  const all = { apps: apps.filter(({ state }) => state !== 'deleting'), jobs };
  const hasLabel = ({ labels }: Labeled) => toIdSegment(labels[PROJECT_LABEL] ?? '') === name;
  // A copy of a definition in another group has the label too.
  const owned = {
    apps: all.apps.filter(({ id, spec }) => hasLabel(spec) && parentGroupId(id) === `/${name}`),
    jobs: jobs.filter(({ spec }) => hasLabel(spec) && spec.id.startsWith(`${name}.`)),
  };
  for (const { spec } of [...owned.apps, ...owned.jobs]) requireSameProject(spec, file.project);
  const [defaults, groups] = await withinTimeout(cluster.timeoutMs, 'the defaults of your account', (signal) =>
    Promise.all([services.accountDefaults(signal), services.groups(signal)]),
  );
  const enforcesRole = groups.some(({ enforceRole, id }) => enforceRole && id === `/${name}`);
  const current = owned.apps.find(({ id }) => file.project.allServices.some((one) => one.id === id)) ?? owned.apps[0];
  const role = flags.role ?? current?.spec.role ?? (enforcesRole ? name : defaults.role) ?? DEFAULT_RESIDENT_ROLE;
  const secrets = await planSecrets(values, role, session);
  const ports = await findImagePorts(file, owned.apps, values, session);
  const inputs: ClusterInputs = {
    role,
    imagePortsOf: ({ id }) => ports.get(id),
    secretVersions: new Map(secrets.map(({ expected: { secret } }) => [secret.name, secret.version])),
  };
  return { all, owned, inputs, secrets };
}

/** Compose keeps `my_shop` and `my-shop` apart, but here they would share apps, volumes and secrets. */
function requireSameProject({ labels }: Labeled, { composeName, name }: Project): void {
  const owner = labels[PROJECT_LABEL];
  if (owner !== composeName)
    throw new MesoError(
      'REFUSED',
      `the project ${composeName} needs the group /${name}, which belongs to the project ${owner}. Choose another name with --project, or update that project with --project ${owner}`,
    );
}

async function planSecrets(
  values: Conversion['secrets'],
  role: string,
  { cluster }: ServicesSession,
): Promise<readonly SecretPlan[]> {
  const plans: SecretPlan[] = [];
  for (const [name, value] of values) {
    const [existing] = await callSecretsApi(cluster, (options) =>
      cluster.client.listSecrets({ names: [name] }, options),
    );
    // An existing secret keeps its roles, because a new role could read its earlier versions.
    const request = { name, value, roles: existing === undefined ? [role] : [] };
    const expected = await callSecretsApi(cluster, (options) =>
      cluster.client.setSecret({ ...request, dry_run: true }, options),
    );
    plans.push({ request, expected });
  }
  return plans;
}
