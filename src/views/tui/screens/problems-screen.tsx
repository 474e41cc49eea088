/** The list of all problems, most severe first, with the cause and the next step for the selected one. */
import { formatAgeSince, formatCount } from '../../../base/text/format.js';
import type { Problem } from '../../fields/rows.js';
import { Label } from '../components/label.js';
import { Cell, Fill, Paragraph, SelectableRow, Stack, TALL_MIN_ROWS } from '../components/layout.js';
import { Screen } from '../components/screen.js';
import { entityOf, type KeyHint, openEffect, type ScreenEffect } from '../effects.js';
import type { Keymap } from '../hooks/use-keys.js';
import { useTop } from '../hooks/use-top.js';
import { useArrayCursor } from '../tables/use-cursor.js';
import { formatShowCommand } from './commands.js';

const MAX_LISTED_PROBLEMS = 500;
const EXPLANATION_LINES = 5;
/** The keys that open the visible rows, from the top. `G` is missing because it moves to the last row. */
const ROW_KEYS = [...'ABCDEFHIJKLMNOPQRSTUVWXYZ'];

const HINTS: readonly KeyHint[] = [
  { key: 'Esc', label: 'back' },
  { key: 'Enter', label: 'open' },
  { key: 'A-Z', label: 'open that row' },
  { key: 'w', label: 'why' },
];

export function ProblemsScreen() {
  const { model, now, rows } = useTop();
  const { total, first } = model.problems(MAX_LISTED_PROBLEMS);
  const { ref, page, keys, selected } = useArrayCursor(first, ({ table, key }) => `${table} ${key}`);
  const problem = selected?.row;
  const rowKeys: Keymap = Object.fromEntries(
    page.items.slice(0, ROW_KEYS.length).map(({ row }, index) => [ROW_KEYS[index], () => openProblem(row)]),
  );
  return (
    <Screen
      keys={{ ...keys, ...rowKeys, ...explainKey(problem), enter: () => problem && openProblem(problem) }}
      hints={HINTS}
      help={[
        { key: 'Enter', label: 'open the affected item' },
        { key: 'A-Z', label: 'open the row with that capital letter' },
      ]}
      subject={entityOf(problem)}
      command={problem === undefined ? 'mesoctl master show' : formatShowCommand(problem.table, problem.key)}
    >
      <Label>Problems {formatCount(total)}, worst first</Label>
      <Fill ref={ref}>
        <Paragraph>{page.items.length === 0 ? 'No problems.' : 'KEY   SINCE  PROBLEM'}</Paragraph>
        {page.items.map(({ row: { severity, since, text }, isGone }, index) => (
          <SelectableRow key={index} isSelected={index === page.selected} severity={severity}>
            <Cell width={3} align="right">
              {ROW_KEYS[index]}
            </Cell>
            <Cell width={6} align="right" tone={severity}>
              {formatAgeSince(since, now)}
            </Cell>
            <Cell tone={severity}>
              {text}
              {isGone && '  (resolved)'}
            </Cell>
          </SelectableRow>
        ))}
      </Fill>
      {rows >= TALL_MIN_ROWS && first.some(({ details }) => details !== undefined) && (
        <Stack height={EXPLANATION_LINES} marginTop={1} overflow="hidden">
          {problem?.details?.map((line) => (
            <Paragraph key={line}>{line}</Paragraph>
          ))}
        </Stack>
      )}
    </Screen>
  );
}

/** Opens the affected item. A master has no screen, so its details are shown. */
function openProblem(problem: Problem): ScreenEffect {
  return problem.table === 'masters' ? showDetails(problem) : openEffect(problem);
}

function showDetails({ details = [], text }: Problem): ScreenEffect {
  return { kind: 'show', title: 'Why', lines: [text, ...details] };
}

/** Binds `w` for a problem that carries its own explanation. The master explains the others. */
export function explainKey(problem: Problem | undefined): Keymap {
  return problem?.details === undefined ? {} : { w: () => showDetails(problem) };
}
