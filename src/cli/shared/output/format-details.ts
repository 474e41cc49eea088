/** Formats an entity's description for a `show` command. Links, severities and bars have no plain-text form. */
import { type DetailSection, type Details, detailText, hasContent } from '../../../views/fields/details/details.js';
import { displayWidth, padEndTo } from '../../../views/text/width.js';
import { formatTable } from './table.js';

/** Returns a headline, `LABEL  value` lines and the indented sections. `now` is the master's time in Unix seconds. */
export function formatDetails({ name, status, fields, sections }: Omit<Details, 'severity'>, now: number): string {
  const lines = [
    `${detailText(name, now)} ${detailText(status, now)}`.trim(),
    '',
    ...contentLines({ kind: 'fields', title: '', fields }, now),
    ...sections
      .filter(hasContent)
      .flatMap((section) => [
        '',
        detailText([section.title.toUpperCase(), section.note ? ` (${section.note})` : ''], now),
        ...contentLines(section, now).map((line) => `  ${line}`),
      ]),
  ];
  return `${lines.join('\n')}\n`;
}

function contentLines(section: DetailSection, now: number): readonly string[] {
  const heading = (text: string) => detailText(text.toUpperCase(), now);
  switch (section.kind) {
    case 'fields': {
      const width = Math.max(...section.fields.map(({ label }) => displayWidth(heading(label))));
      return section.fields.map(({ label, value }) => `${padEndTo(heading(label), width)}  ${detailText(value, now)}`);
    }
    case 'table':
      return formatTable(
        section.columns.map(({ heading: text, align }) => (align ? { head: heading(text), align } : heading(text))),
        section.rows.map(({ cells }) => cells.map((cell) => detailText(cell, now))),
      );
    case 'text':
      return section.lines.map((line) => detailText(line, now));
  }
}
