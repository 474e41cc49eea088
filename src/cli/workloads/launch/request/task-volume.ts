/** Parses `--volume SOURCE:PLACE[:ro]` like Docker. The source is a path on the agent or the name of a volume. */
import { type Rejection, reject } from '../../../../base/rejection.js';
import type * as mesos from '../../../../wire/gen/mesos.js';

interface VolumeParseOptions {
  readonly hasImage: boolean;
  /** The volume driver that provides named volumes. */
  readonly driver?: string | undefined;
  /** Allows named volumes without a driver, for Docker Engine volumes and the persistent volumes of apps. */
  readonly allowsNames?: boolean | undefined;
}

export function parseTaskVolume(
  text: string,
  { driver, hasImage, allowsNames = false }: VolumeParseOptions,
): mesos.Volume | Rejection {
  const [source = '', container_path = '', ...options] = text.split(':');
  const [access = 'rw'] = options;
  if (source === '' || container_path === '' || options.length > 1 || !['ro', 'rw'].includes(access))
    return reject('invalid', `invalid volume "${text}": expected SOURCE:PATH or SOURCE:PATH:ro`);
  if (parseVolumeName(text) !== undefined && driver === undefined && !allowsNames)
    return reject(
      'invalid',
      `"${source}" names a volume, but a task cannot have a persistent one: use app run -v, mount an absolute path of the agent, or add --volume-driver`,
    );
  if (container_path.startsWith('/') && !hasImage) {
    const inSandbox = [source, container_path.replace(/^\/+/, '') || 'data', ...options].join(':');
    return reject(
      'invalid',
      `"${container_path}": without --image, the mount path must be relative to the sandbox: use ${inSandbox}`,
    );
  }
  const seen = { container_path, mode: access === 'ro' ? ('RO' as const) : ('RW' as const) };
  if (source.startsWith('/')) return { ...seen, host_path: source };
  if (parseVolumeName(text) === undefined)
    return reject('invalid', `"${source}" must be an absolute path, as the task may run on any machine`);
  return {
    ...seen,
    source: { type: 'DOCKER_VOLUME', docker_volume: { ...(driver === undefined ? {} : { driver }), name: source } },
  };
}

/** Returns the NAME of `NAME:PATH`, or undefined if the source is a path. */
export function parseVolumeName(text: string): string | undefined {
  return /^([^./:][^/:]*):/.exec(text)?.[1];
}
