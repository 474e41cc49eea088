/** Columns of the `quota list` table. */
import { formatPercent } from '../../../base/text/format.js';
import { formatAmount } from '../../../offers/resources/amount-text.js';
import { type Column, sanitizeCell } from '../../../views/fields/field.js';
import type { QuotaRow } from './quota-rows.js';

export const QUOTA_COLUMNS: readonly Column<QuotaRow>[] = [
  {
    key: 'role',
    heading: 'ROLE',
    align: 'left',
    priority: 1,
    isFlexible: true,
    width: 8,
    text: ({ role }) => sanitizeCell(role),
  },
  {
    key: 'resource',
    heading: 'RESOURCE',
    align: 'left',
    priority: 1,
    width: 8,
    maxWidth: 24,
    text: ({ resource }) => sanitizeCell(resource || '-'),
  },
  amountColumn('used', 'USED', 4),
  amountColumn('offered', 'OFFERED', 6),
  amountColumn('guarantee', 'GUARANTEE', 3),
  {
    key: 'met',
    heading: 'MET',
    align: 'right',
    priority: 2,
    isState: true,
    width: 4,
    text: ({ met }) => (met === undefined ? '-' : formatPercent(met)),
  },
  amountColumn('limit', 'LIMIT', 5),
  {
    key: 'note',
    heading: 'NOTE',
    align: 'left',
    priority: 7,
    isState: true,
    isProse: true,
    width: 4,
    text: ({ borrowed, lent, limit, preemptible, used, resource }) => {
      const excess = limit !== undefined && used > limit && `${formatAmount(resource, used - limit)} above the limit`;
      const loans = Object.entries({ lent, borrowed }).map(
        ([verb, amount]) => amount && `${formatAmount(resource, amount)} ${verb}`,
      );
      return [excess, ...loans, preemptible && 'preemptible'].filter(Boolean).join(', ') || '-';
    },
  },
];

function amountColumn(key: 'used' | 'offered' | 'guarantee' | 'limit', heading: string, priority: number) {
  return {
    key,
    heading,
    align: 'right',
    priority,
    width: heading.length,
    text: (row: QuotaRow) => {
      const amount = row[key];
      return amount === undefined || row.resource === '' ? '-' : formatAmount(row.resource, amount);
    },
  } as const;
}
