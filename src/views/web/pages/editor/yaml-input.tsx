/** A text area with line numbers that keeps the indentation on Enter. Tab moves the focus, as in any form. */
import { type KeyboardEvent, type Ref, useRef } from 'react';

interface YamlInputProps {
  readonly ref: Ref<HTMLTextAreaElement>;
  readonly text: string;
  /** The kind of document whose keys are completed and checked. */
  readonly schema?: 'app' | 'job' | 'project' | undefined;
  readonly errorLines: readonly number[];
  readonly isReadOnly: boolean;
  readonly onChange: (text: string) => void;
  readonly onSubmit: () => void;
}

export function YamlInput({ ref, text, errorLines, isReadOnly, onChange, onSubmit }: YamlInputProps) {
  const gutter = useRef<HTMLPreElement>(null);
  const numbers = text.split('\n').map((_, index) => index + 1);
  const onKeyDown = (event: KeyboardEvent<HTMLTextAreaElement>) => {
    if (event.key !== 'Enter' || event.nativeEvent.isComposing || isReadOnly) return;
    if (event.ctrlKey || event.metaKey) return onSubmit();
    const line = text.slice(0, event.currentTarget.selectionStart).split('\n').at(-1) ?? '';
    // Unlike an assignment to the value, this command keeps the undo history.
    if (document.execCommand('insertText', false, `\n${/^ */.exec(line)?.[0]}`)) event.preventDefault();
  };
  return (
    <div className="yaml-input">
      <pre ref={gutter} aria-hidden="true">
        {numbers.map((line) => (errorLines.includes(line) ? <mark key={line}>{line}</mark> : `${line}\n`))}
      </pre>
      <textarea
        ref={ref}
        aria-label="Definition as YAML"
        aria-invalid={errorLines.length > 0}
        wrap="off"
        autoCapitalize="off"
        autoCorrect="off"
        spellCheck={false}
        readOnly={isReadOnly}
        value={text}
        onChange={(event) => onChange(event.target.value)}
        onKeyDown={onKeyDown}
        onScroll={(event) => gutter.current?.scrollTo(0, event.currentTarget.scrollTop)}
      />
    </div>
  );
}

/** Selects a line, counted from 1, and scrolls to it. */
export function selectLine(input: HTMLTextAreaElement, line: number): void {
  const lines = input.value.split('\n');
  const end = lines.slice(0, line).join('\n').length;
  input.focus();
  input.setSelectionRange(end - (lines[line - 1]?.length ?? 0), end);
  input.scrollTo(0, (input.scrollHeight * line) / lines.length - input.clientHeight / 2);
}
