/**
 * Handles known keys that are misplaced in a document of the older format (without `kind`), where the schema would drop
 * them. A key is moved if its meaning is clear, and rejected otherwise. Pure.
 */
import { isJsonObject } from '../../base/json-object.js';
import type { FieldPath } from '../spec/spec-errors.js';
import { appFileSchemas } from './marathon/app-schema.js';
import { appWithNamedPortsSchema, podFileSchema } from './marathon/file-schemas.js';
import { jobFileSchema } from './metronome/job-schema.js';
import { documentSchemas } from './native/document-schema.js';
import { valueAt } from './native/draft-builder.js';

type Json = Readonly<Record<string, unknown>>;

/** Called for each moved key with its new path and its original path in the document. */
type OnMove = (to: FieldPath, from: FieldPath) => void;

const jobKeys = jobFileSchema.out.shape;
const runKeys = jobKeys.run.out.shape;
const containerKeys = appFileSchemas.container.out.shape;

/** Maps each misplaced key path to the correct one. Path segments are separated by dots. */
const MOVES = {
  app: { environment: 'env', artifacts: 'fetch', 'container.networks': 'networks', 'container.env': 'env' },
  job: {
    ...Object.fromEntries(Object.keys(runKeys).map((key) => [key, `run.${key}`])),
    ...Object.fromEntries(['labels', 'after', 'schedule', 'schedules'].map((key) => [`run.${key}`, key])),
    fetch: 'run.artifacts',
    'run.fetch': 'run.artifacts',
    'run.environment': 'run.env',
  },
  pod: {
    taskKillGracePeriodSeconds: 'grace',
    upgradeStrategy: 'scheduling.upgrade',
    killSelection: 'scheduling.killSelection',
    unreachableStrategy: 'scheduling.unreachableStrategy',
    placement: 'scheduling.placement',
    acceptedResourceRoles: 'scheduling.placement.acceptedResourceRoles',
    backoffSeconds: 'scheduling.backoff.backoff',
    backoffFactor: 'scheduling.backoff.backoffFactor',
    maxLaunchDelaySeconds: 'scheduling.backoff.maxLaunchDelay',
  },
  container: {
    ...Object.fromEntries(['cpus', 'mem', 'disk', 'gpus'].map((key) => [key, `resources.${key}`])),
    fetch: 'artifacts',
    taskKillGracePeriodSeconds: 'grace',
  },
};

/** Moves each misplaced key to its correct path, unless that path already has a value. */
export function withKeysInPlace(kind: keyof typeof MOVES, definition: Json, onMove: OnMove): Json {
  let result = definition;
  for (const [from, to] of Object.entries(MOVES[kind]).map((paths) => paths.map((path) => path.split('.')))) {
    const value = valueAt(result, from ?? []) ?? undefined;
    if (from === undefined || to === undefined || value === undefined || !isFree(result, to)) continue;
    result = withValue(withValue(result, from, undefined), to, value);
    onMove(to, from);
  }
  if (kind !== 'pod' || !Array.isArray(result.containers)) return result;
  const containers = result.containers.map((own, i) => {
    const onOwnMove: OnMove = (to, from) => onMove(['containers', i, ...to], ['containers', i, ...from]);
    return isJsonObject(own) ? withKeysInPlace('container', own, onOwnMove) : own;
  });
  return { ...result, containers };
}

function isFree(value: unknown, [step, ...rest]: readonly string[]): boolean {
  return value === undefined || (step !== undefined && isJsonObject(value) && isFree(value[step], rest));
}

function withValue(parent: Json | undefined, [step = '', ...rest]: readonly string[], value: unknown): Json {
  const { [step]: child, ...others } = parent ?? {};
  const changed = rest.length === 0 ? value : withValue(child as Json | undefined, rest, value);
  return changed === undefined ? others : { ...others, [step]: changed };
}

const PLACES: Readonly<Record<string, object>> = {
  'an app': appWithNamedPortsSchema.out.shape,
  'the "container" of an app': containerKeys,
  '"docker"': containerKeys.docker.unwrap().out.shape,
  'a pod': podFileSchema.out.shape,
  'a container of a pod': podFileSchema.out.shape.containers.element.out.shape,
  'a job': jobKeys,
  'the "run" of a job': runKeys,
};
const NATIVE_KEYS = { ...documentSchemas.app.out.shape, ...documentSchemas.job.out.shape };
/** Informational keys, which are tolerated anywhere because files use them as notes. */
const DESCRIPTIVE_KEYS = ['id', 'name', 'kind', 'type', 'description', 'labels', 'version', 'versionInfo', 'build'];

/**
 * Returns the error for a key that a schema dropped but that is valid elsewhere. Returns undefined for unknown keys,
 * descriptive keys and the value `false`.
 */
export function misplacedKeyError(definition: unknown, at: FieldPath): string | undefined {
  const key = String(at.at(-1));
  if (DESCRIPTIVE_KEYS.includes(key) || valueAt(definition, at) === false) return undefined;
  const places = Object.keys(PLACES).filter((place) => Object.hasOwn(PLACES[place] ?? {}, key));
  if (places.length === 0 && Object.hasOwn(NATIVE_KEYS, key)) places.push('a document with "kind"');
  if (places.length === 0) return undefined;
  return `"${key}" would have no effect here: it is a key of ${places.join(', or of ')}. Move it, or remove it`;
}
