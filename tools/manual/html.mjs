// Renders the pages of the manual as HTML. All links are relative, so the site also works from a disk or behind a proxy.
import { dirname, relative } from 'node:path/posix';
import { Marked } from 'marked';
import { anchorOf } from '../references.mjs';
import { INDEX, plainTextOf, sitePathOf } from './pages.mjs';

const ENTITIES = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' };
const PROMPT = /^((?:[a-z][a-z0-9]*[#$]|\$) )(.*)/;
/** A line of output with several gaps belongs to a table, and must not wrap. */
const COLUMNS = /\S {2,}\S.* {2,}\S/;
/** A page with more sections than this is searched rather than skimmed, and gets no list of them. */
const MAX_LISTED_SECTIONS = 40;

export function escapeHtml(text) {
  return text.replace(/[&<>"]/g, (char) => ENTITIES[char]);
}

/** Gives each heading token of a page the `anchor` that GitHub would. */
export function assignAnchors({ tokens }) {
  const taken = new Set();
  for (const token of tokens) if (token.type === 'heading') token.anchor = anchorOf(token.text, taken);
}

export function renderPage(page, parts) {
  const path = sitePathOf(page.source);
  const urlOf = (source, anchor) => relative(dirname(path), sitePathOf(source)) + (anchor ? `#${anchor}` : '');
  const renderer = {
    heading({ anchor, depth, tokens }) {
      return `<h${depth}${anchor ? ` id="${escapeHtml(anchor)}"` : ''}>${this.parser.parseInline(tokens)}</h${depth}>\n`;
    },
    link({ anchor, href, isLocal, raw, source, tokens }) {
      const text = this.parser.parseInline(tokens);
      // A bare URL in the text is an example.
      if (isLocal ? source === undefined : !raw.startsWith('[')) return text;
      return `<a href="${escapeHtml(isLocal ? urlOf(source, anchor) : href)}">${text}</a>`;
    },
    image({ source, text }) {
      const url = source && escapeHtml(urlOf(source));
      return url ? `<a href="${url}"><img src="${url}" alt="${escapeHtml(text)}"></a>` : escapeHtml(text);
    },
    code: ({ lang, text }) =>
      `<pre tabindex="0"><code>${lang === 'console' ? renderConsole(text) : escapeHtml(text)}</code></pre>\n`,
    // On a phone, the cells of a row are stacked, and each shows the label of its column.
    table({ header, rows }) {
      const render = ({ tokens }) => this.parser.parseInline(tokens);
      const labels = header.map(({ tokens }) => escapeHtml(plainTextOf(tokens)));
      const head = header.map((cell) => (cell.text === '' ? '<td></td>' : `<th>${render(cell)}</th>`)).join('');
      const body = rows.map((row) =>
        row.map((cell, i) => `<td data-label="${labels[i]}">${render(cell)}</td>`).join(''),
      );
      return `<div class="table" tabindex="0"><table><thead><tr>${head}</tr></thead>\n<tr>${body.join('</tr>\n<tr>')}</tr></table></div>\n`;
    },
    // The manual has no HTML, so this is text such as <name>.
    html: ({ text }) => escapeHtml(text),
  };
  const content = new Marked({ renderer }).parser(page.tokens);
  const main = `<main id="main">\n${content}</main>\n${renderSections(page)}`;
  return renderDocument({ path, title: page.title, parts, main });
}

export function renderSearchPage(parts) {
  const main = `<main id="main"><h1>Search</h1>
<p id="summary" role="status"></p><noscript><p>Searching needs JavaScript.</p></noscript><ol id="results"></ol></main>
<script src="search-index.js"></script><script src="search.js"></script>`;
  return renderDocument({ path: 'search.html', title: 'Search', parts, main });
}

/** Marks the prompts and commands, so that they differ from the output, and a selection omits the prompts. */
function renderConsole(text) {
  let isContinued = false;
  const lines = text.split('\n').map((line) => {
    const [, prompt, command] = isContinued ? [line, '', line] : (PROMPT.exec(line) ?? []);
    isContinued = command?.endsWith('\\') ?? false;
    if (command === undefined) return `<samp${COLUMNS.test(line) ? ' class="row"' : ''}>${escapeHtml(line)}</samp>`;
    return `<span class="prompt">${prompt}</span><b>${escapeHtml(command)}</b>`;
  });
  return lines.join('\n');
}

function renderSections({ tokens }) {
  const headings = tokens.filter(({ depth, type }) => type === 'heading' && depth === 2);
  if (headings.length < 2 || headings.length > MAX_LISTED_SECTIONS) return '';
  const links = headings.map(
    (one) => `<a href="#${escapeHtml(one.anchor)}">${escapeHtml(plainTextOf(one.tokens))}</a>`,
  );
  return `<nav class="sections" aria-label="On this page"><b>On this page</b>${links.join('')}</nav>`;
}

function renderDocument({ main, parts, path, title }) {
  const urlOf = (target) => relative(dirname(path), target);
  const groups = parts.map(({ entries, title: part }) => {
    const targets = entries.map(({ label, source }) => ({ label, target: sitePathOf(source) }));
    const links = targets.map(
      ({ label, target }) =>
        `<a href="${urlOf(target)}"${target === path ? ' aria-current="page"' : ''}>${escapeHtml(label)}</a>`,
    );
    const isOpen = targets.some(({ target }) => target === path);
    return `<details${isOpen ? ' open' : ''}><summary>${escapeHtml(part)}</summary>${links.join('')}</details>`;
  });
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${escapeHtml(title)} · mesoctl</title>
<link rel="icon" href="${urlOf('icon.svg')}">
<link rel="stylesheet" href="${urlOf('manual.css')}">
</head>
<body>
<header>
<a class="home" href="${urlOf(sitePathOf(INDEX))}">mesoctl <span>manual</span></a>
<form role="search" action="${urlOf('search.html')}"><input type="search" name="q" placeholder="Search" aria-label="Search the manual"></form>
<a class="menu" href="#contents">Contents</a>
</header>
${main}
<nav id="contents" aria-label="Contents">${groups.join('\n')}</nav>
</body>
</html>
`;
}
