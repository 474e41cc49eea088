/**
 * Validates the ids of frameworks, tasks, executors, agents, operations and containers. Ids become file names, so path
 * traversal and control characters are rejected. See src/wire/proto/DESIGN.md#task-validation and
 * docs/reference/protocol.md#agent-calls.
 */
import { type Rejection, reject } from '../../base/rejection.js';
import { quotedExcerpt } from '../decode-error.js';
import type * as mesos from '../gen/mesos.js';

/** NAME_MAX of Linux file systems, in bytes. */
const MAX_ID_BYTES = 255;
/** Shorter than NAME_MAX, to allow for the text that the agent adds to a container's name. */
const MAX_CONTAINER_ID_CHARS = 242;
/** Normal use needs three levels (executor, task, debug session). The limit guards against abuse. */
const MAX_CONTAINER_NESTING = 32;
// Control characters and path separators.
const FORBIDDEN = /[\p{Cc}/\\]/u;

/** Validates an id. `what` names the field in the error message, such as `task_id`. */
export function validateId(id: string, what: string): Rejection | undefined {
  const invalidReason = idError(id);
  return invalidReason === undefined ? undefined : reject('invalid', `${what} is not a valid id: ${invalidReason}`);
}

/**
 * Validates a container id and its parents. In addition to the general id rules, each has at most 242 characters and no
 * dots or spaces.
 */
export function validateContainerId(id: mesos.ContainerID, what: string): Rejection | undefined {
  let at: mesos.ContainerID | undefined = id;
  for (let level = 0; at !== undefined; level += 1, at = at.parent) {
    if (level === MAX_CONTAINER_NESTING)
      return reject('invalid', `${what} is nested more than ${MAX_CONTAINER_NESTING} levels deep`);
    const invalidReason = idError(at.value) ?? validateContainer(at.value);
    if (invalidReason !== undefined) return reject('invalid', `${what} is not a valid container id: ${invalidReason}`);
  }
  return undefined;
}

function idError(id: string): string | undefined {
  if (id === '') return 'it is empty';
  if (Buffer.byteLength(id) > MAX_ID_BYTES) return `it is longer than ${MAX_ID_BYTES} bytes`;
  if (id === '.' || id === '..') return `${quotedExcerpt(id)} is not allowed`;
  return FORBIDDEN.test(id) ? `${quotedExcerpt(id)} contains a slash, a backslash or a control character` : undefined;
}

function validateContainer(id: string): string | undefined {
  if (id.length > MAX_CONTAINER_ID_CHARS) return `it is longer than ${MAX_CONTAINER_ID_CHARS} characters`;
  return /[. ]/.test(id) ? `${quotedExcerpt(id)} contains a dot or a space` : undefined;
}
