/** Finds the secrets that an app, a pod or a job uses. Pure. */
import type { AppSpec } from '../app-spec.js';
import type { FileMap } from '../common-spec.js';
import { csiOptionsOf } from '../csi-volume.js';
import type { FieldPath } from '../spec-errors.js';
import { hasFiles } from './file-map.js';

/** An app, a pod, or the `run` of a job, which has no id. */
export type SpecWithSecrets = Pick<AppSpec, 'container' | 'env' | 'files' | 'pod' | 'secrets'> & {
  readonly id?: string;
  readonly pullSecret?: string | undefined;
};

export interface SecretField {
  /** `extension` stands for `files`, CSI volumes and a job's `pull_secret`, which need no declaration in `secrets`. */
  readonly kind: 'variable' | 'volume' | 'pullConfig' | 'extension';
  /** The value of the field: a key of `secrets`, or otherwise the source itself. */
  readonly key: string;
  /** The secret's name as written, possibly with a leading "/" or with "@VERSION". */
  readonly source: string;
  /** The path of the field in the long form. For a job it is relative to `run`. */
  readonly at: FieldPath;
}

/** Lists every field that refers to a secret. A declaration that no field uses is not a reference. */
export function secretReferencesOf(spec: SpecWithSecrets): readonly SecretField[] {
  const { container, env, files, id, pod, pullSecret } = spec;
  const uses: SecretField[] = [];
  const add = (kind: SecretField['kind'], key: string | undefined, ...at: FieldPath) => {
    if (key !== undefined) uses.push({ kind, key, source: secretSourceOf(spec, key), at });
  };
  const addEach = (kind: SecretField['kind'], map: AppSpec['env'] | FileMap | undefined, ...at: FieldPath) => {
    for (const [name, value] of Object.entries(map ?? {}))
      if (typeof value !== 'string') add(kind, value.secret, ...at, name);
  };
  addEach('variable', env, pod === undefined ? 'env' : 'environment');
  addEach('extension', files, 'files');
  add('extension', pullSecret, 'pull_secret');
  add('pullConfig', container?.docker?.pullConfig?.secret, 'container', 'docker', 'pullConfig');
  for (const [i, volume] of (container?.volumes ?? []).entries()) {
    const at = [...(id === undefined ? [] : ['container']), 'volumes', i];
    if ('secret' in volume) add('volume', volume.secret, ...at);
    // A job is refused if it has an external volume, so the types of its options are not checked.
    const csi = id !== undefined && 'external' in volume ? csiOptionsOf(volume.external) : undefined;
    for (const field of ['nodeStageSecret', 'nodePublishSecret'] as const)
      for (const [name, source] of Object.entries(csi?.[field] ?? {}))
        uses.push({ kind: 'extension', key: source, source, at: [...at, 'external', 'options', field, name] });
  }
  for (const [i, { secret }] of (pod?.volumes ?? []).entries()) add('volume', secret, 'volumes', i);
  for (const [i, own] of (pod?.containers ?? []).entries()) {
    addEach('variable', own.environment, 'containers', i, 'environment');
    addEach('extension', own.files, 'containers', i, 'files');
    add('pullConfig', own.image?.pullConfig?.secret, 'containers', i, 'image', 'pullConfig');
  }
  return uses;
}

/** Returns the source that `secrets` declares for `key`, or `key` itself if there is no such declaration. */
export function secretSourceOf({ secrets }: Pick<AppSpec, 'secrets'>, key: string): string {
  return (Object.hasOwn(secrets, key) ? secrets[key]?.source : undefined) ?? key;
}

/** Whether the definition's tasks need an agent that supports secrets. Configuration files use the same mechanism. */
export function usesSecretsOrFiles(spec: SpecWithSecrets): boolean {
  return hasFiles(spec) || secretReferencesOf(spec).length > 0;
}

/** Version numbers by secret name, for the secrets that a definition names without `@VERSION`. */
export type SecretVersions = Readonly<Record<string, number>>;

/** Looks up a version. It ignores inherited properties, because `constructor` is a valid name for a secret. */
export function secretVersionIn(versions: SecretVersions | undefined, name: string): number | undefined {
  return versions !== undefined && Object.hasOwn(versions, name) ? versions[name] : undefined;
}
