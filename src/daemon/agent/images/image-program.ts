/** What an image says of the programs in it, joined with what a task asks for. Pure. See docs/protocol.md#images. */
import { MesoError } from '../../../base/error.js';
import type { ContainerSpec } from '../../../runtime/containerizer.js';
import { bringsOwnImage } from '../../../runtime/containerizer-names.js';
import type { ImageRuntime } from '../../../runtime/provision/images.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { imageOfContainer } from '../../../wire/system-container.js';

/** Whether any has to be there before a container is made: what it is in, and what its volumes show. */
export function needsImages(container: mesos.ContainerInfo | undefined): boolean {
  if (bringsOwnImage(container)) return true;
  const images = [imageOfContainer(container), ...(container?.volumes ?? []).map(({ image }) => image)];
  return images.some((image) => image?.docker !== undefined);
}

/**
 * Of a command that is no shell's and names no program. The image's entry point takes the arguments of the command in place of its own; without
 * an entry point they are given to the first word of what the image runs by default. Throws LAUNCH_FAILED.
 */
export function programOfImage(
  given: readonly string[],
  { cmd = [], entrypoint = [] }: ImageRuntime,
): Pick<ContainerSpec, 'argv'> {
  const [program] = entrypoint.length > 0 ? entrypoint : cmd;
  if (program === undefined) throw missingProgram();
  if (given.length === 0) return { argv: [...entrypoint, ...cmd] };
  return { argv: [...(entrypoint.length > 0 ? entrypoint : [program]), ...given] };
}

/** Docker's rule: arguments replace CMD, and another entry point discards CMD. Throws LAUNCH_FAILED. */
export function dockerProgramOfImage(
  given: readonly string[],
  { cmd = [], entrypoint = [] }: ImageRuntime,
  override: readonly string[] | undefined,
): Pick<ContainerSpec, 'argv'> {
  const argv = [...(override ?? entrypoint), ...(given.length > 0 || override !== undefined ? given : cmd)];
  if (argv.length === 0) throw missingProgram();
  return { argv };
}

function missingProgram(): MesoError {
  return new MesoError('LAUNCH_FAILED', 'the image names no program: the command has to', {
    suggestions: ['mesoctl task launch --image NAME -- COMMAND'],
  });
}
