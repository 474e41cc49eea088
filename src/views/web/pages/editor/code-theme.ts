/** The code editor's appearance. It uses the design tokens, which reach into its shadow root and follow the theme. */
import { HighlightStyle, syntaxHighlighting } from '@codemirror/language';
import { EditorView } from '@codemirror/view';
import { tags } from '@lezer/highlight';

const RAISED = { background: 'var(--surface-2)', color: 'var(--text)' };
const SELECTED = { background: 'var(--accent)', color: 'var(--text-inverse)' };

export const CODE_THEME = [
  EditorView.theme({
    '&': { height: '100%', color: 'var(--text)' },
    '&.cm-focused': { outline: '2px solid var(--accent)', outlineOffset: '2px', borderRadius: 'var(--radius)' },
    '.cm-scroller': { font: '400 var(--t13) / var(--lh) var(--mono)', borderRadius: 'var(--radius)' },
    '.cm-content': { padding: 'var(--s8) 0', caretColor: 'var(--text)' },
    '.cm-line': { padding: '0 var(--s8)' },
    '.cm-gutters': { ...RAISED, color: 'var(--text-2)', border: '0' },
    '.cm-lineNumbers .cm-gutterElement': { minWidth: 'var(--s32)', padding: '0 var(--s8)' },
    '.cm-rejected': { background: 'var(--bad)', color: 'var(--text-inverse)' },
    '.cm-specialChar': { color: 'var(--bad)' },
    '.cm-lintRange-error': { backgroundImage: 'none', textDecoration: 'underline wavy var(--bad)' },
    '.cm-diagnostic-error': { borderLeftColor: 'var(--bad)' },
    '.cm-tooltip': {
      ...RAISED,
      border: '1px solid var(--line-strong)',
      font: '400 var(--t13) / var(--lh) var(--sans)',
    },
    '.cm-tooltip.cm-tooltip-autocomplete > ul': { fontFamily: 'var(--mono)' },
    '.cm-tooltip.cm-tooltip-autocomplete > ul > li': { padding: 'var(--s4) var(--s8)' },
    '.cm-tooltip-autocomplete ul li[aria-selected]': SELECTED,
    '.cm-tooltip.cm-completionInfo': { padding: 'var(--s4) var(--s8)' },
  }),
  syntaxHighlighting(
    HighlightStyle.define([
      { tag: tags.propertyName, color: 'var(--accent)', fontWeight: '600' },
      { tag: tags.comment, color: 'var(--text-2)', fontStyle: 'italic' },
    ]),
  ),
];
