/** Whether a parsed JSON or YAML value is an object, as opposed to null, an array or a scalar. */
export function isJsonObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
