/** Combines an image's ENTRYPOINT and CMD with a task's command. See docs/reference/protocol.md#images. */
import { MesoError } from '../../../base/error.js';
import type { ContainerSpec } from '../../../runtime/containerizer.js';
import { usesDockerDaemon } from '../../../runtime/containerizer-names.js';
import type { ImageRuntimeConfig } from '../../../runtime/provision/images.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { imageOfContainer } from '../../../wire/system-container.js';

/** Whether the container needs a root image or an image volume. */
export function needsImages(container: mesos.ContainerInfo | undefined): boolean {
  if (usesDockerDaemon(container)) return true;
  const images = [imageOfContainer(container), ...(container?.volumes ?? []).map(({ image }) => image)];
  return images.some((image) => image?.docker !== undefined);
}

/**
 * Returns the argv of a non-shell command without an executable, by the Mesos rule. Given arguments follow ENTRYPOINT,
 * or the first word of CMD if there is no ENTRYPOINT. Throws LAUNCH_FAILED.
 */
export function resolveMesosImageArgv(
  given: readonly string[],
  { cmd = [], entrypoint = [] }: ImageRuntimeConfig,
): Pick<ContainerSpec, 'argv'> {
  const [program] = entrypoint.length > 0 ? entrypoint : cmd;
  if (program === undefined) throw missingProgram();
  if (given.length === 0) return { argv: [...entrypoint, ...cmd] };
  return { argv: [...(entrypoint.length > 0 ? entrypoint : [program]), ...given] };
}

/**
 * Builds argv as Docker does: arguments replace CMD, and overriding the entrypoint discards CMD. Throws LAUNCH_FAILED
 * if the result is empty.
 */
export function resolveDockerImageArgv(
  given: readonly string[],
  { cmd = [], entrypoint = [] }: ImageRuntimeConfig,
  override: readonly string[] | undefined,
): Pick<ContainerSpec, 'argv'> {
  const argv = [...(override ?? entrypoint), ...(given.length > 0 || override !== undefined ? given : cmd)];
  if (argv.length === 0) throw missingProgram();
  return { argv };
}

function missingProgram(): MesoError {
  return new MesoError('LAUNCH_FAILED', 'the image has no ENTRYPOINT or CMD, and the task specifies no command', {
    suggestions: ['mesoctl task launch --image NAME -- COMMAND'],
  });
}
