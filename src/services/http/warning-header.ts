/**
 * Returns warnings in the `Warning` header (RFC 7234), as Kubernetes does, so that bodies keep the shape that clients
 * expect. Code 299 marks a warning about the definition alone, which the CLI also detects and prints with a line
 * number. Code 199 marks a warning about the change, which only the scheduler can detect.
 */
import { formatWarning, type SpecWarning } from '../spec/warnings.js';
import type { Reply } from './reply.js';

/** These limits keep the response headers within nginx's default buffer of 4 KB. */
const MAX_WARNINGS = { 199: 3, 299: 8 } as const;
const MAX_WARNING_CHARS = 300;

export function withWarnings(reply: Reply, warnings: readonly SpecWarning[]): Reply {
  return addWarnings(reply, 299, warnings.map(formatWarning));
}

export function withChangeWarnings(reply: Reply, warnings: readonly string[]): Reply {
  return addWarnings(reply, 199, warnings);
}

function addWarnings(reply: Reply, code: keyof typeof MAX_WARNINGS, warnings: readonly string[]): Reply {
  if (warnings.length === 0 || reply.status >= 400) return reply;
  const texts = warnings.slice(0, MAX_WARNINGS[code]);
  if (warnings.length > texts.length) texts.push(`and ${warnings.length - texts.length} more warnings`);
  const values = [texts.map((text) => `${code} - "${headerText(text)}"`), reply.headers?.Warning ?? []].flat();
  return { ...reply, headers: { ...reply.headers, Warning: values.join(', ') } };
}

/** Truncates and sanitizes text for a quoted header value. Client-supplied keys may contain invalid characters. */
function headerText(text: string): string {
  return text
    .slice(0, MAX_WARNING_CHARS)
    .replaceAll('"', "'")
    .replace(/[^ -~]|\\/g, '?');
}
