/** Applies the flags of `app set` to an app's definition document. */

import { MesoError } from '../../../base/error.js';
import { invalidFlagError, unwrapParsedFlag } from '../../../base/flags/bad-flag.js';
import type { AppDocument, PodDocument } from '../../../services/formats/native/document-schema.js';
import { definedImageOptionKeys } from '../../../services/spec/images/image-options.js';
import { parseImageOptions } from '../launch/request/image-request.js';
import { parseEnvironment } from '../launch/request/task-request.js';
import { loadSecretInput, type TaskSecretFlags } from '../secret/secret-input.js';
import {
  applyContainerFlags,
  type ContainerInput,
  parseDurationFlag,
  parsePlainFlags,
  parseRateLimitFlags,
  type Setting,
  withSettings,
} from './container-request.js';
import { foreignSetting } from './foreign-settings.js';
import { parseRouteFlag } from './network-request.js';

export interface AppEditInput extends Omit<ContainerInput, 'secrets'>, TaskSecretFlags {
  /** Environment changes: NAME=VALUE sets a variable, NAME copies the user's own value, and NAME- removes it. */
  readonly env?: readonly string[] | undefined;
  /** Label changes: NAME=VALUE sets a label, and NAME- removes it. */
  readonly label?: readonly string[] | undefined;
  readonly minHealthy?: string | undefined;
}

/**
 * Parses the flags into a function that returns an edited copy of a document. Parsing and editing both throw BAD_INPUT
 * for an invalid flag. Parsing also throws it if no change is given. Editing a pod throws REFUSED for any flag but `--user`.
 */
export function parseAppEdit(input: AppEditInput, ownEnv: NodeJS.ProcessEnv) {
  const { alias, image, imageSemantics, route, scope, volumes, volumeSize, words } = input;
  const empty = (['image', 'user'] as const).find((name) => input[name] === '');
  if (empty !== undefined) throw invalidFlagError(`--${empty}`, 'must not be empty');
  const env = (input.env ?? []).map((text) => removalOf(text) ?? variableOf(text, ownEnv));
  const labels = (input.label ?? []).map((text) => removalOf(text) ?? labelOf(text));
  const secrets = loadSecretInput(input, { canRemove: true });
  for (const text of route ?? []) parseRouteFlag(text.replace(/-$/, ''));
  const keys = [...Object.keys(parsePlainFlags(input)), ...definedImageOptionKeys(parseImageOptions(input, true))];
  const minHealthy = parseDurationFlag('--min-healthy', input.minHealthy);
  const given = [alias, image, imageSemantics, minHealthy, route, scope, secrets, volumes, volumeSize];
  const changes = [...keys, ...env, ...labels, ...parseRateLimitFlags(input), ...words, ...given].filter(
    (one) => one !== undefined,
  );
  if (changes.length === 0)
    throw new MesoError('BAD_INPUT', 'nothing to set: specify a change, such as --mem 512 or --env MODE=fast', {
      suggestions: ['mesoctl app set --help'],
    });
  return (before: AppDocument | PodDocument): AppDocument | PodDocument => {
    if (before.kind === 'pod') {
      if (input.user !== undefined && changes.length === 1)
        return { ...before, marathon: { ...before.marathon, user: input.user } };
      throw new MesoError('REFUSED', `${before.name} is a pod: change anything but its user in its definition file`, {
        suggestions: ['mesoctl app deploy FILE'],
      });
    }
    const app = structuredClone(before);
    applyContainerFlags(app, { ...input, secrets, canRemove: true }, env);
    if (labels.length > 0) app.labels = withSettings(app.labels, labels);
    if (minHealthy !== undefined) app.rollout = { ...app.rollout, min_healthy: minHealthy };
    if (hasPersistentVolumes(app) && !hasPersistentVolumes(before)) resetStatelessSettings(app);
    return app;
  };
}

function hasPersistentVolumes(app: AppDocument): boolean {
  const isPersistent = Object.values(app.volumes ?? {}).some((one) => typeof one === 'string' || one.size);
  return isPersistent || (foreignSetting(app, 'volumes') ?? []).some((one) => 'persistent' in one);
}

/** Removes the settings that are invalid with persistent volumes, so that the defaults of a stateful app apply. */
function resetStatelessSettings(app: AppDocument): void {
  if (app.marathon !== undefined) app.marathon = { ...app.marathon, unreachableStrategy: undefined };
  if (app.rollout !== undefined && app.rollout.max_extra !== '0%')
    app.rollout = { ...app.rollout, min_ready: undefined, max_extra: undefined };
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
