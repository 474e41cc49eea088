/** Translates a document's `build` settings to command-line options for docker, podman or buildah. */

import { homedir } from 'node:os';
import { resolve } from 'node:path';
import { mapValues } from '../../../base/map-values.js';
import { isRemoteContext } from '../../../services/formats/native/builds.js';
import type { BuildKeys } from '../../../services/formats/native/document-schema.js';

/** A builder's command-line dialect. Any program other than podman and buildah is treated as `docker`. */
export type BuilderKind = 'docker' | 'podman' | 'buildah';

/**
 * Makes every local path absolute. The Dockerfile is resolved against the build context, and the other paths against
 * `directory`.
 */
export function withAbsolutePaths(keys: BuildKeys, directory: string): BuildKeys & { readonly context: string } {
  const locate = (path: string, base = directory) =>
    isRemoteContext(path) || isRemoteContext(base) ? path : resolve(base, path.replace(/^~(?=\/|$)/, homedir));
  const context = locate(keys.context ?? '.');
  return {
    ...keys,
    context,
    dockerfile: keys.dockerfile && locate(keys.dockerfile, context),
    additional_contexts: mapValues(keys.additional_contexts ?? {}, (path) => locate(path)),
    secrets: mapValues(keys.secrets ?? {}, ({ env, from }) => ({ env, from: from && locate(from) })),
    ssh: keys.ssh?.map((entry) => entry.replace(/(?<==).+/, (path) => locate(path))),
  };
}

export function toBuilderOptions(keys: BuildKeys, kind: BuilderKind): string[] {
  const assign = (map: Readonly<Record<string, string>> = {}) => Object.entries(map).map((pair) => pair.join('='));
  const options = {
    file: keys.dockerfile,
    target: keys.target,
    platform: keys.platforms,
    network: keys.network === 'default' ? undefined : keys.network,
    'build-arg': assign(keys.args),
    label: assign(keys.labels),
    'build-context': assign(keys.additional_contexts),
    secret: Object.entries(keys.secrets ?? {}).map(
      ([id, { env, from }]) => `id=${id},${from ? `src=${from}` : `env=${env}`}`,
    ),
    ssh: keys.ssh,
    'add-host': keys.extra_hosts?.map((entry) => entry.replace('=', ':')),
    'shm-size': keys.shm_size,
    ulimit: assign(
      mapValues(keys.ulimits ?? {}, (one) => (typeof one === 'object' ? `${one.soft}:${one.hard}` : `${one}`)),
    ),
    // Only docker accepts an image as `--cache-from`. podman and buildah expect a repository in their own cache format.
    'cache-from': kind === 'docker' ? keys.cache_from : undefined,
    'no-cache': keys.no_cache || undefined,
    // Sets the pull policy explicitly, because buildah's default pulls newer base images, so identical builds could
    // differ.
    pull: kind === 'docker' ? keys.pull || undefined : keys.pull ? 'always' : 'missing',
  };
  return Object.entries(options).flatMap(([name, values]) => [values ?? []].flat().map((one) => `--${name}=${one}`));
}
