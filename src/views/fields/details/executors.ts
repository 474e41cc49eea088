/** Describes the custom executors of an agent or a framework. Pure. */

import { formatCount } from '../../../base/text/format.js';
import type { Response_Match } from '../../../wire/gen/mesoctl-api.js';
import { formatAmountList } from '../amounts.js';
import { type DetailSection, tableSection } from './details.js';

export function executorSection({ executors = [], executor_total: total = 0 }: Response_Match = {}): DetailSection {
  const rows = executors.map(({ executor_id, framework_id, framework_name, hostname = '', resources, tasks }) => [
    executor_id.value,
    framework_name || framework_id.value,
    hostname,
    formatCount(tasks),
    formatAmountList(resources),
  ]);
  const note = total > rows.length ? `${rows.length} of ${formatCount(total)}` : undefined;
  return tableSection('Custom executors', ['ID', 'Framework', 'Host', 'Tasks', 'Own resources'], rows, note);
}
