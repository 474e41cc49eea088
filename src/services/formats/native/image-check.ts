/**
 * Converts `image_check` to the Docker parameters in which it is stored, and back. The commands and schedulers of 0.3.0
 * refuse the key, so requests and responses have the parameters, and only the documents that people read have the key. Pure.
 */
import { mapValues } from '../../../base/map-values.js';
import type { Parameter } from '../../../wire/gen/mesos.js';
import { isDeepEqual } from '../../spec/configuration.js';
import type { AppDocument } from './document-schema.js';
import { compact, type Json, valueAt } from './draft-builder.js';
import { amountOf, DURATION } from './units.js';

type ImageCheck = AppDocument['image_check'];

export const NO_CHECK_PARAMETER = { key: 'no-healthcheck', value: 'true' };
const PARAMETERS_PATH = ['marathon', 'container', 'docker', 'parameters'];

/** The order is the one in which Compose services are stored. Changing it would restart them. */
const DURATIONS = [
  ['interval', 'health-interval'],
  ['timeout', 'health-timeout'],
  ['grace', 'health-start-period'],
  ['start_interval', 'health-start-interval'],
] as const;

/** `check` is valid, but may have nulls and scalars of other types, which parsing would have converted. */
export function expandImageCheck(check: ImageCheck): readonly Parameter[] {
  if (!check) return check === false ? [NO_CHECK_PARAMETER] : [];
  const { args, cmd, failures, ...times } = compact(check);
  const toMs = (text: string) => `${Number(((amountOf(DURATION, text) ?? 0) * 1000).toPrecision(15))}ms`;
  const entries = [
    ['health-cmd', args ? JSON.stringify(['CMD', ...args.map(String)]) : cmd],
    ['health-retries', failures && Number(failures)],
    ...DURATIONS.map(([name, key]) => [key, name in times ? toMs(String(times[name])) : undefined] as const),
  ] as const;
  return entries.flatMap(([key, value]) => (value === undefined ? [] : { key, value: String(value) }));
}

/** Replaces `image_check` with its parameters in a valid document of any kind. */
export function withoutImageCheckKey(document: Json): Json {
  return mapApps(document, ({ image_check, ...app }, parameters) => {
    const own = expandImageCheck(image_check as ImageCheck);
    return own.length === 0 ? app : withParameters(app, [...own, ...parameters]);
  });
}

/** The inverse of `withoutImageCheckKey`. Parameters that the key would not reproduce in the same order stay as they are. */
export function withImageCheckKey(document: Json): Json {
  return mapApps(document, (app, parameters) => {
    const check = printImageCheck(new Map(parameters.map(({ key, value }) => [key, String(value)])));
    const own = expandImageCheck(check);
    if ('image_check' in app || own.length === 0 || !isDeepEqual(own, parameters.slice(0, own.length))) return app;
    return withParameters({ ...app, image_check: check }, parameters.slice(own.length));
  });
}

function printImageCheck(values: ReadonlyMap<string, string>): ImageCheck {
  if (values.has(NO_CHECK_PARAMETER.key)) return false;
  const numberAt = (key: string) => Number(/^\d{1,12}/.exec(values.get(key) ?? '')?.[0]) || undefined;
  const times = DURATIONS.map(([name, key]) => [name, numberAt(key)] as const);
  return compact({
    ...printCommand(values.get('health-cmd') ?? ''),
    ...Object.fromEntries(times.map(([name, ms]) => [name, ms && DURATION.format(ms / 1000)])),
    failures: numberAt('health-retries'),
  });
}

function printCommand(text: string): Exclude<ImageCheck, false> {
  try {
    if (text.startsWith('["CMD",')) return { args: JSON.parse(text).slice(1) };
  } catch {
    // The text is not JSON, so it is a shell command.
  }
  return { cmd: text || undefined };
}

function mapApps(document: Json, convert: (app: Json, parameters: readonly Parameter[]) => Json): Json {
  const ofApp = (app: Json) => convert(app, (valueAt(app, PARAMETERS_PATH) ?? []) as Parameter[]);
  if (document.kind !== 'project' || !document.services) return document.kind === 'app' ? ofApp(document) : document;
  return { ...document, services: mapValues(document.services as Record<string, Json>, ofApp) };
}

/** Sets the parameters, and removes the sections that become empty. */
function withParameters(section: Json, parameters: readonly Parameter[], [key = '', ...rest] = PARAMETERS_PATH): Json {
  const { [key]: inner, ...others } = section;
  const value = rest.length === 0 ? parameters : withParameters((inner ?? {}) as Json, parameters, rest);
  return { ...others, ...compact({ [key]: value }) };
}
