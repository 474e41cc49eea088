/** Reports the failures of a command that acts on several objects as one error. */
import { MesoError } from '../../../base/error.js';

/** Maximum number of errors to print. Piping in a table, or another cluster's IDs, fails on every line. */
const MAX_REPORTED_ERRORS = 10;
/** The errors that concern one object, so that the request for the next may still succeed. */
const OBJECT_ERRORS: ReadonlySet<string> = new Set([
  'AGENT_UNREACHABLE',
  'BAD_INPUT',
  'NOT_ALLOWED',
  'NOT_FOUND',
  'NO_FIT',
  'REFUSED',
  'TASK_FAILED',
]);

export function isObjectError(error: unknown): error is MesoError {
  return error instanceof MesoError && OBJECT_ERRORS.has(error.code);
}

/** Merges failures into one error with the code of the first, removing duplicate messages. */
export function joinFailures(failures: readonly unknown[]): unknown {
  const [first, ...others] = failures;
  if (others.length === 0 || !(first instanceof MesoError)) return first;
  const errors = failures.filter((failure): failure is MesoError => failure instanceof MesoError);
  const messages = [...new Set(errors.map(({ message }) => message))];
  const reported = messages.slice(0, MAX_REPORTED_ERRORS);
  if (messages.length > MAX_REPORTED_ERRORS) reported.push(`and ${messages.length - MAX_REPORTED_ERRORS} more`);
  return new MesoError(first.code, reported.join('\n'), {
    details: { failures: errors.map(({ code, message, details }) => ({ code, message, details })) },
    suggestions: [...new Set(errors.flatMap(({ suggestions }) => suggestions))].slice(0, 2),
  });
}

/** Calls `action` for each item in turn, even if an earlier one was refused. Returns the error of each refused item. */
export async function collectFailures<Item>(
  items: Iterable<Item>,
  action: (item: Item) => Promise<unknown>,
): Promise<ReadonlyMap<Item, MesoError>> {
  const failures = new Map<Item, MesoError>();
  for (const item of items)
    try {
      await action(item);
    } catch (error) {
      if (!isObjectError(error)) throw error;
      failures.set(item, error);
    }
  return failures;
}

/** Like `collectFailures`, but then throws all failures as one error. */
export async function attemptEach<Item>(
  items: Iterable<Item>,
  action: (item: Item) => Promise<unknown>,
): Promise<void> {
  const failures = await collectFailures(items, action);
  if (failures.size > 0) throw joinFailures([...failures.values()]);
}
