/** Shows what the master keeps for the replacements of lost tasks, which waiting work cannot use. */
import { formatAmounts } from '../../../offers/resources/amount-text.js';
import { Resources } from '../../../offers/resources/resources.js';
import { replaceControlChars } from '../../../views/text/width.js';
import { describeFrameworkName } from '../../../wire/framework-names.js';
import type { KeptResources } from '../../../wire/gen/mesoctl-claims.js';
import type { Console } from './console.js';

const MAX_LINES = 5;

/** Prints a footer on a terminal, so that scripts read the same table as before. */
export function printKeptResources(kept: readonly KeptResources[], console: Console): void {
  const lines = kept
    .slice(0, MAX_LINES)
    .map(({ agents, framework_id, framework_name, hostnames = [], resources, role }) => {
      const hosts = `${hostnames.join(', ')}${agents > hostnames.length ? ` and ${agents - hostnames.length} more` : ''}`;
      const name = describeFrameworkName(framework_id.value, framework_name ?? framework_id.value);
      return replaceControlChars(`  ${formatAmounts(amountsOf(resources))} on ${hosts}, for ${name} in role ${role}`);
    });
  if (kept.length > MAX_LINES) lines.push(`  and ${kept.length - MAX_LINES} more`);
  if (lines.length > 0) console.hint(['', 'Kept for the replacements of lost tasks:', ...lines].join('\n'));
}

export function keptResourcesToJson(kept: readonly KeptResources[]): readonly object[] {
  return kept.map(({ agents, framework_id, framework_name, hostnames = [], resources, role }) => ({
    framework_id: framework_id.value,
    framework: framework_name ?? null,
    role,
    resources: Object.fromEntries(amountsOf(resources)),
    agents,
    hostnames,
  }));
}

export function amountsOf(resources: KeptResources['resources'] = []): [string, number][] {
  return [...Resources.of(resources).quantities()];
}
