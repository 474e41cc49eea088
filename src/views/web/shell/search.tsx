/** The search box for everything in the sidebar. `/` focuses it, the arrow keys select a result, and Enter opens it. */
import { type KeyboardEvent, useEffect, useId, useRef, useState } from 'react';
import { MAX_SEARCH_CHARS } from '../../../base/text/name-search.js';
import { SeverityGlyph } from '../components/state.js';
import type { SearchResult } from '../search-protocol.js';
import { sanitizeTableText } from '../table/untrusted-text.js';
import { useKeyboardShortcuts } from './keys.js';
import { Link, navigate } from './router.js';
import { pathOfResult, type SearchState, useSearch } from './search-results.js';

export function Search() {
  const input = useRef<HTMLInputElement>(null);
  const list = useId();
  const [typed, setTyped] = useState('');
  // The selection follows its result when a late source inserts others above it.
  const [selectedId, setSelectedId] = useState('');
  const text = typed.trim();
  const state = useSearch(text);
  const { results } = state;
  const position = Math.max(0, results.map(idOf).indexOf(selectedId));
  const selected = results[position];
  useKeyboardShortcuts({ '/': () => input.current?.focus() });
  useEffect(() => {
    if (selectedId !== '') document.getElementById(`${list}-${position}`)?.scrollIntoView({ block: 'nearest' });
  }, [list, position, selectedId]);
  const change = (value: string) => {
    setTyped(value);
    setSelectedId('');
  };
  const leave = () => {
    change('');
    input.current?.blur();
  };
  const select = (result: SearchResult | undefined) => result && setSelectedId(idOf(result));
  const open = () => {
    if (selected === undefined) return;
    navigate(pathOfResult(selected));
    leave();
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const steps: Readonly<Record<string, () => void>> = {
      ArrowDown: () => select(results[position + 1]),
      ArrowUp: () => select(results[position - 1]),
      Enter: open,
      Escape: leave,
    };
    const step = steps[event.key];
    if (step === undefined || event.nativeEvent.isComposing) return;
    event.preventDefault();
    step();
  };
  return (
    <search className="search">
      <input
        ref={input}
        type="search"
        role="combobox"
        aria-label="Search"
        aria-expanded={results.length > 0}
        aria-controls={list}
        aria-activedescendant={selected && `${list}-${position}`}
        placeholder="Search"
        autoComplete="off"
        autoCapitalize="none"
        spellCheck={false}
        maxLength={MAX_SEARCH_CHARS}
        value={typed}
        onChange={(event) => change(event.target.value)}
        onKeyDown={onKeyDown}
        onBlur={() => change('')}
      />
      <kbd aria-hidden="true">/</kbd>
      {text !== '' && (
        // biome-ignore lint/a11y/noStaticElementInteractions: the input keeps the focus, because Safari does not focus a tapped link
        <div className="search-results" onMouseDown={(event) => event.preventDefault()}>
          <div id={list} role="listbox" aria-label="Search results" hidden={results.length === 0}>
            {results.map((result, index) => (
              <Link
                key={idOf(result)}
                id={`${list}-${index}`}
                to={pathOfResult(result)}
                role="option"
                aria-selected={index === position}
                tabIndex={-1}
                onClick={leave}
              >
                <span className="kind">{result.kind}</span>{' '}
                <strong>
                  <SeverityGlyph severity={result.severity} />
                  {sanitizeTableText(result.name)}
                </strong>{' '}
                <span className="detail">{sanitizeTableText(result.detail)}</span>
              </Link>
            ))}
          </div>
          <div role="status">
            {describeState(state, text).map((line) => (
              <p key={line}>{line}</p>
            ))}
          </div>
        </div>
      )}
    </search>
  );
}

/** Receivers of different roles may have the same key, and differ only in their detail. */
function idOf({ detail, key, kind }: SearchResult): string {
  return `${kind} ${key} ${kind === 'receiver' ? detail : ''}`;
}

function describeState({ failures, hasMore, isPending, results }: SearchState, text: string): readonly string[] {
  if (isPending) return [...failures, 'Searching…'];
  if (hasMore) return [...failures, 'These are the best matches. Type more to find others.'];
  return results.length === 0 && failures.length === 0 ? [`No matches for “${text}”.`] : failures;
}
