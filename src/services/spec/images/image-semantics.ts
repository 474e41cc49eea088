/**
 * Decides whether an app's or job's image runs with Docker or Mesos semantics, and as which host user. Both are fixed
 * and stored when the definition first gets an image, because file ownership in its volumes depends on them. Pure.
 */

import { namespaceOfSysctl } from '../../../wire/container-settings.js';
import { isTranslatableCapAdd, translateCapabilityParameters } from '../../../wire/docker-capabilities.js';
import { needsDockerEngine } from '../../../wire/docker-parameters.js';
import type { Parameter } from '../../../wire/gen/mesos.js';
import type { AccountDefaults, CallerDefaults } from '../account-defaults.js';
import type { AppContainer, AppNetwork, ImageSettings } from '../app-spec.js';
import { hasDockerSemantics } from '../app-traits.js';
import type { FileMap } from '../common-spec.js';
import { INDEX_PLACEHOLDER } from '../members.js';
import type { FieldError, FieldPath } from '../spec-errors.js';
import { INSTANCE_PLACEHOLDER, imageOptionsOfParameters } from './image-options.js';

export const ROOT_USER = 'root';

/**
 * Image settings in a request. `auto` keeps the semantics of an existing image and otherwise means `docker`; `image:`
 * and `--image` expand to it.
 */
export interface RequestedImageSettings {
  readonly imageSemantics?: 'docker' | 'mesos' | 'auto' | undefined;
  readonly hostUser?: string | undefined;
}

/** The part of an app or job that determines how its image runs. */
export interface ImageWorkload extends ImageSettings {
  readonly role: string;
  readonly hasMembers?: true | undefined;
  readonly user?: string | undefined;
  readonly container?: AppContainer | undefined;
  readonly executor?: string | undefined;
  readonly files?: FileMap | undefined;
  readonly networks?: readonly AppNetwork[] | undefined;
}

/** Whether `cap_add` gives a container of the agent's own containerizer more than the default capabilities. */
export function gainsCapabilities({ container }: Pick<ImageWorkload, 'container'>): boolean {
  return (
    container?.type === 'MESOS' && translateCapabilityParameters(container.docker?.parameters).bounding !== undefined
  );
}

/**
 * Returns the image settings to store. They are empty for Mesos semantics, so that resubmitting a definition from an
 * earlier release changes nothing.
 */
export function resolveImageSettings(
  requested: RequestedImageSettings,
  workload: ImageWorkload,
  existing: ImageWorkload | undefined,
  defaults: CallerDefaults,
): ImageSettings {
  if (!wantsDockerSemantics(requested, workload, existing)) return {};
  const hostUser = requested.hostUser ?? existing?.hostUser ?? defaults.user ?? defaults.chooseHostUser?.(workload);
  return { imageSemantics: 'docker', hostUser };
}

function wantsDockerSemantics(
  { imageSemantics }: RequestedImageSettings,
  { container, executor }: ImageWorkload,
  existing: ImageWorkload | undefined,
): boolean {
  if (container?.docker === undefined || imageSemantics === 'mesos') return false;
  if (imageSemantics === 'docker') return true;
  if (existing?.container?.docker !== undefined) return hasDockerSemantics(existing);
  return !executor && (imageSemantics === 'auto' || container.type === 'DOCKER');
}

/**
 * Returns the default for `user`. Undefined under Docker semantics, because the account's default is a host user and
 * must not override the image's USER.
 */
export function defaultUserFor(settings: ImageSettings, defaults: AccountDefaults): string | undefined {
  return hasDockerSemantics(settings) ? undefined : defaults.user;
}

/**
 * Validates image settings. `at` is the path of the object that contains them, and `parametersAt` the path for
 * parameter errors.
 */
export function* validateImageSettings(
  requested: RequestedImageSettings,
  workload: ImageWorkload,
  { at, parametersAt }: { readonly at: FieldPath; readonly parametersAt: FieldPath },
): Iterable<FieldError> {
  const { container, executor } = workload;
  const isDocker = hasDockerSemantics(workload);
  if (isDocker && executor)
    yield {
      at: [...at, 'executor'],
      why: 'a custom executor cannot run as under Docker: set imageSemantics to mesos',
    };
  if (!isDocker && requested.hostUser !== undefined)
    yield { at: [...at, 'hostUser'], why: 'applies only to an image that runs as under Docker: set "user" instead' };
  yield* validateSettingsInContext(workload, at);
  if (container?.type !== 'MESOS') return;
  const needsEngine = (one: Parameter) => needsDockerEngine(one) && !isTranslatableCapAdd(one);
  const unsupported = (container.docker?.parameters ?? []).filter((one) => !isDocker || needsEngine(one));
  if (unsupported.length === 0) return;
  const keys = unsupported.map(({ key }) => key).join(', ');
  yield unsupported.some(needsEngine)
    ? {
        at: parametersAt,
        why: `cannot apply ${keys} without a Docker engine: use type DOCKER`,
        native: `cannot apply ${keys} without a Docker engine: add "marathon: {container: {type: DOCKER}}", or in a job "metronome: {run: {docker: {}}}"`,
      }
    : {
        at: parametersAt,
        why: `cannot apply ${keys} unless the image runs as under Docker: set imageSemantics (--image-semantics) to docker`,
        native: `cannot apply ${keys} unless the image runs as under Docker: set imageSemantics (--image-semantics) to docker. In a file, that key is below "marathon", or in a job below "metronome.run"`,
      };
}

/**
 * Validates sysctls, tmpfs mounts and directories against the workload's other settings, such as its network and files.
 */
function* validateSettingsInContext(workload: ImageWorkload, at: FieldPath): Iterable<FieldError> {
  const { container, files = {}, networks = [] } = workload;
  const { hostname, sysctls = {}, tmpfs = {} } = imageOptionsOfParameters(container?.docker?.parameters ?? []);
  if (container?.type === 'MESOS' && hostname?.includes(INDEX_PLACEHOLDER) && workload.hasMembers !== true)
    yield { at: [...at, 'hostname'], why: `only an app with "members" has an index: use ${INSTANCE_PLACEHOLDER}` };
  // Reject network sysctls on the host network. Docker containers are left to Docker Engine's own check, because a
  // parameter may select another network.
  if (container?.type === 'MESOS' && networks.every(({ mode }) => mode === 'host'))
    for (const name of Object.keys(sysctls).filter((one) => namespaceOfSysctl(one) === 'network'))
      yield {
        at: [...at, 'sysctls', name],
        why: "on the host's network, this sysctl would affect the whole machine: use the network bridge, or remove it",
      };
  for (const [path, { directory }] of Object.entries(files)) {
    const covered = Object.keys(tmpfs).find((other) => other === path || (!directory && other.startsWith(`${path}/`)));
    if (covered !== undefined)
      yield { at: [...at, 'files', path], why: `the path conflicts with the tmpfs at "${covered}"` };
    if (directory && container?.docker !== undefined && !hasDockerSemantics(workload))
      yield {
        at: [...at, 'files', path],
        why: 'a directory needs an image that runs as under Docker: set imageSemantics to docker',
      };
  }
}
