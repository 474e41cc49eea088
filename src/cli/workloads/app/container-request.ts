/** Applies the flags that `app run`, `app set`, `job run` and `job schedule` share to a document. An omitted flag changes nothing. */

import { invalidFlagError, unwrapParsedFlag } from '../../../base/flags/bad-flag.js';
import { withoutUndefined } from '../../../base/json-object.js';
import { parseDuration } from '../../../base/text/duration.js';
import { parseMegabytes } from '../../../base/text/size.js';
import { DURATION, SIZE } from '../../../services/formats/native/units.js';
import { definedImageOptionKeys, toDockerParameterName } from '../../../services/spec/images/image-options.js';
import { splitParameter } from '../../../wire/container-settings.js';
import { formatRateLimit, parseRateLimit, RATE_LIMIT_NAMES } from '../../../wire/rate-limits.js';
import { parseCpus } from '../../shared/args/task-resources.js';
import { type ImageInput, parseImageOptions } from '../launch/request/image-request.js';
import { parseDockerParamFlag } from '../launch/request/runtime-request.js';
import type { TaskRequest, TaskRequestInput } from '../launch/request/task-request.js';
import { parseWhereKey } from '../launch/request/where-request.js';
import type { SecretInput } from '../secret/secret-input.js';
import { commandFromArgs } from '../task/command-args.js';
import { foreignSetting, setForeignSetting, type Workload } from './foreign-settings.js';
import { applyNetworkFlags, type NetworkInput, preservingNetwork } from './network-request.js';
import { applySecretFlags } from './secret-request.js';
import { applyVolumeFlags, type VolumeInput } from './volume-request.js';

export interface ContainerInput extends ImageInput, NetworkInput, VolumeInput {
  /** The command. An empty list leaves it unchanged. */
  readonly words: readonly string[];
  readonly image?: string | undefined;
  readonly cpus?: string | undefined;
  readonly mem?: string | undefined;
  readonly disk?: string | undefined;
  readonly gpus?: number | undefined;
  readonly rateLimits?: readonly string[] | undefined;
  readonly priority?: number | undefined;
  readonly grace?: string | undefined;
  readonly user?: string | undefined;
  readonly secrets?: SecretInput | undefined;
}

/** A change to one entry of a map. An undefined value removes it. */
export type Setting = readonly [name: string, value: string | undefined];

/** Parses the flags that map directly to document keys, such as `--cpus`. Throws BAD_INPUT naming the invalid flag. */
export function parsePlainFlags({ cpus, disk, gpus, grace, hostUser, mem, priority, user }: ContainerInput) {
  return withoutUndefined({
    cpus: cpus === undefined ? undefined : unwrapParsedFlag('--cpus', parseCpus(cpus)),
    mem: mem === undefined ? undefined : SIZE.format(unwrapParsedFlag('--mem', parseMegabytes(mem))),
    disk: disk === undefined ? undefined : SIZE.format(unwrapParsedFlag('--disk', parseMegabytes(disk))),
    grace: parseDurationFlag('--grace', grace),
    ...{ gpus, priority, user: user || undefined, host_user: hostUser },
  });
}

/** Parses the values of `--rate-limit` into keys of `limits`. A removed limit is undefined. Throws BAD_INPUT. */
export function parseRateLimitFlags({ rateLimits = [] }: ContainerInput) {
  return rateLimits.map((text) => {
    const [key, value] = splitParameter(text, /=/);
    const name = RATE_LIMIT_NAMES.find((one) => one === key);
    if (name === undefined)
      throw invalidFlagError('--rate-limit', `"${text}" is not KEY=RATE with a key of ${RATE_LIMIT_NAMES.join(', ')}`);
    const rate = unwrapParsedFlag('--rate-limit', parseRateLimit(name, value));
    return [name, rate === undefined || name === 'disk_iops' ? rate : formatRateLimit(name, rate)] as const;
  });
}

export function parseDurationFlag(flag: string, text: string | undefined): string | undefined {
  return text === undefined ? undefined : DURATION.format(unwrapParsedFlag(flag, parseDuration(text)) / 1000);
}

/** Applies the container flags and `env` to `document` in place. Throws BAD_INPUT naming the invalid flag. */
export function applyContainerFlags(document: Workload, input: ContainerInput, env: readonly Setting[]): void {
  Object.assign(document, parsePlainFlags(input));
  for (const [name, rate] of parseRateLimitFlags(input)) document.limits = { ...document.limits, [name]: rate };
  preservingNetwork(document, () => applyImageFlags(document, input));
  if (input.words.length > 0) setCommand(document, input.words);
  if (env.length > 0) document.env = withSettings(document.env, env);
  applyNetworkFlags(document, input);
  applyVolumeFlags(document, input);
  if (input.secrets !== undefined) applySecretFlags(document, input.secrets);
}

/** Like `applyContainerFlags`, but also applies the flags shared with `task launch`, as parsed in `request`. */
export function applyTaskFlags(document: Workload, input: TaskRequestInput & ContainerInput, request: TaskRequest) {
  const { dockerParams = [], image, imageSemantics, mustPull, role, runtime } = input;
  const { environment, uris } = request.command;
  if (role !== '*') document.role = role;
  if (input.where !== undefined) document.where = { ...document.where, ...parseWhereKey(input.where) };
  // Sets the host user to root for `--runtime docker`. With any other host user, the scheduler would silently choose
  // the agent's own containerizer instead of Docker.
  if (runtime === 'docker' && (imageSemantics ?? foreignSetting(document, 'imageSemantics')) !== 'mesos')
    document.host_user = 'root';
  if (uris !== undefined)
    document.fetch = uris.map(({ output_file, value, ...others }) => ({ ...others, url: value, path: output_file }));
  if (dockerParams.length > 0) setForeignSetting(document, 'parameters', dockerParams.map(parseDockerParamFlag));
  const variables = (environment?.variables ?? []).map(({ name, value }): Setting => [name, value]);
  applyContainerFlags(document, input, variables);
  if (image !== undefined && typeof document.image === 'object') document.image.pull = mustPull ? 'always' : undefined;
  const networks = request.network.names;
  // The host network must be set explicitly, because a team's workloads default to another network.
  if (input.networks?.includes('host')) document.network = 'host';
  if (networks.length === 0) return;
  const spelled = networks.map((name) =>
    name === 'bridge' ? { mode: 'container/bridge' } : { mode: 'container', name },
  );
  document.network = networks.length === 1 ? networks[0] : undefined;
  setForeignSetting(document, 'networks', networks.length === 1 ? undefined : spelled);
}

/** Applies the changes to a map. The last change for a name wins. */
export function withSettings<Value>(before: Readonly<Record<string, Value>> = {}, settings: readonly Setting[] = []) {
  const all = new Map<string, Value | string | undefined>([...Object.entries(before), ...settings]);
  return Object.fromEntries([...all].filter(([, value]) => value !== undefined)) as Record<string, Value | string>;
}

function applyImageFlags(document: Workload, input: ContainerInput): void {
  const { hostUser, image, imageSemantics } = input;
  if (image !== undefined) document.image = { ...(typeof document.image === 'object' && document.image), name: image };
  const options = parseImageOptions(input, document.image !== undefined);
  const keys = definedImageOptionKeys(options);
  for (const key of keys) {
    const value = key === 'shm_size' && options[key] ? SIZE.format(options[key]) : options[key];
    // An empty value restores the default, except that an empty entrypoint clears that of the image.
    Object.assign(document, { [key]: key === 'entrypoint' ? value : value || undefined });
  }
  const replaced = keys.map(toDockerParameterName);
  const parameters = foreignSetting(document, 'parameters')?.filter(({ key }) => !replaced.includes(key));
  setForeignSetting(document, 'parameters', parameters);
  if (imageSemantics !== undefined) setForeignSetting(document, 'imageSemantics', imageSemantics);
  if (imageSemantics === 'mesos') document.host_user = hostUser;
}

/** Sets `cmd` if the words are a shell line and the document has no entrypoint. Otherwise sets `args`. */
function setCommand(document: Workload, words: readonly string[]): void {
  const { shell, value } = commandFromArgs(words);
  const hasEntrypoint =
    Boolean(document.entrypoint) ||
    foreignSetting(document, 'parameters')?.some((one) => one.key === 'entrypoint' && one.value !== '');
  const isLine = shell === true && !hasEntrypoint;
  document.cmd = isLine ? value : undefined;
  document.args = isLine ? undefined : [...words];
}
