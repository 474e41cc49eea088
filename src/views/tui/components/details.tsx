/** Renders the entity descriptions of `views/fields/details`, which `show` commands and the web UI render too. */
import { Box } from 'ink';
import type { ReactElement } from 'react';
import {
  type DetailField,
  type DetailSection,
  type Details,
  type DetailValue,
  detailText,
  hasContent,
  spansOf,
} from '../../fields/details/details.js';
import type { Severity } from '../../fields/rows.js';
import { allocationBar } from '../../text/bars.js';
import { displayWidth, truncateEnd } from '../../text/width.js';
import { useTop } from '../hooks/use-top.js';
import { Label, type Tone } from './label.js';
import { Cell, FitRow, Paragraph, Stack } from './layout.js';

const BAR_CELLS = 16;
const MAX_COLUMN_WIDTH = 44;
const MAX_SUMMARY_VALUE_WIDTH = 200;
/** The last column of a table moves to its own line if less than this width remains for it. */
const MIN_PROSE_WIDTH = 16;

/** `isGone` means that the entity was removed, and that `details` is its last known state. */
export function Headline({ details, isGone = false }: { readonly details: Details; readonly isGone?: boolean }) {
  const { now } = useTop();
  return (
    <Paragraph severity={isGone ? 'unknown' : details.severity}>
      {isGone && 'removed; last state: '}
      {detailText(details.status, now)}
    </Paragraph>
  );
}

/** The important fields, several to a line. */
export function FieldSummary({ fields }: { readonly fields: readonly DetailField[] }) {
  const { now } = useTop();
  const brief = (value: DetailValue) =>
    spansOf(value).filter((span) => typeof span === 'string' || 'time' in span || span.style !== 'secondary');
  return (
    <Box flexShrink={0} flexWrap="wrap" columnGap={3} paddingLeft={2}>
      {fields.map(
        ({ label, value, isMinor, isInHeadline }, index) =>
          !isMinor &&
          !isInHeadline && (
            <Box key={index} columnGap={1}>
              <Stack>
                <Label tone="secondary">{label}:</Label>
              </Stack>
              <Label tone={severityOf(value)} wrap="wrap">
                {truncateEnd(detailText(brief(value), now), MAX_SUMMARY_VALUE_WIDTH)}
              </Label>
            </Box>
          ),
      )}
    </Box>
  );
}

/** Returns a whole description as the items of a scroll view. */
export function detailItems(details: Details, now: number, isGone = false): ReactElement[] {
  return [
    <Headline key="headline" details={details} isGone={isGone} />,
    ...fieldItems(
      '',
      details.fields.filter(({ isInHeadline }) => !isInHeadline),
    ),
    ...sectionItems(details.sections, now),
  ];
}

/** Returns the sections that have content, each after a blank line and its title. */
export function sectionItems(sections: readonly DetailSection[], now: number): ReactElement[] {
  return sections.filter(hasContent).flatMap((section) => [
    <Paragraph key={`before ${section.title}`} />,
    <Label key={section.title} wrap="wrap" tone="accent">
      {section.title.toUpperCase()}
      {section.note && ` (${section.note})`}
    </Label>,
    ...sectionRows(section, now),
  ]);
}

export function sectionRows(section: DetailSection, now: number): ReactElement[] {
  if (section.kind === 'fields') return fieldItems(section.title, section.fields);
  if (section.kind === 'table') return tableItems(section, now);
  return section.lines.map((line, index) => (
    <Box key={`${section.title} ${index}`} paddingLeft={2} minHeight={1}>
      <Value value={line} />
    </Box>
  ));
}

function fieldItems(title: string, fields: readonly DetailField[]): ReactElement[] {
  const width = columnWidth(fields.map(({ label }) => label));
  return fields.map(({ label, value }, index) => (
    <Box key={`${title} ${index}`} paddingLeft={2} columnGap={2} flexWrap="wrap">
      <Cell width={width} tone="secondary" wrap="wrap">
        {label}
      </Cell>
      <Box flexGrow={1} flexBasis={MIN_PROSE_WIDTH}>
        <Value value={value} />
      </Box>
    </Box>
  ));
}

function tableItems({ title, columns, rows }: Extract<DetailSection, { kind: 'table' }>, now: number): ReactElement[] {
  const all = [{ cells: columns.map(({ heading }) => heading.toUpperCase()), bar: undefined }, ...rows];
  const widths = columns.map((_, at) => columnWidth(all.map(({ cells }) => detailText(cells[at] ?? '', now))));
  return all.map(({ cells, bar }, index) => (
    <Box key={`${title} ${index}`} paddingLeft={2} columnGap={2} flexWrap="wrap">
      {columns.map(({ align }, at) => {
        const width = widths[at] ?? 0;
        const isProse = at === columns.length - 1 && width > MIN_PROSE_WIDTH;
        return (
          <Box key={at} flexBasis={isProse ? MIN_PROSE_WIDTH : width} flexGrow={isProse ? 1 : 0}>
            <Value value={cells[at] ?? ''} align={align ?? 'left'} />
          </Box>
        );
      })}
      {bar && <Bar {...bar} />}
    </Box>
  ));
}

function columnWidth(texts: readonly string[]): number {
  return Math.min(MAX_COLUMN_WIDTH, Math.max(0, ...texts.map(displayWidth)));
}

/** A bar in the remaining width of a row. It is omitted if it does not fit completely. */
function Bar(parts: {
  readonly allocated: number;
  readonly offered?: number;
  readonly held?: number;
  readonly others?: number;
}) {
  const { unicode } = useTop().theme;
  return (
    <FitRow columnGap={1} marginLeft={-2}>
      <Box width={1} height={1} />
      <Stack>
        <Label tone="accent">{allocationBar({ offered: 0, ...parts, cells: BAR_CELLS, unicode })}</Label>
      </Stack>
    </FitRow>
  );
}

function Value({ value, align = 'left' }: { readonly value: DetailValue; readonly align?: 'left' | 'right' }) {
  const { now } = useTop();
  return (
    <Cell wrap="wrap" tone={severityOf(value)} align={align}>
      {detailText(value, now)}
    </Cell>
  );
}

/** A value has one tone, because Ink loses nested colours when it wraps a line. */
function severityOf(value: DetailValue): Severity | undefined {
  return spansOf(value).flatMap((span) => (typeof span === 'string' || 'time' in span ? [] : (span.severity ?? [])))[0];
}

const DIFF_TONES: Readonly<Record<string, Tone>> = { '+': 'accent', '-': 'bad', '@': 'secondary' };

/** Returns the lines of a unified diff. */
export function diffItems(lines: readonly string[]): ReactElement[] {
  return lines.map((line, index) => (
    <Stack key={index} paddingLeft={2}>
      <Label tone={DIFF_TONES[line.charAt(0)]} wrap="wrap">
        {line}
      </Label>
    </Stack>
  ));
}
