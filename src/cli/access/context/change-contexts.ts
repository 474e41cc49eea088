/** Implements `context add`, `use` and `remove`, which edit the configuration file and suggest a next step. */
import { MesoError } from '../../../base/error.js';
import { isRejection, type Rejection } from '../../../base/rejection.js';
import { sh } from '../../../base/text/shell-word.js';
import { type Document, isMap, isScalar, YAMLMap } from '../../../base/text/yaml.js';
import {
  configPath,
  contextNotFoundError,
  invalidConfigError,
  resolveMasterAddresses,
} from '../../../client/contexts/choose-cluster.js';
import {
  type ClusterContext,
  type ContextsConfig,
  checkContextName,
  parseContext,
  parseContextsConfig,
} from '../../../client/contexts/contexts.js';
import { type Address, formatAddress } from '../../../net/address.js';
import type { Console } from '../../shared/output/console.js';
import { changeConfig } from './change-config.js';

export interface AddContextOptions {
  readonly name: string;
  /** Addresses in `--master` syntax. Undefined keeps the existing masters. */
  readonly masters: string | undefined;
  /** Allows updating an existing context. */
  readonly force: boolean;
  /** Makes this the current context. */
  readonly use: boolean;
  /** Whether the context is read-only. Undefined leaves the setting unchanged. */
  readonly readonly: boolean | undefined;
  readonly requiresNameConfirmation: boolean | undefined;
  /** Colour of the context. `none` removes it. */
  readonly color: string | undefined;
}

export async function addContext(options: AddContextOptions, env: NodeJS.ProcessEnv, console: Console): Promise<void> {
  const { force, name, use } = options;
  const invalid = checkContextName(name);
  if (invalid !== undefined) throw new MesoError('BAD_INPUT', invalid.message);
  const masters =
    options.masters === undefined ? undefined : resolveMasterAddresses(options.masters, {}).map(formatAddress);
  const path = configPath(env);
  const { context, isNew } = await changeConfig(path, (document) => {
    const { entries } = contextsOf(document, path);
    const isNew = !entries.has(name);
    if (!isNew && !force) throw contextExistsError(name, entries.get(name));
    if (isNew && masters === undefined)
      throw new MesoError('BAD_INPUT', `--master is required for the new context ${name}`, {
        suggestions: [sh`mesoctl context add ${name} --master m1:5050,m2:5050`],
      });
    const fields = fieldsOf(document, name);
    if (masters !== undefined) fields.set('masters', document.createNode(masters, { flow: true }));
    setField(fields, 'readonly', options.readonly === true, options.readonly);
    setField(fields, 'confirm', options.requiresNameConfirmation === true && 'name', options.requiresNameConfirmation);
    setField(fields, 'color', options.color !== 'none' && options.color, options.color);
    if (use) document.set('current', name);
    return { context: checked(parseContext(name, contextsOf(document, path).entries.get(name)), path), isNew };
  });
  await console.print(
    `${isNew ? 'Added' : 'Changed'} ${name}: ${formatContextMasters(context)}${use ? ', now the current context' : ''}\n`,
  );
  if (!use)
    console.hint(`Try: ${sh`mesoctl context use ${name}`}    or, for one command: ${sh`mesoctl -c ${name} task list`}`);
  if (use) warnIfEnvOverrides(env, console);
}

export interface LoginChange {
  /** Undefined keeps the existing masters. */
  readonly masters?: readonly Address[] | undefined;
  /** File paths by configuration field. An undefined value removes the field. */
  readonly files: Readonly<Partial<Record<'ca' | 'token_file', string | undefined>>>;
  /** Makes the context the current one, even if it is not new. */
  readonly makesCurrent?: boolean | undefined;
}

/** Updates the login fields of a context and returns whether it is new. A new context becomes the current one. */
export function updateContextLogin(
  name: string,
  { files, makesCurrent, masters }: LoginChange,
  env: NodeJS.ProcessEnv,
): Promise<boolean> {
  const path = configPath(env);
  return changeConfig(path, (document) => {
    const isNew = !contextsOf(document, path).entries.has(name);
    const fields = fieldsOf(document, name);
    if (masters !== undefined) fields.set('masters', document.createNode(masters.map(formatAddress), { flow: true }));
    for (const [field, file] of Object.entries(files)) setField(fields, field, file ?? false, true);
    if (isNew || makesCurrent) document.set('current', name);
    checked(parseContext(name, contextsOf(document, path).entries.get(name)), path);
    return isNew;
  });
}

/** Sets the current context. An undefined `name` clears it, so that commands target the local master. */
export async function switchContext(name: string | undefined, env: NodeJS.ProcessEnv, console: Console): Promise<void> {
  const path = configPath(env);
  const context = await changeConfig(path, (document) => {
    const { entries } = contextsOf(document, path);
    if (name === undefined) {
      document.delete('current');
      return undefined;
    }
    if (!entries.has(name)) throw contextNotFoundError(name, [...entries.keys()]);
    document.set('current', name);
    return checked(parseContext(name, entries.get(name)), path);
  });
  await console.print(
    context === undefined
      ? 'No context is selected: commands use the local master\n'
      : `Switched to context ${context.name}: ${formatContextMasters(context)}\n`,
  );
  warnIfEnvOverrides(env, console);
}

export async function removeContext(name: string, env: NodeJS.ProcessEnv, console: Console): Promise<void> {
  const path = configPath(env);
  const { context, wasCurrent } = await changeConfig(path, (document) => {
    const { current, entries } = contextsOf(document, path);
    if (!entries.has(name)) throw contextNotFoundError(name, [...entries.keys()]);
    const map = document.get('contexts');
    if (isMap(map)) map.items = map.items.filter(({ key }) => nameOf(key) !== name);
    if (current === name) document.delete('current');
    return { context: parseContext(name, entries.get(name)), wasCurrent: current === name };
  });
  // Print the masters so that the user can recreate the context.
  const was = isRejection(context) ? '' : `: ${formatContextMasters(context)}`;
  await console.print(`Removed ${name}${was}\n`);
  if (wasCurrent) console.printMessage('That was the current context: commands now use the local master.');
}

export function formatContextMasters({ masters }: Pick<ClusterContext, 'masters'>): string {
  return masters.map(formatAddress).join(',');
}

/** Warns if an environment variable overrides the current context. */
export function warnIfEnvOverrides(env: NodeJS.ProcessEnv, console: Pick<Console, 'printMessage'>): void {
  for (const name of ['MESOCTL_MASTER', 'MESOCTL_CONTEXT'])
    if ((env[name] ?? '') !== '')
      console.printMessage(`${name}=${env[name]} overrides the current context. To remove it: unset ${name}`);
}

function contextsOf(document: Document, path: string): ContextsConfig {
  return checked(parseContextsConfig(document.toJS({ mapAsMap: true })), path);
}

function checked<T>(value: T | Rejection, path: string): T {
  if (isRejection(value)) throw invalidConfigError(path, value.message);
  return value;
}

/** Returns the YAML map of a context, creating it if necessary. */
function fieldsOf(document: Document, name: string): YAMLMap {
  let contexts = document.get('contexts');
  if (!isMap(contexts)) {
    contexts = new YAMLMap();
    document.set('contexts', contexts);
  }
  const map = contexts as YAMLMap;
  const pair = map.items.find(({ key }) => nameOf(key) === name);
  if (isMap(pair?.value)) return pair.value;
  const fields = new YAMLMap();
  if (pair === undefined) map.set(name, fields);
  else pair.value = fields;
  return fields;
}

/** Sets a field, or deletes it if `value` is false. Does nothing if the option (`given`) is undefined. */
function setField(fields: YAMLMap, name: string, value: unknown, given: unknown): void {
  if (given === undefined) return;
  if (value === false) fields.delete(name);
  else fields.set(name, value);
}

function nameOf(key: unknown): string {
  return String(isScalar(key) ? key.value : key);
}

function contextExistsError(name: string, value: unknown): MesoError {
  const context = parseContext(name, value);
  const where = isRejection(context) ? '' : `: ${formatContextMasters(context)}`;
  return new MesoError('REFUSED', `context ${name} already exists${where}`, {
    suggestions: ['another name', '--force to update the given settings'],
  });
}
