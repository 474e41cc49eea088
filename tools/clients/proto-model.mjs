// Converts the messages of the scheduler API into the declarations of model.mjs.
import { fileURLToPath } from 'node:url';
import protobuf from 'protobufjs';

/** Every other scalar is an integer. */
const SCALAR_KINDS = { bool: 'boolean', bytes: 'bytes', double: 'number', float: 'number', string: 'string' };

/**
 * Returns `Call`, `Event`, the `AgentInfo` that executors receive, and every type that they contain. `Offer.Operation`
 * is named `OfferOperation`.
 */
export function readSchedulerProto() {
  const root = new protobuf.Root();
  root.resolvePath = (_origin, path) => fileURLToPath(new URL(`../../src/wire/proto/${path}`, import.meta.url));
  root.loadSync('mesos/v1/scheduler.proto', { keepCase: true, alternateCommentMode: true }).resolveAll();
  const roots = ['scheduler.Call', 'scheduler.Event', 'AgentInfo'];
  const nodes = new Set(roots.map((name) => root.lookupType(`mesos.v1.${name}`)));
  for (const { fieldsArray = [] } of nodes)
    for (const { resolvedType } of fieldsArray) if (resolvedType) nodes.add(resolvedType);
  return [...nodes].map((node) => ({
    name: nameOf(node),
    description: descriptionOf(node),
    ...(node instanceof protobuf.Enum
      ? { kind: 'enum', values: Object.keys(node.values) }
      : { kind: 'object', fields: node.fieldsArray.map(readField) }),
  }));
}

function readField(field) {
  const { map, name, repeated, required, resolvedType, type } = field;
  const of = resolvedType ? { kind: 'ref', name: nameOf(resolvedType) } : { kind: SCALAR_KINDS[type] ?? 'integer' };
  return {
    name,
    type: map || repeated ? { kind: map ? 'map' : 'list', of } : of,
    isRequired: required,
    description: descriptionOf(field),
  };
}

function nameOf({ name, parent }) {
  return parent instanceof protobuf.Type ? nameOf(parent) + name : name;
}

function descriptionOf({ comment }) {
  return comment?.replace(/\s+/g, ' ').trim();
}
