/**
 * Viewer for a log tail. It auto-scrolls only while at the bottom. Lines are rendered in blocks that never change once
 * full, which preserves text selections and keeps thousands of lines cheap.
 */
import { memo, type ReactNode, useState } from 'react';
import { formatCount } from '../../../base/text/format.js';
import type { LogPayload } from '../protocol.js';
import { useKeyboardShortcuts } from '../shell/keys.js';
import { useQueryParam } from '../shell/router.js';
import { EmptyState, LoadingSkeleton } from './empty-state.js';
import { SearchInput } from './search-input.js';
import { SegmentedControl } from './segmented-control.js';

const BLOCK = 100;
const OUTPUTS = ['both', 'stdout', 'stderr'] as const;

interface LogViewProps {
  readonly payload: LogPayload | undefined;
  /** The log's display name, such as `stdout`. */
  readonly name: string;
  /** Additional toolbar controls. */
  readonly children?: ReactNode;
}

export function LogView({ payload, name, children }: LogViewProps) {
  const [wanted, setWanted] = useState('');
  const [isWrapped, setWrapped] = useState(true);
  const [isFull, setFull] = useState(false);
  return (
    <div className={isFull ? 'log-view full' : 'log-view'}>
      {isFull && <EscapeHandler onLeave={() => setFull(false)} />}
      <div className="filters">
        {children}
        <SearchInput aria-label="Find in the log" placeholder="Filter lines…" value={wanted} onFind={setWanted} />
        <button type="button" className="btn plain" aria-pressed={isFull} onClick={() => setFull(!isFull)}>
          {isFull ? 'Exit full screen' : 'Full screen'}
        </button>
        <button type="button" className="btn plain" aria-pressed={isWrapped} onClick={() => setWrapped(!isWrapped)}>
          {isWrapped ? 'Do not wrap' : 'Wrap'}
        </button>
      </div>
      <Lines payload={payload} name={name} wanted={wanted.toLowerCase()} isWrapped={isWrapped} />
    </div>
  );
}

/** Returns the stream that the URL selects. Undefined means both, which is the default. */
export function useOutputChoice(): 'stdout' | 'stderr' | undefined {
  const [chosen] = useQueryParam('output');
  return chosen === 'stdout' || chosen === 'stderr' ? chosen : undefined;
}

export function OutputChoice() {
  const [, setChosen] = useQueryParam('output');
  return (
    <SegmentedControl
      label="Output"
      names={OUTPUTS}
      chosen={useOutputChoice() ?? 'both'}
      onChoose={(name) => setChosen(name === 'both' ? '' : name)}
    />
  );
}

/** Binds Esc to leaving full-screen mode while mounted, overriding the page's own binding. */
function EscapeHandler({ onLeave }: { readonly onLeave: () => void }) {
  useKeyboardShortcuts({ Escape: onLeave });
  return null;
}

interface LinesProps {
  readonly payload: LogPayload | undefined;
  readonly name: string;
  /** The search text, in lowercase. */
  readonly wanted: string;
  readonly isWrapped: boolean;
}

function Lines({ payload, name, wanted, isWrapped }: LinesProps) {
  if (payload === undefined || (payload.status === 'opening' && payload.rows.length === 0))
    return <LoadingSkeleton lines={8} />;
  const { status, note, firstLine, skipped, rows } = payload;
  if (status === 'failed' && rows.length === 0)
    return (
      <EmptyState title={`${name} is unavailable`} severity="unknown">
        {note}
      </EmptyState>
    );
  const blocks = blocksOf(payload, wanted);
  const emptyText = status === 'following' ? 'Waiting for output…' : 'The log is empty.';
  const before = firstLine > 1 ? `${formatCount(firstLine - 1)} earlier lines not shown` : '';
  const passed = skipped > 0 ? `${formatCount(skipped)} lines skipped to keep up with the output` : '';
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: a scrollable region needs keyboard focus
    <div className={isWrapped ? 'log' : 'log long'} role="log" aria-live="off" tabIndex={0} aria-label={name}>
      <div>
        <p className="skip-mark">{[before, passed].filter((text) => text !== '').join(', ')}</p>
        {blocks.map(([number, text]) => (
          <Block key={number} text={text} />
        ))}
        {blocks.length === 0 && <p className="skip-mark">{wanted === '' ? emptyText : 'No lines match the filter.'}</p>}
        <p className="skip-mark">{note}</p>
      </div>
    </div>
  );
}

const Block = memo(function Block({ text }: { readonly text: string }) {
  return <pre>{text}</pre>;
});

/** Groups the matching lines into blocks, keyed by the block's position in the file. */
function blocksOf(
  { firstLine, rows }: LogPayload,
  wanted: string,
): readonly (readonly [number: number, text: string])[] {
  const blocks = new Map<number, string[]>();
  for (const [index, line] of rows.entries()) {
    if (wanted !== '' && !line.toLowerCase().includes(wanted)) continue;
    const number = Math.floor((firstLine + index) / BLOCK);
    const lines = blocks.get(number);
    if (lines === undefined) blocks.set(number, [line]);
    else lines.push(line);
  }
  return [...blocks].map(([number, lines]) => [number, lines.join('\n')]);
}
