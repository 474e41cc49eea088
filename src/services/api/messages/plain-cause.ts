/** Simplifies agents' failure messages for display. */

/** Prefixes that name the failing step or errno rather than the cause. */
const NOISE_PREFIXES = /^Failed to launch container: |\b(?:cannot execute|E[A-Z]{3,}:) /g;

/** Reduces a failure message to its cause, such as `./nope: no such file or directory.` */
export function simplifyFailureMessage(text: string): string {
  const plain = text
    .trim()
    .replaceAll(NOISE_PREFIXES, '')
    .replace(/^"([^"]+)":/, '$1:');
  return `${plain.replace(/\.+$/, '')}.`;
}
