/** Compares two texts by line and formats the hunks of a unified diff. Pure. */

interface Edit {
  readonly sign: ' ' | '-' | '+';
  /** The line with its newline, which only the last line of a text can lack. */
  readonly line: string;
}

const CONTEXT_LINES = 3;
const MAX_EDITS = 2_000;

/**
 * Returns the lines of the hunks, or none if the texts are equal. The search takes time quadratic in `maxEdits`. After
 * that many changed lines, the rest of the text is shown as replaced.
 */
export function diffLines(before: string, after: string, maxEdits = MAX_EDITS): readonly string[] {
  const edits = findEdits(splitLines(before), splitLines(after), maxEdits);
  const hunks: { readonly oldStart: number; readonly newStart: number; readonly edits: Edit[] }[] = [];
  let [oldStart, newStart, wasShown] = [0, 0, false];
  for (const [i, edit] of edits.entries()) {
    const isShown = edits.slice(Math.max(0, i - CONTEXT_LINES), i + CONTEXT_LINES + 1).some(({ sign }) => sign !== ' ');
    if (isShown && !wasShown) hunks.push({ oldStart, newStart, edits: [] });
    if (isShown) hunks.at(-1)?.edits.push(edit);
    wasShown = isShown;
    if (edit.sign !== '+') oldStart += 1;
    if (edit.sign !== '-') newStart += 1;
  }
  return hunks.flatMap((hunk) => [
    `@@ ${formatRange('-', hunk.oldStart, hunk.edits)} ${formatRange('+', hunk.newStart, hunk.edits)} @@`,
    ...hunk.edits.flatMap(({ line, sign }) =>
      line.endsWith('\n') ? `${sign}${line.slice(0, -1)}` : [`${sign}${line}`, '\\ No newline at end of file'],
    ),
  ]);
}

function splitLines(text: string): readonly string[] {
  return text === '' ? [] : text.split(/(?<=\n)/);
}

function formatRange(side: '-' | '+', linesBefore: number, edits: readonly Edit[]): string {
  const count = edits.filter(({ sign }) => sign === ' ' || sign === side).length;
  return `${side}${count === 0 ? linesBefore : linesBefore + 1},${count}`;
}

/** A path in the edit graph: `previous`, then one deletion or insertion, then equal lines up to the position (x, y). */
interface EditPath {
  readonly x: number;
  readonly y: number;
  readonly previous: EditPath | undefined;
}

/** Finds a shortest edit script with Myers' greedy algorithm, which keeps the furthest path on each diagonal x - y. */
function findEdits(before: readonly string[], after: readonly string[], maxEdits: number): readonly Edit[] {
  const extend = (start: number, diagonal: number, previous: EditPath | undefined): EditPath => {
    let x = start;
    while (x < before.length && before[x] === after[x - diagonal]) x += 1;
    return { x, y: x - diagonal, previous };
  };
  const furthest = new Map<number, EditPath>();
  let best = extend(0, 0, undefined);
  for (let count = 0; count <= maxEdits; count++)
    for (let diagonal = -count; diagonal <= count; diagonal += 2) {
      const [left, above] = [furthest.get(diagonal - 1), furthest.get(diagonal + 1)];
      const deletes = left !== undefined && left.x >= (above?.x ?? 0);
      const path = deletes ? extend(left.x + 1, diagonal, left) : extend(above?.x ?? 0, diagonal, above);
      if (path.x === before.length && path.y === after.length) return editsOf(path, before, after);
      furthest.set(diagonal, path);
      if (path.x <= before.length && path.y <= after.length && path.x + path.y >= best.x + best.y) best = path;
    }
  return [
    ...editsOf(best, before, after),
    ...withSign('-', before.slice(best.x)),
    ...withSign('+', after.slice(best.y)),
  ];
}

function editsOf(end: EditPath, before: readonly string[], after: readonly string[]): readonly Edit[] {
  const runs: (readonly Edit[])[] = [];
  for (let path: EditPath | undefined = end; path !== undefined; path = path.previous) {
    const { x, y } = path.previous ?? { x: 0, y: 0 };
    const equal = Math.min(path.x - x, path.y - y);
    runs.push(
      withSign(' ', before.slice(path.x - equal, path.x)),
      withSign('+', after.slice(y, path.y - equal)),
      withSign('-', before.slice(x, path.x - equal)),
    );
  }
  return runs.reverse().flat();
}

function withSign(sign: Edit['sign'], lines: readonly string[]): readonly Edit[] {
  return lines.map((line) => ({ sign, line }));
}
