/**
 * Stacked capacity bar with the same fills on all pages: solid for allocated, striped for offered, dotted for held
 * for claims, pale for hidden frameworks, and empty for free.
 */
import { formatPercent } from '../../../base/text/format.js';

export interface CapacityBarAmounts {
  readonly total: number;
  readonly allocated: number;
  readonly offered?: number | undefined;
  readonly held?: number | undefined;
  /** Amount used by frameworks that the user may not see. */
  readonly others?: number | undefined;
}

interface CapacityBarProps extends CapacityBarAmounts {
  readonly size?: 'big' | 'thin' | undefined;
  /** Amount at which to draw a marker line, such as a fair share, a guarantee or a limit. */
  readonly mark?: number | undefined;
  /** Accessible label and tooltip. Defaults to the percentage of each segment. */
  readonly label?: string | undefined;
}

export function CapacityBar({ size, mark, label, ...parts }: CapacityBarProps) {
  const { total, allocated, offered = 0, held = 0, others = 0 } = parts;
  const text = label ?? shareText(parts);
  return (
    <svg className={size === undefined ? 'capacity-bar' : `capacity-bar ${size}`} role="img" aria-label={text}>
      <title>{text}</title>
      <rect className="fill-free" width="100%" height="100%" />
      <Segment className="fill-allocated" from={0} amount={allocated} total={total} />
      <Segment className="fill-offered" from={allocated} amount={offered} total={total} />
      <Segment className="fill-held" from={allocated + offered} amount={held} total={total} />
      <Segment className="fill-others" from={allocated + offered + held} amount={others} total={total} />
      {mark !== undefined && total > 0 && (
        <rect className="bar-marker" x={percent(mark, total)} width="2" height="100%" transform="translate(-2 0)" />
      )}
    </svg>
  );
}

interface SegmentProps {
  readonly className: string;
  readonly from: number;
  readonly amount: number;
  readonly total: number;
}

function Segment({ className, from, amount, total }: SegmentProps) {
  if (total <= 0 || amount <= 0 || from >= total) return null;
  return (
    <rect
      className={className}
      x={percent(from, total)}
      width={percent(Math.min(amount, total - from), total)}
      height="100%"
    />
  );
}

function percent(part: number, whole: number): string {
  return `${Number(((100 * part) / whole).toFixed(2))}%`;
}

function shareText({ total, allocated, offered = 0, held = 0, others = 0 }: CapacityBarAmounts): string {
  const free = Math.max(0, total - allocated - offered - held - others);
  const texts = [`${formatPercent(allocated, total)} allocated`];
  if (offered > 0) texts.push(`${formatPercent(offered, total)} offered`);
  if (held > 0) texts.push(`${formatPercent(held, total)} held for claims`);
  if (others > 0) texts.push(`${formatPercent(others, total)} used by others`);
  return [...texts, `${formatPercent(free, total)} free`].join(', ');
}

const KEYS = {
  allocated: 'fill-allocated',
  offered: 'fill-offered',
  held: 'fill-held',
  others: 'fill-others',
  free: 'fill-free',
} as const;

/** Returns the legend entries for a capacity bar. `others` adds the entry for hidden frameworks, and `held` for claims. */
export function capacityLegendKeys(others: boolean, held: boolean): readonly (keyof typeof KEYS)[] {
  return [
    'allocated',
    'offered',
    ...(held ? (['held'] as const) : []),
    ...(others ? (['others'] as const) : []),
    'free',
  ];
}

/** Legend for the fill patterns of capacity bars. */
export function Legend({ parts }: { readonly parts: readonly (keyof typeof KEYS)[] }) {
  return (
    <ul className="legend">
      {parts.map((part) => (
        <li key={part}>
          <svg className="capacity-bar key" aria-hidden="true">
            <rect className={KEYS[part]} width="100%" height="100%" />
          </svg>
          {part}
        </li>
      ))}
    </ul>
  );
}

/** SVG definitions of the fill patterns. Render this once per document. */
export function BarFillPatterns() {
  return (
    <svg className="defs" aria-hidden="true">
      <defs>
        <pattern id="stripe" width="5" height="5" patternUnits="userSpaceOnUse" patternTransform="rotate(45)">
          <rect className="stripe-bg" width="5" height="5" />
          <rect className="stripe-fg" width="2" height="5" />
        </pattern>
        <pattern id="dots" width="4" height="4" patternUnits="userSpaceOnUse">
          <rect className="dots-bg" width="4" height="4" />
          <circle className="dots-fg" cx="2" cy="2" r="1" />
        </pattern>
      </defs>
    </svg>
  );
}
