/** The search page of the manual's site. It indexes the sections of search-index.js in the browser. */
import { createSearch, type ManualSection, type SearchHit } from './section-search.js';

declare const manualSections: readonly ManualSection[];

const MAX_RESULTS = 30;

function element(tag: string, ...children: readonly (Node | string)[]): HTMLElement {
  const node = document.createElement(tag);
  node.append(...children);
  return node;
}

function renderHit({ excerpt, section }: SearchHit): HTMLElement {
  const link = element('a', section.heading === '' ? section.page : `${section.page}: ${section.heading}`);
  link.setAttribute('href', section.url);
  const text = excerpt.map((part, index) => (index % 2 === 0 ? part : element('mark', part)));
  return element('li', element('small', section.part), link, element('p', ...text));
}

function start(input: HTMLInputElement): void {
  const search = createSearch(manualSections);
  const showResults = () => {
    const query = input.value.trim();
    const hits = search(query, MAX_RESULTS);
    const nothing = query === '' ? 'Enter a task, a flag, a key or an error code.' : `Nothing matches “${query}”.`;
    document.getElementById('summary')?.replaceChildren(hits.length === 0 ? nothing : `Best matches for “${query}”:`);
    document.getElementById('results')?.replaceChildren(...hits.map(renderHit));
  };
  input.value = new URLSearchParams(location.search).get('q') ?? '';
  input.addEventListener('input', () => {
    showResults();
    history.replaceState(null, '', `?${new URLSearchParams({ q: input.value }).toString()}`);
  });
  input.focus();
  showResults();
}

const searchBox = document.querySelector('input');
if (searchBox !== null) start(searchBox);
