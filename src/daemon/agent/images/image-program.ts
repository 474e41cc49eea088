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
 * an entry point they are given to the first word of what the image runs by default. The exception is a command
 * that begins with its own program, as in `docker run alpine echo hi`. Throws LAUNCH_FAILED.
 */
export function programOfImage(
  given: readonly string[],
  { cmd = [], entrypoint = [] }: ImageRuntime,
): Pick<ContainerSpec, 'argv'> {
  const [program] = entrypoint.length > 0 ? entrypoint : cmd;
  if (entrypoint.length === 0 && isWholeCommand(given, program)) return { argv: [...given] };
  if (program === undefined)
    throw new MesoError('LAUNCH_FAILED', 'the image names no program: the command has to', {
      suggestions: ['mesoctl task launch --image NAME -- COMMAND'],
    });
  if (given.length === 0) return { argv: [...entrypoint, ...cmd] };
  return { argv: [...(entrypoint.length > 0 ? entrypoint : [program]), ...given] };
}

const SHELL = /^(a|ba|da|z)?sh$/;
/** A name without an extension, or a file in a standard program directory. */
const PROGRAM = /^(\w[\w+-]*|(\/usr(\/local)?)?\/s?bin\/[^/]+)$/;

/** True where Mesos' rule could only fail: the image has no program, the words repeat it, or a shell would read a program as its script. */
function isWholeCommand([first]: readonly string[], program: string | undefined): boolean {
  if (first === undefined || first.startsWith('-')) return false;
  if (program === undefined) return true;
  const nameOf = (path: string): string => path.slice(path.lastIndexOf('/') + 1);
  return nameOf(first) === nameOf(program) || (SHELL.test(nameOf(program)) && PROGRAM.test(first));
}
