/** Converts the flags of `app set` into a partial update in Marathon's JSON format. */

import { MesoError } from '../../base/error.js';
import { parseMegabytes } from '../../base/text/size.js';
import { definedImageOptionKeys, withImageOptions } from '../../services/api/definition-rules.js';
import type { AppSpec } from '../../services/api/definitions.js';
import { invalidFlagError, unwrapParsedFlag } from '../args/bad-flag.js';
import { type ImageInput, parseImageOptions } from '../launch/request/image-request.js';
import { parseEnvironment } from '../launch/request/task-request.js';
import { parseCpus } from '../launch/task-resources.js';
import { withAppSecrets } from '../secret/secret-edit.js';
import { loadSecretInput, type TaskSecretFlags } from '../secret/secret-input.js';
import { buildAppCommandFields, parseGracePeriodSeconds } from './app-request.js';
import { applyNetworkFlags, type NetworkInput } from './network-request.js';
import { applyVolumeFlags, type VolumeInput } from './volume-request.js';

export interface AppEditInput extends ImageInput, NetworkInput, VolumeInput, TaskSecretFlags {
  /** The new command. An empty list leaves it unchanged. */
  readonly words: readonly string[];
  readonly image?: string | undefined;
  readonly cpus?: string | undefined;
  readonly mem?: string | undefined;
  readonly disk?: string | undefined;
  readonly gpus?: number | undefined;
  readonly priority?: number | undefined;
  readonly grace?: string | undefined;
  readonly user?: string | undefined;
  /** Environment changes: NAME=VALUE sets a variable, NAME copies the user's own value, and NAME- removes it. */
  readonly env?: readonly string[] | undefined;
  /** Label changes: NAME=VALUE sets a label, and NAME- removes it. */
  readonly label?: readonly string[] | undefined;
}

type Json = Readonly<Record<string, unknown>>;
/** A change to one map entry. An undefined value removes it. */
type Setting = readonly [name: string, value: string | undefined];

/**
 * Builds the update from the current definition, which is needed because Marathon replaces maps and the container as a
 * whole.
 */
export type AppUpdateBuilder = (spec: AppSpec) => Json;

/** Parses the flags of `app set` into an update builder. Throws BAD_INPUT naming the invalid flag. */
export function parseAppEdit(input: AppEditInput, ownEnv: NodeJS.ProcessEnv): AppUpdateBuilder {
  const { cpus, disk, gpus, grace, hostUser, image, mem, priority, user, words } = input;
  const empty = (['image', 'user'] as const).find((name) => input[name] === '');
  if (empty !== undefined) throw invalidFlagError(`--${empty}`, 'must not be empty');
  const env = (input.env ?? []).map((text) => removalOf(text) ?? variableOf(text, ownEnv));
  const labels = (input.label ?? []).map((text) => removalOf(text) ?? labelOf(text));
  const secrets = loadSecretInput(input, { canRemove: true });
  const imageSemantics = input.imageSemantics ?? (image === undefined ? undefined : 'auto');
  const changesContainer =
    (image ?? input.volumes ?? input.volumeSize) !== undefined ||
    definedImageOptionKeys(parseImageOptions(input, true)).length > 0;
  const plain = {
    ...(imageSemantics && { imageSemantics }),
    ...(hostUser && { hostUser }),
    ...(grace === undefined ? {} : { taskKillGracePeriodSeconds: parseGracePeriodSeconds(grace) }),
    ...(cpus === undefined ? {} : { cpus: unwrapParsedFlag('--cpus', parseCpus(cpus)) }),
    ...(mem === undefined ? {} : { mem: unwrapParsedFlag('--mem', parseMegabytes(mem)) }),
    ...(disk === undefined ? {} : { disk: unwrapParsedFlag('--disk', parseMegabytes(disk)) }),
    ...(gpus === undefined ? {} : { gpus }),
    ...(priority === undefined ? {} : { priority }),
    ...(user === undefined ? {} : { user }),
  };
  const changedKeys = Object.keys({ ...plain, ...applyNetworkFlags(input, {}) });
  if (changedKeys.length + env.length + labels.length + words.length === 0 && !changesContainer && !secrets)
    throw new MesoError('BAD_INPUT', 'nothing to set: specify a change, such as --mem 512 or --env MODE=fast', {
      suggestions: ['mesoctl app set --help'],
    });
  return (spec) => {
    const container = editContainer(spec, input);
    const change = {
      ...plain,
      ...applyNetworkFlags(input, spec),
      ...(words.length === 0 ? {} : buildAppCommandFields(words, container.docker?.parameters ?? [])),
      ...(changesContainer ? { container } : {}),
      ...(env.length === 0 ? {} : { env: withSettings(spec.env, env) }),
      ...(labels.length === 0 ? {} : { labels: withSettings(spec.labels, labels) }),
    };
    return withAppSecrets(change, secrets, spec);
  };
}

function removalOf(text: string): Setting | undefined {
  return /^[^=]+-$/.test(text) ? [text.slice(0, -1), undefined] : undefined;
}

function variableOf(text: string, ownEnv: NodeJS.ProcessEnv): Setting {
  const [variable] = unwrapParsedFlag('--env', parseEnvironment([text], ownEnv))?.variables ?? [];
  return [variable?.name ?? text, variable?.value ?? ''];
}

function labelOf(text: string): Setting {
  const at = text.indexOf('=');
  if (at < 1) throw invalidFlagError('--label', `"${text}" is neither NAME=VALUE nor NAME-`);
  return [text.slice(0, at), text.slice(at + 1)];
}

/** Applies the changes to a map. The last change for a name wins. */
function withSettings(before: Json, settings: readonly Setting[]): Json {
  const all = new Map([...Object.entries(before), ...settings]);
  return Object.fromEntries([...all].filter(([, value]) => value !== undefined));
}

function editContainer({ container }: AppSpec, input: AppEditInput) {
  const image = input.image ?? container?.docker?.image;
  const options = parseImageOptions(input, image !== undefined);
  const parameters = withImageOptions(container?.docker?.parameters ?? [], options);
  const existing = container?.volumes ?? [];
  return {
    type: 'MESOS',
    ...container,
    docker: image === undefined ? undefined : { ...container?.docker, image, parameters },
    volumes: applyVolumeFlags(existing, input, image !== undefined),
  };
}
