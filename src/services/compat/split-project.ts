/** Turns the project of a Compose file into the apps and jobs that 0.2.0 made from that file. Pure. */
import { invalidFieldsError } from '../api/invalid-fields.js';
import type { NativeDocument } from '../formats/native/document-schema.js';
import type { Json } from '../formats/native/draft-builder.js';
import { takesImagePorts, withImagePorts } from '../formats/native/image-ports.js';
import { expandService, readProjectDocument } from '../formats/native/read-project.js';
import { forEarlierScheduler } from '../plan/adoption.js';
import { planVolumes } from '../plan/project-volumes.js';
import { serviceIdOf } from '../spec/project-spec.js';

export interface SplitService {
  readonly name: string;
  readonly id: string;
  readonly kind: 'app' | 'job';
  /** Stages are deployed in ascending order, and the jobs of a stage run before its apps start. */
  readonly stage: number;
  readonly dependencies: readonly SplitService[];
  /** The service as an app or job document, without the ports that only its image declares. */
  readonly document: NativeDocument;
  /**
   * Returns `document` with the image's exposed ports, such as `80/tcp`, added. Undefined if the service takes no ports
   * from its image.
   */
  readonly withPorts: ((exposed: readonly string[]) => NativeDocument) | undefined;
}

/**
 * Splits a project document into its services, dependencies first. Throws BAD_INPUT, with error paths as if `value`
 * were the only document of a request.
 */
export function splitProject(value: Json): readonly SplitService[] {
  const { document: written, errors: invalid } = readProjectDocument(value);
  const planned = written && planVolumes(forEarlierScheduler(written), { current: undefined, volumes: [] }, true);
  const unsupported = [
    ...(written?.release === undefined ? [] : [['release']]),
    ...Object.entries(written?.services ?? {}).flatMap(([name, keys]) =>
      'irreversible' in keys ? [['services', name, 'irreversible']] : [],
    ),
  ].map((at) => ({
    at,
    why: 'this setting needs releases, which the cluster does not have yet: upgrade it, and unset MESOCTL_COMPOSE_RULES',
  }));
  const errors = [...invalid, ...(planned?.errors ?? []), ...unsupported];
  if (planned === undefined || errors.length > 0)
    throw invalidFieldsError(errors.map(({ at, why }) => ({ at: ['documents', 0, ...at], why })));
  const project = planned.document;
  const ordered = new Map<string, SplitService>();
  const visit = (name: string): SplitService[] => {
    const [known, keys] = [ordered.get(name), project.services[name]];
    if (known !== undefined || keys === undefined) return known === undefined ? [] : [known];
    const kind = keys.kind === 'job' ? 'job' : 'app';
    const dependencies = Object.keys(keys.needs ?? {})
      .sort()
      .flatMap(visit);
    const stage = Math.max(0, ...dependencies.map((other) => other.stage + (kind === 'job' ? 1 : 0)));
    const own = expandService(project, name, keys);
    const apps = dependencies.flatMap((other) => (other.kind === 'app' ? other.id : []));
    const document =
      own.kind === 'job' || apps.length === 0 ? own : { ...own, marathon: { ...own.marathon, dependencies: apps } };
    const withPorts = takesImagePorts(document)
      ? (exposed: readonly string[]) => withImagePorts(document, exposed)
      : undefined;
    const service = {
      name,
      id: serviceIdOf(project.name, name, kind),
      kind,
      stage,
      dependencies,
      document,
      withPorts,
    } as const;
    ordered.set(name, service);
    return [service];
  };
  for (const name of Object.keys(project.services)) visit(name);
  return [...ordered.values()];
}
