/** The substitute for the code editor: a text area with line numbers that keeps the indentation on Enter. */
import { type KeyboardEvent, type Ref, useImperativeHandle, useRef } from 'react';
import type { CodeEditor, CodeEditorProps } from './code-editor.js';

interface PlainInputProps extends Omit<CodeEditorProps, 'onChecked' | 'schema'> {
  readonly ref?: Ref<Pick<CodeEditor, 'selectLine'>> | undefined;
}

export function PlainInput({ ref, text, label, errorLines, isReadOnly, onChange, onSubmit }: PlainInputProps) {
  const gutter = useRef<HTMLPreElement>(null);
  const input = useRef<HTMLTextAreaElement>(null);
  useImperativeHandle(ref, () => ({ selectLine: (line) => input.current && selectLine(input.current, line) }));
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
        ref={input}
        aria-label={label}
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
function selectLine(input: HTMLTextAreaElement, line: number): void {
  const lines = input.value.split('\n');
  const end = lines.slice(0, line).join('\n').length;
  input.focus();
  input.setSelectionRange(end - (lines[line - 1]?.length ?? 0), end);
  input.scrollTo(0, (input.scrollHeight * line) / lines.length - input.clientHeight / 2);
}
