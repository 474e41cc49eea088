/** Values that the descriptions of several entities share. Pure. */
import type * as mesos from '../../../wire/gen/mesos.js';
import { EXPECTED_VOLUMES_LABEL } from '../../../wire/volume-identity.js';
import { type DetailSpan, linkSpan, timeSpan } from './details.js';

/** Returns a state with its age and cause: `DRAINING for 12m: maintenance`. Omits a cause that repeats the state. */
export function stateWithCause(state: string, since: number | undefined, cause: string): DetailSpan[] {
  const age = since === undefined ? [] : [' for ', timeSpan(since, 'age')];
  return [state, ...age, state.toLowerCase().includes(cause.toLowerCase()) ? '' : `: ${cause}`];
}

/** Links to an entity by its name, followed by its ID. The ID stands alone if the name is unknown. */
export function namedLink(table: 'agents' | 'frameworks', id: string, name: string): DetailSpan[] {
  if (name === '' || name === id) return [linkSpan(table, id)];
  return [linkSpan(table, id, name), { text: `  ${id}`, style: 'secondary' }];
}

/** Formats a state for the web UI: `TASK_RUNNING` and `RUNNING` both become `Running`. */
export function formatStateLabel(state: string): string {
  const word = state.replace(/^TASK_/, '').replaceAll('_', ' ');
  return word.charAt(0).toUpperCase() + word.slice(1).toLowerCase();
}

export function labelsText(labels: mesos.Labels | undefined): string | undefined {
  const shown = labels?.labels?.filter(({ key }) => key !== EXPECTED_VOLUMES_LABEL);
  return shown?.map(({ key, value }) => (value === undefined ? key : `${key}=${value}`)).join(', ');
}

/** Lists enum values, which the web UI shows as words so that they wrap. */
export function enumList(names: readonly string[]): DetailSpan {
  const text = names.join(', ');
  return text && { text, webText: text.toLowerCase().replaceAll('_', ' ') };
}
