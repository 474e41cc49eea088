/** Renders the entity descriptions of `fields/details`, which `show` commands and `top` also display. */
import './details.css';
import type { ReactNode } from 'react';
import { formatLocalDateTime, formatPercent } from '../../../base/text/format.js';
import {
  type DetailField,
  type DetailLink,
  type DetailRow,
  type DetailSection,
  type DetailSpan,
  type Details,
  type DetailValue,
  detailText,
  hasContent,
  spansOf,
} from '../../fields/details/details.js';
import { isServicesTable } from '../../fields/rows.js';
import { Age, TimeRemaining } from '../live/age.js';
import { buildPathWithQuery, detailPath, Link } from '../shell/router.js';
import type { GridColumn } from '../table/columns.js';
import { Grid } from '../table/grid.js';
import { renderWithDimmedUnit } from './amount.js';
import { CapacityBar, capacityLegendKeys, Legend } from './capacity-bar.js';
import { EntityLink } from './entity-link.js';
import { Panel, PropertyList } from './panel.js';
import { StatusLabel } from './state.js';

/** A table column wraps if one of its cells has more characters than this. */
const MAX_UNWRAPPED_LENGTH = 28;

export function DetailPanels({ details }: { readonly details: Pick<Details, 'fields' | 'sections'> }) {
  const fields: DetailSection = { kind: 'fields', title: 'Details', fields: details.fields };
  return [fields, ...details.sections].map((section) => <DetailPanel key={section.title} section={section} />);
}

export function DetailPanel({ section }: { readonly section: DetailSection | undefined }) {
  if (section === undefined || !hasContent(section)) return null;
  const bar = section.kind === 'table' ? section.rows.find((row) => row.bar)?.bar : undefined;
  const legend = bar?.offered !== undefined && (
    <Legend parts={capacityLegendKeys(bar.others !== undefined, bar.held !== undefined)} />
  );
  return (
    <Panel title={section.title} about={section.note} side={legend}>
      <DetailContent section={section} />
    </Panel>
  );
}

/** Renders a section without its heading, for use in a tab or a dialog. */
export function DetailContent({ section }: { readonly section: DetailSection }) {
  if (section.kind === 'fields') return <DetailFieldList fields={section.fields} />;
  if (section.kind === 'table') return <DetailTable section={section} />;
  return (
    <pre className="detail-lines">
      <DetailText value={section.lines.flatMap((line) => [...spansOf(line), '\n'])} />
    </pre>
  );
}

export function DetailFieldList({ fields }: { readonly fields: readonly DetailField[] }) {
  const shown = fields.filter(({ isInHeadline, value }) => !isInHeadline && value !== '-');
  return <PropertyList items={shown.map(({ label, value }) => [label, <DetailText key={label} value={value} />])} />;
}

const BAR_COLUMN: GridColumn<DetailRow> = {
  heading: 'Usage',
  isHeadingHidden: true,
  cardSlot: 'detail',
  style: 'detail-bar',
  cell: ({ bar }) =>
    bar && (
      <div>
        {bar.offered === undefined ? (
          <CapacityBar size="thin" total={1} {...bar} label={`${formatPercent(bar.allocated)} used`} />
        ) : (
          <CapacityBar size="big" total={1} {...bar} />
        )}
        {formatPercent(bar.allocated)}
      </div>
    ),
};

function DetailTable({ section: { title, columns, rows } }: { readonly section: DetailSection & { kind: 'table' } }) {
  const grid = columns.map(({ heading, align }, index): GridColumn<DetailRow> => {
    const isLong = rows.some(({ cells }) => detailText(cells[index] ?? '', 0).length > MAX_UNWRAPPED_LENGTH);
    return {
      heading: heading || title,
      isHeadingHidden: heading === '',
      ...(index === 0 ? { cardSlot: 'title' } : { cardSlot: 'detail', label: heading.toLowerCase() }),
      style: align ? 'num' : isLong ? 'name' : '',
      cell: ({ cells: { [index]: value = '' } }) => {
        if (value === '-') return '';
        return align && typeof value === 'string' ? renderWithDimmedUnit(value) : <DetailText value={value} />;
      },
    };
  });
  if (rows.some(({ bar }) => bar)) grid.splice(1, 0, BAR_COLUMN);
  return (
    <Grid
      className="detail-table"
      caption={title}
      columns={grid}
      rows={rows}
      keyOf={(row) => String(rows.indexOf(row))}
    />
  );
}

export function DetailText({ value }: { readonly value: DetailValue }) {
  // biome-ignore lint/suspicious/noArrayIndexKey: a span is identified only by its position
  return spansOf(value).map((span, index) => <Span key={index} span={span} />);
}

function Span({ span }: { readonly span: DetailSpan }): ReactNode {
  if (typeof span === 'string') return span;
  if ('time' in span) {
    if (span.format === 'age') return <Age at={span.time} />;
    if (span.format === 'remaining') return <TimeRemaining at={span.time} />;
    return (
      <>
        {formatLocalDateTime(span.time)}{' '}
        {span.format === 'date-and-age' && (
          <span className="muted">
            (<Age at={span.time} />)
          </span>
        )}
      </>
    );
  }
  const { link, severity, style, webText = span.text } = span;
  if (style === 'secondary') return null;
  const styled = style === 'code' ? <code>{webText}</code> : webText;
  const linked = link === undefined ? styled : linkTo(link, styled);
  return severity === undefined ? linked : <StatusLabel severity={severity}>{linked}</StatusLabel>;
}

function linkTo(link: DetailLink, content: ReactNode): ReactNode {
  if ('list' in link) return <Link to={buildPathWithQuery(`/${link.list}`, { filter: link.filter })}>{content}</Link>;
  // The URL is untrusted, so no other scheme becomes a link.
  if ('url' in link)
    return /^https?:\/\//i.test(link.url) ? (
      <a href={link.url} target="_blank" rel="noreferrer">
        {content}
      </a>
    ) : (
      content
    );
  const { table, key } = link;
  if (table === 'volumes') return <Link to={detailPath(table, key)}>{content}</Link>;
  if (isServicesTable(table)) return <Link to={detailPath(table, key.replace(/^\//, ''))}>{content}</Link>;
  return (
    <EntityLink table={table} id={key}>
      {content}
    </EntityLink>
  );
}
