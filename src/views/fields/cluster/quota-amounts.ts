/** Parses quota amounts (`cpus=4,mem=8G`) and formats them (`cpus 4, mem 8G`). */
import { MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { splitList } from '../../../base/text/split-list.js';
import { formatAmounts, parseAmount, validateResourceSpelling } from '../../../offers/resources/amount-text.js';
import { replaceControlChars } from '../../text/width.js';
import type { AmountChanges, QuotaAmounts } from './quota.js';

const NONE = 'none';

/** Parses `cpus=4,mem=8G,disk=none` or the Mesos syntax `cpus:4;mem:8192`. Throws BAD_INPUT that names the flag. */
export function parseAmountChanges(flag: string, texts: readonly string[] = []): AmountChanges {
  const changes: Record<string, number | null> = {};
  for (const part of texts.flatMap((text) => splitList(text, /[,;\n]/))) {
    const [, name = '', value = ''] = /^([^=:]*)[=:](.*)$/s.exec(part) ?? [];
    if (name.trim() === '' || value.trim() === '') throw refuse(flag, `"${part}" is not NAME=AMOUNT`);
    const key = name.trim();
    if (Object.hasOwn(changes, key)) throw refuse(flag, `${key} is specified twice`);
    changes[key] = value.trim() === NONE ? null : amountOf(flag, key, value);
  }
  return changes;
}

/**
 * Validates a resource name and parses its amount. Removals skip this, so that a misspelt name can still be removed.
 */
function amountOf(flag: string, name: string, text: string): number {
  const misspelt = validateResourceSpelling(name);
  if (misspelt !== undefined) throw refuse(flag, misspelt.message);
  if (name === 'ports')
    throw refuse(flag, 'ports cannot have a quota: use scalar resources such as cpus, mem, disk and gpus');
  const amount = parseAmount(name, text);
  if (isRejection(amount)) throw refuse(flag, `${name}: ${amount.message}`);
  return amount;
}

function refuse(flag: string, message: string): MesoError {
  return new MesoError('BAD_INPUT', `${flag}: ${message}`, {
    details: { flag },
    suggestions: [`${flag} cpus=4,mem=8G`],
  });
}

/** Formats amounts as `cpus 4, mem 8G`, or `none` if there are none. */
export function formatQuotaAmounts(amounts: QuotaAmounts): string {
  return replaceControlChars(formatAmounts(Object.entries(amounts))) || NONE;
}
