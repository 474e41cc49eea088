/** Read-only panels that cover the whole body: help, full IDs and explanations. */
import { Box } from 'ink';
import { type ReactElement, type ReactNode, useEffect, useState } from 'react';
import { Footer } from '../components/footer.js';
import { Label } from '../components/label.js';
import { Cell, FRAME_LINES, Paragraph, Rule, Stack } from '../components/layout.js';
import { useScrollView } from '../components/scroll-view.js';
import type { EntityRef, FullIds, KeyHint } from '../effects.js';
import { CLOSE_KEYS, useKeys } from '../hooks/use-keys.js';
import { useResults, useTop } from '../hooks/use-top.js';
import { entityName } from '../screens/table-specs.js';

const HINTS: readonly KeyHint[] = [
  { key: 'Up Down', label: 'scroll' },
  { key: 'Esc', label: 'back' },
];

const GLOBAL_KEYS: readonly KeyHint[] = [
  { key: '1-8 Tab', label: 'screens' },
  { key: 'j k Up Down', label: 'move; PgUp PgDn, Ctrl-u Ctrl-d by pages' },
  { key: 'g G', label: 'first, last' },
  { key: 'Enter', label: 'open' },
  { key: 'Esc h', label: 'back (Esc first clears marks and filter)' },
  { key: '/', label: 'filter: words, state=RUNNING, cpu>2, age<5m, !not' },
  { key: ':', label: 'go to a screen, project, app or job, or: task web.1, agent 17' },
  { key: 'w', label: 'explain why the item is waiting, starved or failed' },
  { key: 'i', label: 'show full IDs' },
  { key: 'y', label: 'copy the equivalent CLI command' },
  { key: 'p', label: 'pause or resume updates' },
  { key: 'r', label: 'refresh, or reconnect now' },
  { key: 'q Ctrl-C', label: 'quit' },
  { key: 'Ctrl-Z', label: 'suspend' },
];

interface PanelProps {
  readonly status: ReactNode;
}

export function Panel({
  title,
  items,
  status,
}: PanelProps & { readonly title: string; readonly items: readonly ReactElement[] }) {
  const { rows } = useTop();
  const { keys, range, view } = useScrollView(items);
  useKeys({ ...keys, space: (event) => keys['page-down']?.(event), ...CLOSE_KEYS });
  return (
    <>
      <Stack height={Math.max(0, rows - FRAME_LINES)}>
        <Rule>{range === '' ? title : `${title} (${range})`}</Rule>
        {view}
      </Stack>
      <Footer hints={HINTS}>{status}</Footer>
    </>
  );
}

export function TextPanel({
  lines,
  ...panel
}: PanelProps & { readonly title: string; readonly lines: readonly string[] }) {
  return <Panel {...panel} items={lines.map((line, index) => <Paragraph key={index}>{line}</Paragraph>)} />;
}

export function WhyPanel({ subject: { table, key }, status }: PanelProps & { readonly subject: EntityRef }) {
  const { model, onCommand } = useTop();
  const [lines, setLines] = useState<readonly string[]>(['Loading.']);
  useEffect(() => onCommand({ kind: 'fetch-why', table, key }), [onCommand, table, key]);
  useResults({
    onWhy(resultTable, resultKey, result) {
      if (resultTable === table && resultKey === key) setLines(result);
    },
  });
  const name = entityName(table, key, model.tables[table].get(key));
  return <TextPanel title={`Why: ${name}`} lines={lines} status={status} />;
}

export function IdsPanel({ ids, status }: PanelProps & { readonly ids: FullIds }) {
  const items = Object.entries(ids).flatMap(([name, id]) =>
    id ? [<Definition key={name} term={name} termWidth={11} text={id} />] : [],
  );
  return <Panel title="Full IDs" items={items} status={status} />;
}

export function HelpPanel({ screenHelp, status }: PanelProps & { readonly screenHelp: readonly KeyHint[] }) {
  const globalHelp = GLOBAL_KEYS.filter(({ key }) => !screenHelp.some((own) => own.key === key));
  const section = (title: string, hints: readonly KeyHint[]) => [
    <Paragraph key={title}>{title}</Paragraph>,
    ...hints.map(({ key, label }) => (
      <Stack key={`${key} ${label}`} paddingLeft={2}>
        <Definition term={key} termWidth={14} text={label} />
      </Stack>
    )),
    <Paragraph key={`after ${title}`} />,
  ];
  const items = [
    ...section('This screen', screenHelp),
    ...section('All screens', globalHelp),
    <Paragraph key="Symbols">Symbols</Paragraph>,
    <Box key="legend" paddingLeft={4} columnGap={2} flexWrap="wrap">
      <Label tone="bad">! bad</Label>
      <Label tone="unknown">? unknown</Label>
      <Label tone="waiting">~ waiting</Label>
      <Label>{'>'} selected</Label>
      <Label>* marked</Label>
      <Label>+ both</Label>
    </Box>,
    <Box key="columns" paddingLeft={4}>
      <Label wrap="wrap">CPU, MEM and DISK columns show allocation, not usage.</Label>
    </Box>,
  ];
  return <Panel title="Help" items={items} status={status} />;
}

function Definition(props: { readonly term: string; readonly termWidth: number; readonly text: string }) {
  return (
    <Box paddingLeft={2}>
      <Cell width={props.termWidth}>{props.term}</Cell>
      <Cell wrap="wrap">{props.text}</Cell>
    </Box>
  );
}
