/** Adds secrets and files to a task. A secret is only a reference, which the master resolves. A configuration file is a secret volume with its value. Pure. */
import { isRejection } from '../../../base/rejection.js';
import { formatSecretReference, parseSecretReference } from '../../../security/secrets/secret-rules.js';
import { fileModesLabels } from '../../../wire/file-modes.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { AppSpec } from '../../spec/app-spec.js';
import type { FileMap, FileSpec } from '../../spec/common-spec.js';
import { defaultModeOf, fileBytesOf } from '../../spec/secrets/file-map.js';
import { secretSourceOf } from '../../spec/secrets/secret-references.js';
import type { PlacementDemand } from '../placement.js';

type SecretVersions = PlacementDemand['secretVersions'];

/** Decoded contents, which all tasks of a configuration share. */
const contents = new WeakMap<FileSpec, mesos.Secret>();

/** Builds the reference for a key of the definition. A version in the definition takes precedence over `versions`. */
export function buildSecretReference(
  spec: Pick<AppSpec, 'secrets'>,
  key: string,
  versions: SecretVersions = {},
): mesos.Secret {
  const source = secretSourceOf(spec, key);
  const parsed = parseSecretReference(source);
  // The master rejects an invalid name and reports the reason.
  if (isRejection(parsed)) return { type: 'REFERENCE', reference: { name: source } };
  const { name, version = Object.hasOwn(versions, name) ? versions[name] : undefined } = parsed;
  return { type: 'REFERENCE', reference: { name: formatSecretReference({ name, version }) } };
}

/** Adds the secret volumes, the files and the pull secret. Creates a container if the task needs one only for its files. */
export function withSecretsAndFiles(
  container: mesos.ContainerInfo | undefined,
  spec: AppSpec,
  versions: SecretVersions,
): mesos.ContainerInfo | undefined {
  const { docker, volumes = [] } = spec.container ?? {};
  const secrets = volumes.filter((volume) => 'secret' in volume);
  if (spec.files === undefined && secrets.length === 0 && docker?.pullConfig === undefined) return container;
  const result: mesos.ContainerInfo = {
    type: 'MESOS',
    ...container,
    // Files come last, because they may be inside other volumes.
    volumes: [
      ...(container?.volumes ?? []),
      ...secrets.map(({ containerPath, secret }) =>
        secretVolume(containerPath, buildSecretReference(spec, secret, versions)),
      ),
      ...buildFileVolumes(spec, versions),
    ],
  };
  if (docker?.pullConfig === undefined) return result;
  // DockerInfo has no field for credentials, so the agent reads them from here for both container types.
  const config = buildSecretReference(spec, docker.pullConfig.secret, versions);
  return {
    ...result,
    mesos: { image: { ...result.mesos?.image, type: 'DOCKER', docker: { name: docker.image, config } } },
  };
}

export function buildFileVolumes(spec: Pick<AppSpec, 'files' | 'secrets'>, versions?: SecretVersions): mesos.Volume[] {
  return Object.entries(spec.files ?? {}).map(([path, file]) =>
    secretVolume(path, file.secret === undefined ? contentOf(file) : buildSecretReference(spec, file.secret, versions)),
  );
}

export function buildFileModeLabels(files: FileMap | undefined): mesos.Label[] {
  if (files === undefined) return [];
  const modeOf = (file: FileSpec) => Number.parseInt(file.mode ?? defaultModeOf(file), 8);
  return fileModesLabels(new Map(Object.entries(files).map(([path, file]) => [path, modeOf(file)])));
}

function secretVolume(path: string, secret: mesos.Secret): mesos.Volume {
  return { container_path: path, mode: 'RO', source: { type: 'SECRET', secret } };
}

function contentOf(file: FileSpec): mesos.Secret {
  const content = contents.get(file) ?? { type: 'VALUE', value: { data: fileBytesOf(file) } };
  contents.set(file, content);
  return content;
}
