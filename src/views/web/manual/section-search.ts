/** Full-text search over the sections of the manual. */
import MiniSearch from 'minisearch';

/** The text below one heading. tools/manual/text.mjs writes these. */
export interface ManualSection {
  readonly url: string;
  /** The title of the part of the manual, such as "Deploy apps". */
  readonly part: string;
  readonly page: string;
  /** Empty for the text below the page's title. */
  readonly heading: string;
  readonly text: string;
}

export interface SearchHit {
  readonly section: ManualSection;
  /** The text around the first match. The strings at odd indexes are the matching words. */
  readonly excerpt: readonly string[];
}

const EXCERPT_LENGTH = 220;
const EXCERPT_LEAD = 60;
/** The reference mentions every word often, but a reader who searches usually needs the guide first. */
const REFERENCE_WEIGHT = 0.5;

/** An underscore is part of a word, so that an error code or a key matches only itself. */
function wordsOf(text: string): string[] {
  return text.replace(/\broll(?:s|ed|ing)? (?:it |them )?back\b/gi, '$& rollback').match(/[\p{L}\p{N}_]+/gu) ?? [];
}

export function createSearch(sections: readonly ManualSection[]): (query: string, limit: number) => SearchHit[] {
  const index = new MiniSearch({ fields: ['page', 'title', 'text'], tokenize: wordsOf });
  index.addAll(sections.map((section, id) => ({ ...section, id, title: section.heading || section.page })));
  const boostDocument = (id: number) => (sections[id]?.part === 'Reference' ? REFERENCE_WEIGHT : 1);
  return (query, limit) =>
    index
      .search(query, {
        combineWith: 'AND',
        prefix: (word) => word.length > 2,
        boost: { title: 3, page: 2 },
        boostDocument,
      })
      .slice(0, limit)
      .flatMap(({ id, terms }) => {
        const section = sections[Number(id)];
        return section === undefined ? [] : { section, excerpt: excerptOf(section.text, terms) };
      });
}

/** `words` have only letters, digits and underscores, so they need no escaping in a pattern. */
function excerptOf(text: string, words: readonly string[]): string[] {
  const pattern = new RegExp(`\\b(${words.join('|')})\\b`, 'i');
  const start = text.lastIndexOf(' ', text.search(pattern) - EXCERPT_LEAD) + 1;
  const end = text.indexOf(' ', start + EXCERPT_LENGTH);
  return `${start > 0 ? '… ' : ''}${end < 0 ? text.slice(start) : `${text.slice(start, end)} …`}`.split(pattern);
}
