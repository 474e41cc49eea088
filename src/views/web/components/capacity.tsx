/** Resource table of the cluster, in which allocated + offered + others + free = total. */
import { formatPercent } from '../../../base/text/format.js';
import { type Amounts, RESOURCE_DISPLAY_NAMES, RESOURCE_KINDS, type ResourceKind } from '../../fields/amounts.js';
import type { GridColumn } from '../table/columns.js';
import { Grid } from '../table/grid.js';
import { renderWithDimmedUnit } from './amount.js';
import { CapacityBar } from './capacity-bar.js';

interface CapacityTableProps {
  readonly caption: string;
  /** Heading of the bar column, which names what the bars cover: `All registered agents`. */
  readonly whole: string;
  readonly total: Amounts;
  readonly allocated: Amounts;
  readonly offered: Amounts;
  /** Resources used by frameworks that the user may not see. Undefined if all are visible. */
  readonly others?: Amounts | undefined;
  readonly free: Amounts;
  /** The part of `free` that is held for claims. */
  readonly held: Amounts;
}

export function CapacityTable({ caption, whole, total, allocated, offered, others, free, held }: CapacityTableProps) {
  const amounts = (heading: string, of: Amounts, cardSlot: 'left' | 'right' | 'hidden'): GridColumn<ResourceKind> => ({
    heading,
    cardSlot,
    style: 'num',
    ...(cardSlot === 'hidden' ? {} : { label: heading.toLowerCase() }),
    cell: ({ name, format }) => renderWithDimmedUnit(format(of[name])),
  });
  const columns: readonly GridColumn<ResourceKind>[] = [
    {
      heading: 'Resource',
      isHeadingHidden: true,
      cardSlot: 'title',
      cell: ({ name }) => <strong>{RESOURCE_DISPLAY_NAMES[name]}</strong>,
    },
    {
      heading: whole,
      cardSlot: 'detail',
      style: 'wide',
      cell: ({ name }) => (
        <CapacityBar
          size="big"
          total={total[name]}
          allocated={allocated[name]}
          offered={offered[name]}
          held={held[name]}
          others={others?.[name]}
        />
      ),
    },
    amounts('Allocated', allocated, 'left'),
    {
      heading: 'Percent',
      isHeadingHidden: true,
      cardSlot: 'status',
      style: 'num',
      cell: ({ name }) => formatPercent(allocated[name], total[name]),
    },
    amounts('Offered', offered, 'hidden'),
    ...(others === undefined ? [] : [amounts('Others', others, 'hidden')]),
    amounts('Free', free, 'right'),
    amounts('Total', total, 'hidden'),
  ];
  return (
    <Grid
      caption={caption}
      className="capacity"
      columns={columns}
      rows={RESOURCE_KINDS.filter(({ name }) => total[name] > 0)}
      keyOf={({ name }) => name}
    />
  );
}
