// Renders the pages of the manual as plain text: for `mesoctl help TOPIC`, and for the site's search.
import { plainTextOf, sitePathOf, topicOf } from './pages.mjs';

const WIDTH = 80;
const INDENT = '    ';

/** Returns a page as a terminal shows it. A link to another page is followed by that page's topic in brackets. */
export function renderText({ source, tokens }) {
  const inline = (children) =>
    children
      .map((token) => {
        if (token.type === 'codespan') return token.raw;
        if (token.type === 'image') return `(Picture: ${token.text})`;
        const topic = token.type === 'link' && token.source !== source && topicOf(token.source ?? '');
        return (token.tokens ? inline(token.tokens) : (token.text ?? ' ')) + (topic ? ` [${topic}]` : '');
      })
      .join('');
  const blocks = (children, indent) =>
    children.flatMap((token) => {
      switch (token.type) {
        case 'heading': {
          const text = plainTextOf(token.tokens);
          return `${text}\n${(token.depth === 1 ? '=' : '-').repeat(Math.min(text.length, WIDTH))}`;
        }
        case 'code':
          return token.text.replace(/^(?=.)/gm, indent + INDENT);
        case 'blockquote':
          return blocks(token.tokens, indent + INDENT);
        case 'list':
          return token.items
            .map((item, index) => listItem(item, token.ordered ? `${token.start + index}. ` : '- ', indent))
            .join('\n');
        case 'table':
          return token.rows.map((row) => tableRow(token.header, row, indent));
        default:
          return token.tokens ? wrap(inline(token.tokens), indent) : [];
      }
    });
  const listItem = ({ tokens: children }, marker, indent) => {
    const inner = indent + ' '.repeat(marker.length);
    return indent + marker + blocks(children, inner).join('\n\n').slice(inner.length);
  };
  // Tables with sentences do not fit a terminal, so each row becomes a paragraph that starts with its first cell.
  const tableRow = (header, [first, ...cells], indent) => {
    const labelOf = (index) => (cells.length > 1 ? `${inline(header[index + 1].tokens)}: ` : '');
    const lines = cells.map((cell, index) => cell.text && wrap(labelOf(index) + inline(cell.tokens), indent + INDENT));
    return [wrap(inline(first.tokens), indent), ...lines.filter((line) => line !== '')].join('\n');
  };
  return `${blocks(tokens, '').join('\n\n')}\n`;
}

function wrap(text, indent) {
  const lines = [];
  for (const word of text.trim().split(/\s+/)) {
    if (lines.length > 0 && lines.at(-1).length + 1 + word.length <= WIDTH) lines[lines.length - 1] += ` ${word}`;
    else lines.push(indent + word);
  }
  return lines.join('\n');
}

/** Returns the searchable text below each heading of a page, as src/views/web/manual/search.ts reads it. */
export function sectionsOf({ source, title, tokens }, part) {
  const url = sitePathOf(source);
  const sections = [];
  let current = { url, part, page: title, heading: '', text: '' };
  for (const token of tokens) {
    if (token.type === 'heading') {
      const isTitle = token.depth === 1;
      if (!isTitle)
        current = { ...current, url: `${url}#${token.anchor}`, heading: plainTextOf(token.tokens), text: '' };
      sections.push(current);
    } else if (token.type === 'table' && token.rows.every(([first]) => /^`[^`]+`$/.test(first.text))) {
      // Each row defines a code, key or flag, so a search for that name should find the row first.
      for (const [first, ...cells] of token.rows)
        sections.push({
          ...current,
          heading: plainTextOf(first.tokens),
          text: wordsOf({ type: 'table', rows: [cells] }),
        });
    } else current.text += ` ${wordsOf(token)}`;
  }
  return sections.map((section) => ({ ...section, text: section.text.replace(/\s+/g, ' ').trim() }));
}

function wordsOf(token) {
  if (token.type === 'table')
    return token.rows.map((row) => row.map((cell) => plainTextOf(cell.tokens)).join(' · ')).join(' ');
  if (token.type === 'list') return token.items.flatMap(({ tokens }) => tokens.map(wordsOf)).join(' ');
  if (token.type === 'blockquote') return token.tokens.map(wordsOf).join(' ');
  return token.tokens ? plainTextOf(token.tokens) : (token.text ?? '');
}
