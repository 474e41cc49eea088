/** Relates the services of a Compose file to those that 0.2.0 made from it. Pure. */
import { mapValues } from '../../base/map-values.js';
import { canUpdateWithoutRestart } from '../api/messages/describe-change.js';
import type { Release } from '../api/records/projects.js';
import type { AppSpec } from '../spec/app-spec.js';
import { isDeepEqual } from '../spec/configuration.js';
import type { AppDocument, ProjectDocument, ServiceDocument } from '../spec/native/document-schema.js';
import { toNativeDocument } from '../spec/native/print-document.js';
import { compact } from '../spec/native/request-draft.js';
import { COMPOSE_PROJECT_LABEL, type ServiceSpec } from '../spec/project-spec.js';

/** Whether the release leaves `running` as it is, although `wanted` differs from it. */
export function isDeferred(
  name: string,
  wanted: ServiceSpec,
  running: ServiceSpec | undefined,
  releases: readonly Release[],
  pull = false,
): boolean {
  if (running?.spec.labels[COMPOSE_PROJECT_LABEL] === undefined) return false;
  const [now, next] = [running, wanted].map(({ spec }) => withoutNewRules(name, toNativeDocument(spec)));
  if (!isDeepEqual(now, next)) return false;
  const last = releases.find(({ number, plan, steps }) => {
    const isUndone = steps[name]?.change !== 'none' && ['waiting', 'restored'].includes(steps[name]?.state ?? '');
    return number > 0 && Object.hasOwn(plan.spec.services, name) && !isUndone;
  })?.plan.spec.services[name];
  if (last === undefined) return true;
  const hasMoved = Object.entries(wanted.imageDigests ?? {}).some(
    ([image, digest]) => digest !== (last.imageDigests?.[image] ?? (pull ? undefined : digest)),
  );
  const isSame =
    last.kind === 'app'
      ? canUpdateWithoutRestart(last.spec, wanted.spec as AppSpec)
      : isDeepEqual(last.spec, wanted.spec);
  return last.deferred !== undefined && isSame && !hasMoved;
}

export function forEarlierScheduler(project: ProjectDocument): ProjectDocument {
  const services = mapValues(project.services, (service, name) =>
    service.labels?.[COMPOSE_PROJECT_LABEL] === undefined ? service : withoutNewRules(name, service),
  );
  return { ...project, services };
}

function withoutNewRules(name: string, service: ServiceDocument): ServiceDocument {
  const { files = {}, hostname, restart: _, ...others } = service as AppDocument;
  return compact({
    ...others,
    hostname: hostname === name ? undefined : hostname,
    files: Object.fromEntries(Object.entries(files).filter(([, { directory }]) => directory !== true)),
  });
}
