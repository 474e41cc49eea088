/** Compares a converted Compose file with a project's stored definition. Pure. */
import { isJsonObject } from '../../../base/json-object.js';
import { diffLines } from '../../../base/text/line-diff.js';
import type { ProjectResource } from '../../../services/api/projects.js';
import type { ProjectDocument } from '../../../services/formats/native/document-schema.js';
import type { Json } from '../../../services/formats/native/draft-builder.js';
import { IMAGE_PORTS_LABEL, withImagePorts } from '../../../services/formats/native/image-ports.js';
import { withPrivateDefault } from '../../../services/formats/native/ports.js';
import { toProjectDocument } from '../../../services/formats/native/print-project.js';
import { readNativeDocument } from '../../../services/formats/native/read-document.js';
import { expandService, readProjectDocument, toProjectSpec } from '../../../services/formats/native/read-project.js';
import type { ServiceSpec } from '../../../services/spec/project-spec.js';
import { isSpecErrors } from '../../../services/spec/spec-errors.js';
import { printProjectDefinition } from '../../fields/services/project-definition.js';

/** An existing service keeps these settings if the document omits them. */
const RETAINED_KEYS = ['host_user', 'instances'];

/** Returns the changes that deploying `converted` makes to the definition of `current`. */
export function diffConvertedProject(current: ProjectResource, converted: Json): readonly string[] {
  const stored = current.definition as ProjectDocument;
  const next = toStoredForm(converted, stored);
  const services = Object.entries(converted.services as Record<string, Json>).map(([name, written]) => {
    const before: Json = stored.services[name] ?? {};
    const retained = RETAINED_KEYS.filter((key) => written[key] === undefined && key in before);
    return [name, { ...next.services[name], ...Object.fromEntries(retained.map((key) => [key, before[key]])) }];
  });
  const definition = inOrderOf(stored, { ...next, services: Object.fromEntries(services) }) as Json;
  return diffLines(printProjectDefinition(current), printProjectDefinition({ ...current, definition }));
}

/** Spells a document as the scheduler prints it, without defaults. What this master cannot read stays as written. */
function toStoredForm(value: Json, stored: ProjectDocument): ProjectDocument {
  const { document } = readProjectDocument(value);
  if (document === undefined) return value as ProjectDocument;
  const specs = Object.entries(document.services).flatMap(([name, service]) => {
    // Only the scheduler reads images, so assume that the image exposes the same ports as before.
    const exposed = stored.services[name]?.labels?.[IMAGE_PORTS_LABEL]?.split(',').filter(Boolean) ?? [];
    const expanded = withImagePorts(expandService(document, name, service), exposed);
    const spec = readNativeDocument(withPrivateDefault(expanded, document.private_ports));
    if (isSpecErrors(spec)) return [];
    const { irreversible, needs = {} }: Json = service;
    const kind = service.kind === 'job' ? 'job' : 'app';
    return [[name, { kind, spec, needs, isIrreversible: irreversible || undefined } as ServiceSpec] as const];
  });
  const printed = toProjectDocument(toProjectSpec(document, Object.fromEntries(specs)));
  return { ...printed, services: { ...(value as ProjectDocument).services, ...printed.services } };
}

/** Sorts the keys of `value` like those of `model`, at every level, so that their order is not a difference. */
function inOrderOf(model: unknown, value: unknown): unknown {
  if (!isJsonObject(model) || !isJsonObject(value)) return value;
  const keys = new Set([...Object.keys(model).filter((key) => Object.hasOwn(value, key)), ...Object.keys(value)]);
  return Object.fromEntries(Array.from(keys, (key) => [key, inOrderOf(model[key], value[key])]));
}
