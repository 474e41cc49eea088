/** Converts a Compose project to separate apps and jobs, with the role, secret versions and image ports of the cluster. */

import type { DeployRules } from '../../../../compose/deploy-rules.js';
import { splitProject } from '../../../../services/api/documents.js';
import type { SourceDocument } from '../../../../services/formats/parse-definitions.js';
import { parentGroupId, toIdSegment } from '../../../../services/spec/app-id.js';
import { COMPOSE_PROJECT_LABEL } from '../../../../services/spec/project-spec.js';
import { type LocalProject, requireSameProject } from '../../../../views/operations/projects/local-project.js';
import { planSecrets } from '../../../../views/operations/projects/project-secrets.js';
import { withStoredVolumeNames } from '../../../../views/operations/projects/volume-names.js';
import { locateError } from '../../../../views/operations/submit-documents.js';
import { type ServicesSession, send } from '../../../shared/sessions/services-session.js';
import { findImagePorts } from './image-ports.js';

export type SplitService = Awaited<ReturnType<typeof splitProject>>[number];

export function splitServices(source: SourceDocument): Promise<readonly SplitService[]> {
  return splitProject(source.value).catch((error) => {
    throw locateError(error, [source]);
  });
}

export async function inspectCluster(project: LocalProject, session: ServicesSession, rules?: DeployRules) {
  const { name } = project;
  const [apps, jobs] = await send(session, (signal) =>
    Promise.all([session.services.apps(signal), session.services.jobs(signal)]),
  );
  const all = { apps: apps.filter(({ state }) => state !== 'deleting'), jobs };
  const hasLabel = ({ labels }: { readonly labels: Readonly<Record<string, string>> }) =>
    toIdSegment(labels[COMPOSE_PROJECT_LABEL] ?? '') === name;
  // The id is checked too, because a definition that was copied to another group keeps the label.
  const owned = {
    apps: all.apps.filter(({ id, spec }) => hasLabel(spec) && parentGroupId(id) === `/${name}`),
    jobs: jobs.filter(({ spec }) => hasLabel(spec) && spec.id.startsWith(`${name}.`)),
  };
  requireSameProject(
    project,
    [...owned.apps, ...owned.jobs].map(({ spec }) => spec),
  );
  const names = [...Object.keys(project.source.value.services as object), ...project.inactiveServices];
  const current = owned.apps.find(({ id }) => names.some((one) => id === `/${name}/${one}`)) ?? owned.apps[0];
  const secrets = await planSecrets(await withStoredVolumeNames(project, session, rules), current?.spec.role, session);
  const split = await splitServices(secrets.source);
  const ports = await findImagePorts(project, split, owned.apps, session);
  const services = split.map((service) => {
    const value = service.withPorts?.(ports.get(service.id) ?? []) ?? service.document;
    const source: SourceDocument = {
      value,
      locate: (at, why) => project.source.locate(['services', service.name, ...at], why),
    };
    return { ...service, source };
  });
  return { all, owned, role: String(secrets.source.value.role), secrets, services };
}
