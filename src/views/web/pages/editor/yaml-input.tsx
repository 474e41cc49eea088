/** The input for a YAML text. It loads the code editor on demand, and is a plain text area if that fails. */
import { type Ref, useEffect, useImperativeHandle, useLayoutEffect, useRef, useState } from 'react';
import { formatCount } from '../../../../base/text/format.js';
import type { CodeEditor, CodeEditorProps } from './code-editor.js';
import { PlainInput } from './plain-input.js';
import './yaml-input.css';

export interface YamlInputHandle {
  /** Selects a line, counted from 1, and scrolls to it. */
  selectLine(line: number): void;
}

interface YamlInputProps extends Omit<CodeEditorProps, 'label' | 'onChecked'> {
  readonly ref?: Ref<YamlInputHandle> | undefined;
  /** The accessible name. */
  readonly label?: string;
}

const LABEL = 'Definition as YAML';
const LOAD_TIMEOUT_MS = 15_000;

export function YamlInput(props: YamlInputProps) {
  const [isPlain, setPlain] = useState(false);
  if (!isPlain) return <CodeInput {...props} onUnavailable={() => setPlain(true)} />;
  return (
    <>
      <PlainInput label={LABEL} {...props} />
      <p className="yaml-status hint">The code editor did not load, so keys are not completed. Reload to try again.</p>
    </>
  );
}

function CodeInput({ ref, onUnavailable, ...given }: YamlInputProps & { readonly onUnavailable: () => void }) {
  const host = useRef<HTMLDivElement>(null);
  const editor = useRef<CodeEditor>(undefined);
  const [[problem, ...others], setProblems] = useState<readonly string[]>([]);
  const props = { label: LABEL, ...given, onChecked: setProblems, onUnavailable };
  const latest = useRef(props);
  useLayoutEffect(() => {
    latest.current = props;
    editor.current?.update(props);
  });
  useEffect(() => {
    let isMounted = true;
    const timer = setTimeout(() => latest.current.onUnavailable(), LOAD_TIMEOUT_MS);
    import('./code-editor.js')
      .then(({ CodeEditor }) => {
        if (isMounted && host.current !== null) editor.current = new CodeEditor(host.current, latest.current);
      })
      .catch(() => latest.current.onUnavailable())
      .finally(() => clearTimeout(timer));
    return () => {
      isMounted = false;
      clearTimeout(timer);
      editor.current?.destroy();
      editor.current = undefined;
    };
  }, []);
  useImperativeHandle(ref, () => ({ selectLine: (line) => editor.current?.selectLine(line) }));
  return (
    <>
      <div className="yaml-input">
        <div ref={host} />
      </div>
      <p className="yaml-status hint">
        <span role="status" className="bad">
          {problem}
          {others.length > 0 && ` (and ${formatCount(others.length)} more; F8 moves to the next)`}
        </span>
        {problem === undefined && given.schema !== undefined && 'Ctrl+Space suggests keys.'}
      </p>
    </>
  );
}
