/** Adds secrets and files to a task. A secret is only a reference, which the master resolves. A configuration file is a secret volume with its value. Pure. */
import type * as mesos from '../../../wire/gen/mesos.js';
import type { TaskTemplate } from '../../spec/app-spec.js';
import type { SecretVersions } from '../../spec/secrets/secret-references.js';
import { buildFileVolumes, buildSecretReference, secretVolume } from '../../spec/secrets/secret-volumes.js';

/** Adds the secret volumes, the files and the pull secret. Creates a container if the task needs one only for its files. */
export function withSecretsAndFiles(
  container: mesos.ContainerInfo | undefined,
  spec: TaskTemplate,
  versions: SecretVersions | undefined,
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
