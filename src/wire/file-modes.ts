/**
 * The task labels that set the permissions, owners and storage of secret volumes, for which Mesos has no fields. Their
 * values are JSON objects whose keys are the volumes' `container_path`. Pure. See docs/reference/protocol.md#secrets.
 */
import { isJsonObject } from '../base/json-object.js';
import { type Rejection, reject } from '../base/rejection.js';
import { quotedExcerpt } from './decode-error.js';
import type * as mesos from './gen/mesos.js';

const LABEL = 'mesoctl.file_modes';
const OPTIONS_LABEL = 'mesoctl.file_options';

export const MAX_FILE_OWNER_ID = 2 ** 31 - 2;

/** The mode of a secret volume that the label does not list. */
export const DEFAULT_SECRET_FILE_MODE = 0o400;

/** Permission bits by `container_path`, spelled exactly as in the volume. */
export type FileModes = ReadonlyMap<string, number>;

export interface FileOptions {
  /** The owner and group as the container sees them. Each defaults to that of the task's user. */
  readonly uid?: number | undefined;
  readonly gid?: number | undefined;
  /** The content is not secret, so the file is stored on disk, where a task that appends to it fills no memory. */
  readonly on_disk?: boolean | undefined;
}

export function hasOwner({ gid, uid }: FileOptions): boolean {
  return (uid ?? gid) !== undefined;
}

/** Parses permission bits such as "0440" or "440". Returns undefined for other text, and for setuid, setgid and sticky bits. */
export function parseFileMode(text: string): number | undefined {
  return /^0?[0-7]{3}$/.test(text) ? Number.parseInt(text, 8) : undefined;
}

/** Returns the label for the modes, or no label if all of them are the default. */
export function fileModesLabels(modes: FileModes): mesos.Label[] {
  const entries = [...modes]
    .filter(([, mode]) => mode !== DEFAULT_SECRET_FILE_MODE)
    .map(([path, mode]) => [path, mode.toString(8).padStart(4, '0')]);
  return entries.length === 0 ? [] : [{ key: LABEL, value: JSON.stringify(Object.fromEntries(entries)) }];
}

/** Parses the label of a task or executor. Returns undefined if there is none. */
export function parseFileModes(labels: mesos.Labels | undefined): FileModes | Rejection | undefined {
  const label = labels?.labels?.findLast(({ key }) => key === LABEL);
  if (label === undefined) return undefined;
  const object = parseObject(label.value ?? '');
  if (object === undefined)
    return reject('invalid', `The label ${LABEL} must be a JSON object such as {"tls.key":"0440"}`);
  const modes = new Map<string, number>();
  for (const [path, text] of Object.entries(object)) {
    const mode = typeof text === 'string' ? parseFileMode(text) : undefined;
    if (mode === undefined)
      return reject('invalid', `The label ${LABEL} must give ${quotedExcerpt(path)} a mode from "0000" to "0777"`);
    modes.set(path, mode);
  }
  return modes;
}

/** Returns the label for the options, or no label if no file has any. */
export function fileOptionsLabels(options: ReadonlyMap<string, FileOptions>): mesos.Label[] {
  const entries = [...options].filter(([, one]) => hasOwner(one) || one.on_disk);
  return entries.length === 0 ? [] : [{ key: OPTIONS_LABEL, value: JSON.stringify(Object.fromEntries(entries)) }];
}

/** Parses the label of a task or executor. Returns undefined if there is none. */
export function parseFileOptions(
  labels: mesos.Labels | undefined,
): ReadonlyMap<string, FileOptions> | Rejection | undefined {
  const label = labels?.labels?.findLast(({ key }) => key === OPTIONS_LABEL);
  if (label === undefined) return undefined;
  const isId = (id: unknown = 0) => Number.isInteger(id) && Number(id) >= 0 && Number(id) <= MAX_FILE_OWNER_ID;
  const isValid = (one: unknown) =>
    isJsonObject(one) && isId(one.uid) && isId(one.gid) && typeof (one.on_disk ?? false) === 'boolean';
  const object = parseObject(label.value ?? '');
  return object !== undefined && Object.values(object).every(isValid)
    ? new Map(Object.entries(object))
    : reject('invalid', `The label ${OPTIONS_LABEL} must be a JSON object such as {"tls.key":{"uid":999,"gid":999}}`);
}

function parseObject(text: string): object | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return isJsonObject(value) ? value : undefined;
  } catch {
    return undefined;
  }
}
