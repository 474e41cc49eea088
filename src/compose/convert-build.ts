/** Converts a service's `build` to the native format, with paths relative to the first Compose file's directory. */
import { mapValues } from '../base/map-values.js';
import { isRemoteContext } from '../services/formats/native/builds.js';
import { valueAt } from '../services/formats/native/draft-builder.js';
import { SIZE } from '../services/formats/native/units.js';
import type { FieldPath } from '../services/spec/spec-errors.js';
import { withoutEmpty } from '../services/spec/warnings.js';
import { BUILD, EXTENSION_KEY, type Json } from './compose-schema.js';
import { type Diagnostics, readValue } from './diagnostics.js';
import { relativeWithSlashes, resolveLocal } from './local-paths.js';
import type { Project, Service, ServiceContext } from './project.js';

const IGNORED_KEYS = {
  cache_to: "only the builder's local cache is written",
  isolation: "the builder's default applies",
  provenance: 'the cluster stores no attestations',
  sbom: 'the cluster stores no attestations',
  tags: 'the image is named after its service',
};

/** Returns the service's native `build` settings, or undefined if its image is not built. */
export function convertBuild({ project, root, service }: ServiceContext): Json | undefined {
  const owner = findBuildOwner(service, project);
  if (owner === undefined) return undefined;
  const report = root.at('services', owner.name, 'build');
  const keys = readValue(BUILD, owner.keys.build, report) ?? {};
  const { cache_from, dockerfile, dockerfile_inline, network, no_cache, platforms, pull, target, ulimits } = keys;
  for (const [key, why] of Object.entries(IGNORED_KEYS))
    if (valueAt(keys, [key])) report.at(key).note(`ignored: ${why}`);
  if (keys.privileged || keys.entitlements?.some((one) => one !== 'network.host'))
    report
      .at(keys.privileged ? 'privileged' : 'entitlements')
      .fail('not supported: remove it, or build the image yourself and run "mesoctl image push"');
  const pathAt = (path: string, ...at: FieldPath) => rebase(path, [...report.path, ...at], project);
  const args = Object.entries(keys.args ?? {}).flatMap(([name, written]) => {
    const value = written ?? project.originOf([...report.path, 'args', name]).variables.get(name);
    return value === undefined ? [] : [[name, value]];
  });
  return withoutEmpty({
    context: pathAt(keys.context ?? '.', 'context'),
    dockerfile: dockerfile?.replaceAll('\\', '/'),
    ...{ dockerfile_inline, target, platforms, network, ulimits, cache_from, no_cache, pull },
    args: Object.fromEntries(args),
    labels: mapValues(keys.labels ?? {}, (value) => value ?? ''),
    additional_contexts: withoutEmpty(
      mapValues(keys.additional_contexts ?? {}, (path, name) =>
        path?.startsWith('service:')
          ? report
              .at('additional_contexts', name)
              .fail("another service's image is not supported: make it a stage of this Dockerfile")
          : pathAt(path ?? '.', 'additional_contexts', name),
      ),
    ),
    secrets: withoutEmpty(
      Object.fromEntries(
        (keys.secrets ?? []).map(({ source, target: id = source, gid, mode, uid }, i) => {
          const own = report.at('secrets', i);
          if ((uid ?? gid ?? mode) !== undefined) own.note('uid, gid and mode are ignored: set them in RUN --mount');
          return [id, convertSecret(source, project, own)];
        }),
      ),
    ),
    ssh: Object.entries(keys.ssh ?? {}).map(([id, path]) => (path ? `${id}=${pathAt(path, 'ssh', id)}` : id)),
    extra_hosts: keys.extra_hosts?.flat().map((pair) => pair.join('=')),
    shm_size: keys.shm_size ? SIZE.format(keys.shm_size) : undefined,
  });
}

/**
 * Returns the service whose `build` produces this service's image, if any. As in Compose, that can be another service
 * with the same image name.
 */
export function findBuildOwner(service: Service, { allServices, options }: Project): Service | undefined {
  const imageOf = ({ keys }: Service) => {
    const override = keys[EXTENSION_KEY]?.image;
    return (typeof override === 'string' ? override : valueAt(override, ['name'])) ?? keys.image;
  };
  const image = imageOf(service);
  if (image && options.prefersBuild !== true) return undefined;
  const others = image ? allServices.filter((other) => imageOf(other) === image) : [];
  return [service, ...others].find(({ keys }) => keys.build !== undefined);
}

function convertSecret(name: string, project: Project, { fail }: Diagnostics): Json | undefined {
  const { environment, file } = project.secrets.get(name) ?? {};
  if (file) return { from: rebase(file, ['secrets', name, 'file'], project) };
  if (environment) return { env: environment };
  return fail(`a build needs a local secret: define ${name} in the top-level "secrets", with "file" or "environment"`);
}

/**
 * Rewrites a relative path so that it is relative to the project's directory. `at` is the field that holds the path. It
 * identifies the source file, which can be in another directory after `include` or `extends`.
 */
function rebase(path: string, at: FieldPath, { options, originOf }: Project): string {
  if (isRemoteContext(path) || path.startsWith('/')) return path;
  if (path.startsWith('~')) return path.replaceAll('\\', '/');
  return relativeWithSlashes(options.directory, resolveLocal(options.files, originOf(at).directory, path)) || '.';
}
