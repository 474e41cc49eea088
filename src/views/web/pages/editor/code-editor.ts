/**
 * CodeMirror for YAML, with the completion and checks of our JSON Schema. It is loaded on demand. It lives in a shadow
 * root, where it uses constructed style sheets instead of the style element that the Content-Security-Policy forbids.
 */
import { autocompletion, type CompletionContext, type CompletionResult } from '@codemirror/autocomplete';
import { defaultKeymap, history, historyKeymap } from '@codemirror/commands';
import { yaml } from '@codemirror/lang-yaml';
import { linter, nextDiagnostic } from '@codemirror/lint';
import { Annotation, Compartment, EditorState, type Extension, RangeSet } from '@codemirror/state';
import {
  EditorView,
  GutterMarker,
  highlightSpecialChars,
  keymap,
  lineNumberMarkers,
  lineNumbers,
} from '@codemirror/view';
import { checkKeys } from './check-keys.js';
import { CODE_THEME } from './code-theme.js';
import { completeKeys } from './complete-keys.js';
import type { SchemaName } from './definition-schema.js';

export interface CodeEditorProps {
  readonly text: string;
  readonly label: string;
  /** The kind of document whose keys are completed and checked. */
  readonly schema?: SchemaName | undefined;
  /** The lines, counted from 1, that the master has rejected. */
  readonly errorLines: readonly number[];
  readonly isReadOnly: boolean;
  readonly onChange: (text: string) => void;
  readonly onSubmit: () => void;
  /** Receives the result of each check, as messages that start with their line. */
  readonly onChecked: (problems: readonly string[]) => void;
}

const CHECK_DELAY_MS = 500;
const KEY_HELP = 'Control+Space suggests keys, F8 moves to the next problem, and Tab leaves the editor.';
/** Marks a change that came from the props, which must not be reported back. */
const FROM_PROPS = Annotation.define<boolean>();
const REJECTED_LINE = new (class extends GutterMarker {
  override elementClass = 'cm-rejected';
})();

export class CodeEditor {
  readonly #view: EditorView;
  readonly #settings = new Compartment();
  #props: CodeEditorProps;

  constructor(host: HTMLElement, props: CodeEditorProps) {
    this.#props = props;
    const root = host.shadowRoot ?? host.attachShadow({ mode: 'open' });
    const submit = () => {
      if (!this.#props.isReadOnly) this.#props.onSubmit();
      return true;
    };
    const extensions = [
      lineNumbers(),
      history(),
      highlightSpecialChars(),
      yaml(),
      CODE_THEME,
      EditorView.lineWrapping,
      EditorView.domEventHandlers({ beforeinput: typeOverSelection }),
      keymap.of([
        { key: 'Mod-Enter', run: submit },
        { key: 'Ctrl-Enter', run: submit },
        { key: 'F8', run: nextDiagnostic },
        ...defaultKeymap,
        ...historyKeymap,
      ]),
      autocompletion({ icons: false, override: [(context) => this.#complete(context)] }),
      linter(({ state }) => this.#check(state), { delay: CHECK_DELAY_MS }),
      EditorView.updateListener.of(({ state, transactions }) => {
        if (transactions.some((one) => one.docChanged && !one.annotation(FROM_PROPS)))
          this.#props.onChange(state.doc.toString());
      }),
      this.#settings.of(settingsOf(props)),
    ];
    this.#view = new EditorView({ root, parent: root, doc: props.text, extensions });
  }

  update(props: CodeEditorProps): void {
    const previous = this.#props;
    this.#props = props;
    const { state } = this.#view;
    if (props.text !== previous.text) {
      // The conversion normalizes the line endings of an uploaded file.
      const [shown, given] = [state.doc.toString(), state.toText(props.text).toString()];
      if (shown !== given) this.#view.dispatch({ changes: findChange(shown, given), annotations: FROM_PROPS.of(true) });
    }
    const digest = ({ errorLines, isReadOnly, label }: CodeEditorProps) => [label, isReadOnly, errorLines].join();
    if (digest(props) !== digest(previous))
      this.#view.dispatch({ effects: this.#settings.reconfigure(settingsOf(props)) });
  }

  selectLine(line: number): void {
    const { doc } = this.#view.state;
    const { from, to } = doc.line(Math.max(1, Math.min(line, doc.lines)));
    this.#view.focus();
    this.#view.dispatch({
      selection: { anchor: from, head: to },
      effects: EditorView.scrollIntoView(from, { y: 'center' }),
    });
  }

  destroy(): void {
    this.#view.destroy();
  }

  #complete(context: CompletionContext): CompletionResult | null {
    const { explicit, pos, state } = context;
    const { schema } = this.#props;
    const from = context.matchBefore(/\w[\w-]*/)?.from ?? pos;
    if (schema === undefined || (from === pos && !explicit)) return null;
    const to = state.wordAt(pos)?.to ?? pos;
    const options = completeKeys(state.doc.toString(), from, to, schema).map(({ apply, description, label }) => ({
      label,
      apply,
      ...(description !== undefined && { info: description }),
    }));
    return { from, to, options };
  }

  #check({ doc }: EditorState) {
    const problems = checkKeys(doc.toString(), this.#props.schema);
    this.#props.onChecked(problems.map(({ from, message }) => `Line ${doc.lineAt(from).number}: ${message}`));
    return problems.map((problem) => ({ ...problem, severity: 'error' as const }));
  }
}

/** Chromium would copy the replaced text's colour into a style attribute, which violates the Content-Security-Policy. */
function typeOverSelection({ cancelable, data, inputType }: InputEvent, view: EditorView): boolean {
  if (inputType !== 'insertText' || !cancelable || data === null) return false;
  // The browser reports a new selection asynchronously, so CodeMirror may not have read it yet.
  document.dispatchEvent(new Event('selectionchange'));
  const { state } = view;
  if (state.readOnly || state.selection.main.empty) return false;
  view.dispatch(state.replaceSelection(data), { userEvent: 'input.type', scrollIntoView: true });
  return true;
}

function settingsOf({ errorLines, isReadOnly, label }: CodeEditorProps): Extension {
  return [
    EditorState.readOnly.of(isReadOnly),
    EditorView.contentAttributes.of({
      'aria-label': label,
      'aria-description': KEY_HELP,
      'aria-invalid': String(errorLines.length > 0),
      tabindex: '0',
    }),
    lineNumberMarkers.compute(['doc'], ({ doc }) => {
      const lines = errorLines.filter((line) => line >= 1 && line <= doc.lines);
      return RangeSet.of(
        lines.map((line) => REJECTED_LINE.range(doc.line(line).from)),
        true,
      );
    }),
  ];
}

/** Returns the smallest single replacement, so that the selection and the scroll position survive it. */
function findChange(before: string, after: string) {
  const shorter = Math.min(before.length, after.length);
  let [start, end] = [0, 0];
  while (start < shorter && before[start] === after[start]) start++;
  while (end < shorter - start && before.at(-1 - end) === after.at(-1 - end)) end++;
  return { from: start, to: before.length - end, insert: after.slice(start, after.length - end) };
}
