/** The JSON documents and deadlines of an agent's `/volumes` routes. See docs/reference/extension-api.md#volumes. */
import { isRejection, type Rejection, reject } from '../base/rejection.js';
import { parseDuration } from '../base/text/duration.js';

/** A transfer fails if no data moves for this long. */
export const TRANSFER_IDLE_TIMEOUT_MS = 5 * 60_000;
/** Time for an import to reach the disk after its last byte. */
export const TRANSFER_FLUSH_TIMEOUT_MS = 30 * 60_000;

/**
 * Maximum time for which cloning a volume may pause its tasks. It is below the transfer's idle timeout, because no data
 * is sent during the pause.
 */
export const MAX_PAUSE_MS = 4 * 60_000;

/** Parses the maximum time for which a clone may pause tasks. Returns it in ms. */
export function parseMaxPause(text = '10s'): number | Rejection {
  const ms = parseDuration(text, { bareMs: 1000 });
  return isRejection(ms) || ms < 1 || ms > MAX_PAUSE_MS ? reject('invalid', 'must be a duration from 1ms to 4m') : ms;
}

export const TAR_MEDIA_TYPE = 'application/x-tar';

/** Identifies the content of a volume, or of one instance's volumes. Exports, backups and imports carry it. */
export interface DataVersion {
  /** An id that is new for each volume that starts empty. */
  readonly id: string;
  /**
   * Rises at each launch that can write, to at least the Unix time in ms. A number is therefore not used again after a
   * return to older data.
   */
  readonly generation: number;
}

export interface ArchivedVersion extends DataVersion {
  /** True if no task was using the volume, so that the archive has all writes of its generation. */
  readonly isFinal?: true | undefined;
}

/** Whether a volume may have writes that the archive lacks. False if either version is unknown. */
export function hasWritesBeyond(volume: DataVersion | undefined, archive: ArchivedVersion | undefined): boolean {
  if (volume === undefined || archive === undefined) return false;
  if (volume.id !== archive.id) return volume.generation > 0;
  return archive.isFinal ? volume.generation > archive.generation : volume.generation >= archive.generation;
}

/** Returns the version in parsed JSON, or undefined if it is malformed. */
export function readArchivedVersion(json: unknown): ArchivedVersion | undefined {
  const { generation, id, isFinal } = (json ?? {}) as Record<string, unknown>;
  if (typeof id !== 'string' || !/^[\w.:-]{1,200}$/.test(id) || typeof generation !== 'number') return undefined;
  const isValid = Number.isInteger(generation) && generation >= 0 && generation < 2 ** 52;
  return isValid ? { id, generation, isFinal: isFinal === true || undefined } : undefined;
}

export interface AgentVolume {
  readonly role: string;
  /** The persistence id. */
  readonly id: string;
  readonly directory: string;
  readonly size_bytes: number;
  /** The last periodic measurement, if there was one. */
  readonly used_bytes?: number | undefined;
  /** Set if the volume is unavailable for a transfer, such as `task web.1` or `a running export`. */
  readonly used_by?: string | undefined;
  /** The generation in the volume's identity file. Undefined if it has none. */
  readonly generation?: number | undefined;
  /** `VolumeIdentity.writtenAt`, in Unix ms. */
  readonly written_at?: number | undefined;
}

export interface VolumeImportResult {
  readonly entries: number;
  /** Total data of all files, without their holes. */
  readonly bytes: number;
  readonly skipped_devices: number;
  /** Number of files that lost their setuid or setgid bit. */
  readonly cleared_setuid: number;
}

/**
 * Task label that stops a persistent volume from being initialized with the image's files. Its value is the volume's
 * sandbox path. The label may be repeated.
 */
export const UNFILLED_VOLUME_LABEL = 'mesoctl.unfilled-volume';
