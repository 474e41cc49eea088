/** Parses the instance count of `app run --instances` and `app scale`. */

import { invalidFlagError } from '../../../base/flags/bad-flag.js';
import type { InstanceCount } from '../../../services/spec/rules/instance-count.js';

const MAX_INSTANCES = 100_000;

/** Throws BAD_INPUT, naming the flag or argument. */
export function parseInstanceCount(name: string, text: string): InstanceCount {
  if (text === 'all') return text;
  if (/^\d+$/.test(text) && Number(text) <= MAX_INSTANCES) return Number(text);
  throw invalidFlagError(
    name,
    `expected an integer from 0 to ${MAX_INSTANCES}, or "all" for one instance on each agent`,
  );
}
