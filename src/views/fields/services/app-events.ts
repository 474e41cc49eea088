/** Formats an app's recent events. */

import { formatAge } from '../../../base/text/format.js';
import type { AppEvent } from '../../../services/records/apps.js';
import { parseTaskId } from '../../../services/records/instance-id.js';
import { type DetailSection, tableSection, timeSpan } from '../details/details.js';
import { instanceUuid } from './app-name.js';
import { INSTANCE_LABEL_LENGTH } from './log-tasks.js';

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

/** Lists the events, newest first. */
export function eventSection(events: readonly AppEvent[]): DetailSection {
  const rows = events.map(({ at, host = '', message, repeats, taskId = '', type }) => {
    const instanceId = parseTaskId(taskId)?.instanceId;
    return [
      timeSpan(at / 1000, 'age'),
      type,
      instanceId === undefined ? '' : instanceUuid(instanceId).slice(0, INSTANCE_LABEL_LENGTH),
      host,
      repeats ? `${message} (${repeats.count} times in ${formatAge((at - repeats.firstAt) / 1000)})` : message,
    ];
  });
  return tableSection('Events', [{ heading: 'Age', align: 'right' }, 'Event', 'Instance', 'Agent', 'Message'], rows);
}
