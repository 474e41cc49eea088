// The part of gen-wire.mjs that generates `Unrolled` loops (src/wire/schema.ts) for the types sent for every task.
import protobuf from 'protobufjs';

const OF_PACKAGE = {
  'mesos.v1': `AgentID AgentInfo CommandInfo ContainerID ContainerStatus DiscoveryInfo Environment Environment.Variable ExecutorID
    FrameworkID FrameworkInfo FrameworkInfo.Capability Filters Label Labels
    NetworkInfo NetworkInfo.IPAddress Offer Offer.Operation Offer.Operation.Launch OfferID Resource Resource.AllocationInfo Task TaskID TaskInfo TaskStatus Value.Range Value.Ranges Value.Scalar`,
  'mesos.v1.scheduler': 'Call Call.Accept Call.Acknowledge Event Event.Update',
  'mesoctl.checkpoint.v1': 'Container PendingUpdate Task',
  'mesoctl.link.v1': 'AcknowledgeUpdate AgentFrame LinkRecord MasterFrame RunTasks StatusUpdate',
  'mesoctl.registry.v1': 'Operation',
};
const UNROLLED = new Set(
  Object.entries(OF_PACKAGE).flatMap(([prefix, names]) => names.split(/\s+/).map((name) => `.${prefix}.${name}`)),
);

const WIRE_LENGTH = 2;

/** The last argument of `messageType`, with its comma; empty for most types. `fields`: in number order. */
export function renderUnrolled(type, fields) {
  if (!UNROLLED.has(type.fullName)) return '';
  const oneofs = type.oneofsArray.map(({ name }) => `    let has_${name} = false;`);
  const required = fields.filter((field) => field.required).map(({ name }) => `m.${name} !== undefined`);
  return [
    ', {',
    `  write(w, m, f${required.length > 0 ? ', unset' : ''}) {`,
    ...fields.toReversed().map((field) => `    ${renderWrite(field)}`),
    '  },',
    '  read(r, m, f, other) {',
    ...oneofs,
    '    while (r.position < r.end) {',
    '      const tag = r.tag();',
    '      switch (tag) {',
    ...fields.map((field) => `        case ${tagOf(field)}: ${renderRead(field)} break;`),
    '        default: other(r, m, tag);',
    '      }',
    '    }',
    `    return ${required.join(' && ') || 'true'};`,
    '  },',
    '}',
  ].join('\n');
}

function renderWrite({ id, name, required }) {
  if (required) return `f[${id}](w, m.${name} ?? unset('${name}'));`;
  return `if (m.${name} !== undefined) f[${id}](w, m.${name});`;
}

function renderRead(field) {
  const { id, map, name, partOf, repeated, resolvedType } = field;
  const isAddedTo = map || repeated || resolvedType instanceof protobuf.Type;
  // An unknown enum value leaves the field unchanged.
  const read =
    !isAddedTo && resolvedType instanceof protobuf.Enum
      ? `{ const v = f[${id}](r); if (v !== undefined) m.${name} = v; }`
      : `m.${name} = f[${id}](r${isAddedTo ? `, m.${name}` : ''});`;
  // A second member of a oneof is rare, so the generic path handles it and clears the first.
  return partOf ? `if (has_${partOf.name}) other(r, m, tag); else ${read} has_${partOf.name} = true;` : read;
}

function tagOf({ id, map, resolvedType, type }) {
  const scalar = resolvedType instanceof protobuf.Enum ? 'int32' : type;
  return id * 8 + (map ? WIRE_LENGTH : (protobuf.types.basic[scalar] ?? WIRE_LENGTH));
}
