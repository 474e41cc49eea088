/** Validates the mount requests of a CREATE, and the values in them that come from a plugin. */
import { fieldsOf, isJsonObject } from '../../base/json-object.js';
import type * as mesos from '../gen/mesos.js';
import { type MountRequest, STORAGE_CLASS_NAME, type StringMap } from '../network-volumes.js';

/** These limits exceed CSI's 128 bytes for a string and 4 KiB for a map, as real plugins do. */
export const MAX_PROVIDER_ID_CHARS = 1024;
export const MAX_PLUGIN_MAP_CHARS = 8192;
const MAX_REQUESTS_CHARS = 1 << 20;

export function isProviderId(value: unknown): value is string {
  return typeof value === 'string' && value.length <= MAX_PROVIDER_ID_CHARS && /^\P{Cc}+$/u.test(value);
}

/** Whether the value is a map of strings whose JSON is small enough to store. */
export function isPluginMap(value: unknown): value is StringMap {
  return (
    isJsonObject(value) &&
    Object.values(value).every((entry) => typeof entry === 'string') &&
    JSON.stringify(value).length <= MAX_PLUGIN_MAP_CHARS
  );
}

const isAmount = (value: unknown) => typeof value === 'number' && value >= 0 && value <= Number.MAX_SAFE_INTEGER;

/** Other keys are allowed, because a later scheduler may add some. */
const FIELD_RULES: Readonly<Record<keyof MountRequest, (value: unknown) => boolean>> = {
  id: (value) => typeof value === 'string',
  plugin: (value) => typeof value === 'string' && STORAGE_CLASS_NAME.test(value),
  providerId: isProviderId,
  fsType: (value) => typeof value === 'string' && /^[\w.+-]{0,64}$/.test(value),
  size: (value) => isAmount(value) && value !== 0,
  volumeContext: (value) => value === undefined || isPluginMap(value),
  publishContext: (value) => value === undefined || isPluginMap(value),
  epoch: isAmount,
  lastEpoch: (value) => value === undefined || isAmount(value),
  isAdopted: (value) => value === undefined || value === true,
};

/** Returns why `text` is not one valid request for each of `volumes`. The message quotes no value. */
export function validateMountRequests(text: string, volumes: readonly mesos.Resource[]): string | undefined {
  if (text.length > MAX_REQUESTS_CHARS) return `the mount requests exceed ${MAX_REQUESTS_CHARS} characters`;
  const requests = parseList(text)?.map(fieldsOf);
  if (requests === undefined) return 'the mount requests are not a JSON list';
  for (const [key, isValid] of Object.entries(FIELD_RULES))
    if (!requests.every((request) => isValid(request[key]))) return `a mount request has an invalid '${key}'`;
  const ids = new Set(volumes.map(({ disk }) => disk?.persistence?.id));
  if (requests.length !== volumes.length || !requests.every(({ id }) => ids.delete(id as string)))
    return 'each volume must have exactly one mount request';
  const backings = new Set(requests.map(({ plugin, providerId }) => `${plugin} ${providerId}`));
  return backings.size === requests.length ? undefined : 'two mount requests name the same volume of a plugin';
}

function parseList(text: string): readonly unknown[] | undefined {
  try {
    const parsed: unknown = JSON.parse(text);
    return Array.isArray(parsed) ? parsed : undefined;
  } catch {
    return undefined;
  }
}
