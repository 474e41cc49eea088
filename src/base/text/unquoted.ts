/**
 * Strips surrounding quotes that no shell removed, as in `"cpus:4"` from a container env file or a YAML argument. Pure.
 */
export function unquoted(text: string): string {
  return /^(["'])((?:(?!\1)[\s\S])*)\1$/.exec(text)?.[2] ?? text;
}
