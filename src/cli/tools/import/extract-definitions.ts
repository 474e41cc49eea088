/**
 * Extracts app, group, pod and job definitions from the API responses of any Marathon, Metronome or Chronos version, dropping
 * status fields.
 */

import { MesoError } from '../../../base/error.js';
import { isJsonObject } from '../../../base/json-object.js';
import { appSchemas } from '../../../services/formats/marathon/app-schema.js';
import { podSchemas } from '../../../services/formats/marathon/pod-schema.js';
import { withoutStatusKeys } from '../../../services/formats/marathon/status-keys.js';
import { chronosNameToJobId, isChronosJob } from '../../../services/formats/metronome/chronos-job.js';
import { withMetronomeDefaults } from '../../../services/formats/metronome/metronome-job.js';
import { absoluteId } from '../../../services/spec/app-id.js';
import { lenientSchemaFactory } from '../../../services/spec/schemas/schema.js';
import { isEmpty } from '../../../services/spec/warnings.js';

export type Json = Readonly<Record<string, unknown>>;

export type ImportedDefinition =
  /** An app or pod. `ignored` lists the keys that mesoctl does not recognize. */
  | {
      readonly kind: 'app' | 'pod';
      readonly id: string;
      readonly json: Json;
      readonly enforceRole: boolean;
      readonly ignored: readonly string[];
    }
  | {
      readonly kind: 'group';
      readonly id: string;
      readonly dependencies: readonly string[];
      readonly enforceRole: boolean;
    }
  | { readonly kind: 'job'; readonly id: string; readonly json: Json; readonly isChronos?: true };

const JOB_STATUS_KEYS = new Set(['activeRuns', 'history', 'historySummary']);
const KNOWN = {
  app: new Set(Object.keys(appSchemas(lenientSchemaFactory).app)),
  pod: new Set(Object.keys(podSchemas(lenientSchemaFactory))),
};
const MAX_DEPTH = 50;

/**
 * Returns all definitions in `document`. Throws BAD_INPUT, naming the source `name`, if it is not a recognized
 * response.
 */
export function extractDefinitions(document: unknown, name: string): readonly ImportedDefinition[] {
  const found: ImportedDefinition[] = [];
  read(document, { base: '/', enforceRole: false, depth: 0, name, found });
  return found;
}

interface TraversalContext {
  readonly base: string;
  /** Inherited from the top-level group. */
  readonly enforceRole: boolean;
  readonly depth: number;
  readonly name: string;
  readonly found: ImportedDefinition[];
}

function read(value: unknown, at: TraversalContext): void {
  if (Array.isArray(value)) {
    for (const one of value) read(one, at);
    return;
  }
  if (!isJsonObject(value) || at.depth > MAX_DEPTH)
    throw new MesoError(
      'BAD_INPUT',
      `${at.name} is not a response from /v2/groups, /v2/apps, /v1/jobs or /scheduler/jobs`,
    );
  if (isJsonObject(value.app)) read(value.app, at);
  else if (Array.isArray(value['*'])) read(value['*'], at);
  // The status of a pod has its definition under `spec`.
  else if (isJsonObject(value.spec) && 'containers' in value.spec) read(value.spec, at);
  else if ('apps' in value || 'pods' in value || 'groups' in value) readGroup(value, at);
  else if (isChronosJob(value))
    at.found.push({ kind: 'job', id: chronosNameToJobId(String(value.name)), json: value, isChronos: true });
  else if (typeof value.id !== 'string')
    throw new MesoError(
      'BAD_INPUT',
      `${at.name} is not a response from /v2/groups, /v2/apps, /v1/jobs or /scheduler/jobs: an entry has no id`,
    );
  else if ('containers' in value) at.found.push(appOf('pod', without(value, new Set(['version'])), at));
  else if ('run' in value)
    at.found.push({ kind: 'job', id: value.id, json: withMetronomeDefaults(without(value, JOB_STATUS_KEYS)) });
  else at.found.push(appOf('app', withoutLegacyDuplicates(withoutStatusKeys(value)), at));
}

function readGroup({ apps, dependencies, enforceRole, groups, id, pods }: Json, at: TraversalContext): void {
  const group = typeof id === 'string' ? absoluteId(id, at.base) : at.base;
  const needed = Array.isArray(dependencies) ? dependencies.map((one) => absoluteId(String(one), group)) : [];
  const enforces = enforceRole === true;
  if (needed.length > 0 || enforces)
    at.found.push({ kind: 'group', id: group, dependencies: needed, enforceRole: enforces });
  const below = { ...at, base: group, enforceRole: at.enforceRole || enforces, depth: at.depth + 1 };
  for (const list of [apps, pods, groups]) if (Array.isArray(list)) read(list, below);
}

function appOf(kind: 'app' | 'pod', json: Json, { base, enforceRole }: TraversalContext): ImportedDefinition {
  const id = absoluteId(String(json.id), base);
  const ignored = Object.keys(json).filter((key) => !KNOWN[kind].has(key) && !isEmpty(json[key]));
  const supported = Object.fromEntries(Object.entries(json).filter(([key]) => KNOWN[kind].has(key)));
  return { kind, id, json: { ...supported, id }, enforceRole, ignored };
}

/**
 * Removes legacy duplicates. Up to 1.4, Marathon reports some fields under both their old and new keys, and container
 * service ports a third time.
 */
function withoutLegacyDuplicates(app: Json): Json {
  const { container, fetch, ipAddress, networks, portDefinitions, ports, uris, ...others } = app;
  const docker = isJsonObject(container) && isJsonObject(container.docker) ? container.docker : {};
  const modes = Array.isArray(networks) ? networks.map((network: Json) => network.mode) : [docker.network];
  const isInOwnNetwork =
    isJsonObject(ipAddress) || modes.some((mode) => !['host', 'HOST', undefined, null].includes(mode as string));
  const hostPorts = Array.isArray(portDefinitions) ? { portDefinitions } : { ports };
  const files = isEmpty(fetch) ? { uris } : { fetch };
  return without(
    { ...others, container, networks, ipAddress, ...files, ...(isInOwnNetwork ? {} : hostPorts) },
    new Set(),
  );
}

/** Omits `keys`, and fields that are null or undefined. */
function without(fields: Json, keys: ReadonlySet<string>): Json {
  return Object.fromEntries(
    Object.entries(fields).filter(([key, value]) => !keys.has(key) && value !== undefined && value !== null),
  );
}
