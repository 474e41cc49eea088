/** The JSON configuration of a CNI plugin. Pure. */

import { isJsonObject } from '../../../base/json-object.js';
export type JsonObject = Readonly<Record<string, unknown>>;

/** A plugin's configuration. Fields other than `type` are plugin-specific. */
export type PluginConfiguration = JsonObject & { readonly type: string };

/** Returns the executables that a plugin needs: itself and its IPAM plugin. */
export function requiredPluginExecutables({ type, ipam }: PluginConfiguration): readonly string[] {
  return isJsonObject(ipam) && typeof ipam.type === 'string' && ipam.type !== '' ? [type, ipam.type] : [type];
}

/** Parses JSON, or returns undefined if it is invalid. */
export function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
