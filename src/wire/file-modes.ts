/**
 * The task label that sets the permissions of secret volumes, for which Mesos has no field. Its value is a JSON object
 * from `container_path` to an octal string. Pure. See docs/protocol.md#secrets.
 */
import { isJsonObject } from '../base/json-object.js';
import { type Rejection, reject } from '../base/rejection.js';
import { quotedExcerpt } from './decode-error.js';
import type * as mesos from './gen/mesos.js';

const LABEL = 'mesoctl.file_modes';

/** The mode of a secret volume that the label does not list. */
export const DEFAULT_SECRET_FILE_MODE = 0o400;

/** Permission bits by `container_path`, spelled exactly as in the volume. */
export type FileModes = ReadonlyMap<string, number>;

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

function parseObject(text: string): object | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return isJsonObject(value) ? value : undefined;
  } catch {
    return undefined;
  }
}
