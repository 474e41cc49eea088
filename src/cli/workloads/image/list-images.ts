/** Implements `image list`: prints the images that agents store and the containers that use them. */
import { type Column, plainCellFormatContext } from '../../../views/fields/field.js';
import { NON_DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import { chooseColumns, type ListFlags } from '../../shared/list/list-options.js';
import { ListTable } from '../../shared/list/list-table.js';
import { formatJsonOrYaml, type OutputFormat, resolveOutputFormat } from '../../shared/output/output-format.js';
import { type ClusterSession, withinTimeout } from '../../shared/sessions/session.js';
import { callAgents, findAgents } from './call-agents.js';
import { IMAGE_COLUMNS, type ImageRow, imageRows, imagesToJson } from './image-rows.js';

export type ImageListFlags = Pick<ListFlags, 'json' | 'columns' | 'no-header'> & {
  readonly agent?: readonly string[] | undefined;
  readonly output?: Exclude<OutputFormat, 'wide'> | undefined;
};

export async function listImages(flags: ImageListFlags, session: ClusterSession): Promise<void> {
  const agents = await findAgents(flags.agent ?? [], session, NON_DESTRUCTIVE);
  const results = await withinTimeout(session.timeoutMs, 'the list of images', (signal) =>
    callAgents(agents, { type: 'LIST_IMAGES' }, session, signal),
  );
  const rows = imageRows(results);
  if (rows.length === 0) session.console.printMessage('No images. Agents pull images when tasks need them.');
  await printImages(rows, flags, session);
}

export function printImages(rows: readonly ImageRow[], flags: ImageListFlags, session: ClusterSession): Promise<void> {
  const names = rows.flatMap(({ image: { digest, names = [] } }) => (names.length === 0 ? [digest] : names));
  return printImageRows({ rows, names, json: imagesToJson(rows), columns: IMAGE_COLUMNS }, flags, session);
}

interface ImageListing<Row> {
  readonly rows: readonly Row[];
  readonly columns: readonly Column<Row>[];
  readonly names: readonly string[];
  readonly json: readonly object[];
}

export async function printImageRows<Row extends Pick<ImageRow, 'severity'>>(
  { columns: all, json, names, rows }: ImageListing<Row>,
  flags: ImageListFlags,
  { console, nowMs }: ClusterSession,
): Promise<void> {
  const format = resolveOutputFormat(flags);
  const columns = chooseColumns(flags.columns, format, all);
  if (format === 'json' || format === 'yaml') return console.print(await formatJsonOrYaml(format, json));
  if (rows.length === 0) return;
  if (format === 'name') return console.print(`${[...new Set(names)].join('\n')}\n`);
  const context = { ...plainCellFormatContext(nowMs() / 1000), isTerminal: console.isTerminal };
  const available = flags.columns === undefined ? console.columns : undefined;
  const table = new ListTable(rows, context, { columns, available, color: console.color });
  const lines = [...(flags['no-header'] ? [] : [table.header()]), ...rows.map((row) => table.line(row, context))];
  await console.print(`${lines.join('\n')}\n`);
}
