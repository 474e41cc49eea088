/** Adds the ports that an image exposes to an app of a project, because the apps of a scope can reach only declared ports. Pure. */
import type { AppSpec } from '../../spec/app-spec.js';
import type { AppDocument, NativeDocument } from './document-schema.js';
import { valueAt } from './draft-builder.js';

/** Records the ports that an app's image exposes, as in `80/tcp,53/udp`, so that later deployments need no registry. */
export const IMAGE_PORTS_LABEL = 'mesoctl.compose.image-ports';

/**
 * Whether the ports that the image exposes are added to the document. True for an app that has a scope and an image,
 * and declares no ports other than generated ones such as `tcp-80`.
 */
export function takesImagePorts(document: NativeDocument): document is AppDocument {
  if (document.kind !== 'app' || document.scope === undefined || document.image === undefined) return false;
  const foreign = valueAt(document.marathon, ['container', 'portMappings']);
  return foreign === undefined && Object.keys(document.ports ?? {}).every((name) => /^(tcp|udp)-\d+$/.test(name));
}

export function recordedImagePortsOf(spec: AppSpec | undefined): readonly string[] | undefined {
  return spec?.labels[IMAGE_PORTS_LABEL]?.split(',').filter((entry) => /^\d+\/(tcp|udp)$/.test(entry));
}

/**
 * Adds the image's exposed ports to the document if `takesImagePorts` is true. If `exposed` is undefined (not yet
 * known), assumes port 80 and the ports that the routes and health check use.
 */
export function withImagePorts(document: NativeDocument, exposed: readonly string[] | undefined): NativeDocument {
  if (!takesImagePorts(document)) return document;
  const { health, labels, leader, routes = [] } = document;
  const used = [health, leader, ...routes].map((one) => valueAt(one, ['port'])).filter(Number.isInteger);
  const entries = exposed ?? [...used, 80].map((port) => `${port}/tcp`);
  const ports = new Map(Object.entries(document.ports ?? {}));
  for (const [port, protocol] of entries.map((entry) => entry.split('/')))
    if (!ports.has(`${protocol}-${port}`))
      ports.set(`${protocol}-${port}`, { container: Number(port), protocol: protocol === 'udp' ? protocol : 'tcp' });
  return {
    ...document,
    ports: Object.fromEntries(ports),
    labels: { ...labels, [IMAGE_PORTS_LABEL]: entries.join(',') },
  };
}
