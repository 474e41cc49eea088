/** The JSON configuration of a CNI plugin. Pure. */

export type Fields = Readonly<Record<string, unknown>>;

/** A plugin's configuration. Fields other than `type` are plugin-specific. */
export type PluginConfiguration = Fields & { readonly type: string };

/** Returns the executables that a plugin needs: itself and its IPAM plugin. */
export function programsOf({ type, ipam }: PluginConfiguration): readonly string[] {
  return isFields(ipam) && typeof ipam.type === 'string' && ipam.type !== '' ? [type, ipam.type] : [type];
}

export function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Parses JSON, or returns undefined if it is invalid. */
export function readJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
