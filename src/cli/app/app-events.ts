/** Formats an app's recent events for `app show`. */
import { formatAge, formatAgeSince } from '../../base/text/format.js';
import type { AppEvent } from '../../services/core/events/app-event.js';
import { parseTaskId } from '../../services/core/instances/instance-id.js';
import { formatTable } from '../output/table.js';
import { instanceUuid } from './app-name.js';
import { INSTANCE_LABEL_LENGTH } from './log-tasks.js';

/** Returns the lines of a table, oldest event first. `now` is in Unix seconds. */
export function formatEventTable(events: readonly AppEvent[], now: number): readonly string[] {
  if (events.length === 0) return [];
  const rows = events.toReversed().map(({ at, host = '', message, repeats, taskId = '', type }) => {
    const instanceId = parseTaskId(taskId)?.instanceId;
    return [
      formatAgeSince(at / 1000, now),
      type,
      instanceId === undefined ? '' : instanceUuid(instanceId).slice(0, INSTANCE_LABEL_LENGTH),
      host,
      repeats ? `${message} (${repeats.count} times in ${formatAge((at - repeats.firstAt) / 1000)})` : message,
    ];
  });
  return formatTable([{ head: 'AGE', align: 'right' }, 'EVENT', 'INSTANCE', 'AGENT', 'MESSAGE'], rows);
}

/** Returns an event as specified by docs/schemas/app-show.json. */
export function appEventToJson({ at, host, message, repeats, taskId, type }: AppEvent): Record<string, unknown> {
  return {
    type,
    message,
    time: new Date(at).toISOString(),
    first_time: new Date(repeats?.firstAt ?? at).toISOString(),
    count: repeats?.count ?? 1,
    task: taskId ?? null,
    host: host ?? null,
  };
}
