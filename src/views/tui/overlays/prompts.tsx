/** Prompts in the status line: for a filter (`/`), for a destination (`:`) and for the value of an action. */
import { type PropsWithChildren, useEffect, useMemo, useState } from 'react';
import type { WorkloadSearchResult } from '../../control/ui-commands.js';
import { displayWidth } from '../../text/width.js';
import { Footer } from '../components/footer.js';
import { Label } from '../components/label.js';
import { Cell, Paragraph, Rule, SelectableRow } from '../components/layout.js';
import { CLOSE_OVERLAY, type Filterable, type InputPrompt, type KeyHint, type KeyResult } from '../effects.js';
import { bind, type Keymap, useKeys } from '../hooks/use-keys.js';
import { useResults, useTop } from '../hooks/use-top.js';
import { type GotoChoice, gotoChoices, resolveGotoChoice, workloadQuery } from './goto.js';
import { useLineInput } from './line-input.js';

const CANCEL: KeyHint = { key: 'Esc', label: 'cancel' };
const QUIT: KeyHint = { key: 'Ctrl-C', label: 'quit' };

interface PromptProps {
  readonly label: string;
  readonly error: string;
  readonly hints: readonly KeyHint[];
}

function Prompt({ label, error, hints, children }: PropsWithChildren<PromptProps>) {
  return (
    <Footer hints={hints}>
      <Label tone="accent">{label}</Label>
      {children}
      {error !== '' && <Label tone="bad">{`  ${error}`}</Label>}
    </Footer>
  );
}

/** Filters while the user types. The arrow keys still move the screen's selection. */
export function FilterPrompt({ target, screenKeys }: { readonly target: Filterable; readonly screenKeys: Keymap }) {
  const input = useLineInput(target.filter, (text) => target.setFilter(text));
  useKeys({
    ...bind(['up', 'down', 'page-up', 'page-down'], (event) => screenKeys[event.name]?.(event)),
    enter: () => CLOSE_OVERLAY,
    escape: () => {
      target.setFilter('');
      return CLOSE_OVERLAY;
    },
    other: input.onKey,
  });
  const hints = [
    { key: 'Enter', label: 'apply' },
    { key: 'Esc', label: 'clear' },
    { key: 'Up Down', label: 'move' },
    QUIT,
  ];
  return (
    <Prompt label="filter: " error={target.filterError ?? ''} hints={hints}>
      {input.view}
    </Prompt>
  );
}

export function ValuePrompt({ label, read }: InputPrompt) {
  const [error, setError] = useState('');
  const input = useLineInput('', () => setError(''));
  useKeys({
    enter: () => {
      const result = read(input.text.trim());
      return typeof result === 'string' ? setError(result) : [CLOSE_OVERLAY, result];
    },
    escape: () => CLOSE_OVERLAY,
    other: input.onKey,
  });
  return (
    <Prompt label={label} error={error} hints={[{ key: 'Enter', label: 'continue' }, CANCEL]}>
      {input.view}
    </Prompt>
  );
}

/**
 * Lists the best matches for the input. Tab cycles through them and copies the selected one into the input. Enter waits
 * for the search of projects, apps and jobs, so that its outcome does not depend on how fast the user types.
 */
export function GotoPrompt() {
  const { apply, model, onCommand } = useTop();
  const [query, setQuery] = useState('');
  const [selected, setSelected] = useState<GotoChoice>();
  const [error, setError] = useState('');
  const [found, setFound] = useState<WorkloadSearchResult>();
  const [isSubmitted, setSubmitted] = useState(false);
  const wanted = workloadQuery(query);
  const current = found?.text === wanted ? found : undefined;
  const choices = useMemo(() => gotoChoices(model, query, current?.matches ?? []), [model, query, current]);
  const index = choices.findIndex(({ note, text }) => text === selected?.text && note === selected.note);
  const input = useLineInput('', (text) => {
    setQuery(text);
    setSelected(undefined);
    setError('');
    setSubmitted(false);
  });
  useEffect(() => {
    if (wanted !== '') onCommand({ kind: 'search-workloads', text: wanted });
  }, [onCommand, wanted]);
  useResults({
    onWorkloadsFound(result) {
      if (result.text !== wanted) return;
      setFound(result);
      setSubmitted(false);
      if (isSubmitted) apply(open(resolveGotoChoice(gotoChoices(model, query, result.matches), query)));
    },
  });

  function open(choice: GotoChoice | string): KeyResult {
    return typeof choice === 'string' ? setError(choice) : [CLOSE_OVERLAY, choice.target];
  }

  function select(next: number): void {
    const choice = choices.at(next % choices.length);
    if (choice === undefined) return;
    setSelected(choice);
    setSubmitted(false);
    input.setText(choice.text);
  }

  useKeys({
    ...bind(['tab', 'down'], () => select(index + 1)),
    ...bind(['shift-tab', 'up'], () => select(Math.max(0, index) - 1)),
    enter: () => {
      const isSearching = wanted !== '' && current === undefined && choices[0]?.target.kind !== 'go';
      if (selected === undefined && isSearching) return setSubmitted(true);
      return open(selected ?? resolveGotoChoice(choices, query));
    },
    escape: () => CLOSE_OVERLAY,
    other: input.onKey,
  });
  const textWidth = Math.max(24, ...choices.map(({ text }) => displayWidth(text)));
  const hints = [{ key: 'Enter', label: 'go' }, { key: 'Tab', label: 'complete' }, CANCEL, QUIT];
  return (
    <>
      {choices.length > 0 && <Rule>Go to</Rule>}
      {choices.map(({ text, note }, at) => (
        <SelectableRow key={at} isSelected={at === index}>
          <Cell width={textWidth}>{text}</Cell>
          <Cell>{note}</Cell>
        </SelectableRow>
      ))}
      {current?.failure !== undefined && (
        <Paragraph severity="unknown">Cannot search projects, apps and jobs: {current.failure}</Paragraph>
      )}
      <Prompt label="go to: " error={error} hints={hints}>
        {input.view}
      </Prompt>
    </>
  );
}
