/**
 * How volumes are mounted. What is hidden from a task stays hidden in them: volumes that show files of the machine are made of what is still to
 * be seen there once all the rest is mounted. Pure.
 */
import type { ContainerSpec, ContainerVolume } from '../containerizer.js';
import { MS_BIND, MS_NODEV, MS_NOSUID, MS_RDONLY, MS_REC } from '../isolators/clone-flags.js';
import type { LaunchContribution } from '../isolators/isolator.js';
import type { MountStep } from '../launcher/launch-plan.js';

/** A volume whose place on the machine is known. */
export interface FoundVolume extends ContainerVolume {
  /** It shows files of the machine. `source` has no links, and none is followed that comes later. */
  readonly ofMachine?: boolean | undefined;
  /** It is persistent: whoever has it later knows its files by the ids that they have for this container. */
  readonly isPersistent?: boolean | undefined;
  /** Whether a volume driver has mounted it. */
  readonly isOfDriver?: boolean | undefined;
  /** It is a file that tasks cannot reach otherwise. */
  readonly isSecret?: boolean | undefined;
  /** It shows an image, by this mount unless that is a copy. */
  readonly image?: { readonly mount?: MountStep | undefined } | undefined;
}

interface Surroundings {
  /** What hides parts of the machine from a container that has a root file system of its own; else the isolators have mounted it. */
  readonly hiding: readonly MountStep[];
  readonly isTaskRoot: boolean;
  /** Whether the container may have all the rights of the agent to the host's files. */
  readonly isHostRoot: boolean;
  /** The ids of its users are others on the machine. */
  readonly hasOtherIds: boolean;
}

export function mountVolumes(
  { docker, root, sandboxDir }: Pick<ContainerSpec, 'docker' | 'root' | 'sandboxDir'>,
  volumes: readonly FoundVolume[],
  { hasOtherIds, hiding, isHostRoot, isTaskRoot }: Surroundings,
): LaunchContribution {
  // Images can hold any device, and programs that make root of whoever runs them; in an image those of the machine find settings of the task's making.
  const foreign = MS_NODEV | (isTaskRoot ? 0 : MS_NOSUID);
  const isForeign = ({ image, ofMachine }: FoundVolume) => image !== undefined || (ofMachine && root !== undefined);
  const mount = (volume: FoundVolume, target: string): MountStep => {
    const flags = MS_BIND | MS_REC | (volume.readOnly ? MS_RDONLY : 0) | (isForeign(volume) ? foreign : 0);
    const step = { ...sourceOf(volume), target, type: '', flags, data: '' };
    return hasOtherIds && volume.isPersistent === true ? { ...step, keepsIds: true } : step;
  };
  const images = volumes.flatMap(({ image }) => image?.mount ?? []);
  const inSandbox = (ofMachine: boolean) =>
    volumes
      .filter((volume) => !volume.containerPath.startsWith('/') && (volume.ofMachine === true) === ofMachine)
      .map((volume) => mount(volume, `${sandboxDir}/${volume.containerPath}`));
  if (root === undefined) return { sandboxMounts: [...images, ...inSandbox(false)], mounts: inSandbox(true) };
  // Init creates mount points as root, and a link in the image could lead it into any volume.
  const nests =
    isHostRoot || !volumes.some(({ isOfDriver, ofMachine, readOnly }) => ofMachine && !isOfDriver && !readOnly);
  const ordered =
    docker === undefined ? volumes : volumes.toSorted((a, b) => a.containerPath.length - b.containerPath.length);
  const showsMachine = volumes.some(({ ofMachine }) => ofMachine);
  return {
    sandboxMounts: [...images, ...inSandbox(false), ...(showsMachine ? hiding : []), ...inSandbox(true)],
    mounts: ordered
      .filter(({ containerPath }) => containerPath.startsWith('/'))
      .map((volume) => {
        const step = mount(volume, volume.containerPath);
        // Before our directories are hidden, as it lies there.
        if (volume.isSecret === true) return step;
        if (docker === undefined) return { inside: '', ...step };
        // A driver may have mounted a read-only file system.
        const populates = volume.isPersistent ?? (volume.isOfDriver === true && !volume.readOnly);
        return { inside: '', ...step, populates, nests };
      }),
  };
}

function sourceOf({ inside, ofMachine, source }: FoundVolume): Pick<MountStep, 'inside' | 'source'> {
  if (ofMachine === true) return { source: '/', inside: source.slice(1) };
  return inside === undefined ? { source } : { source, inside };
}
