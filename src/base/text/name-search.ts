/** Ranks names against a search text. The scheduler, the masters and the browser share it, so their results can be merged. Pure. */

export const MAX_SEARCH_CHARS = 500;
const MAX_MATCHES = 5;

/** How well a name matches. A lower rank is better. */
export const MATCH_RANKS = { exact: 0, lastSegment: 1, prefix: 2, wordPrefix: 3, substring: 4, alias: 5 } as const;

export interface NameMatch<Item> {
  readonly name: string;
  readonly rank: number;
  readonly item: Item;
}

/** Collects the few best matches of a search text, without sorting all candidates. Case is ignored. */
export class NameSearch<Item> {
  readonly #text: string;
  readonly #words: readonly string[];
  readonly #best: NameMatch<Item>[] = [];
  #count = 0;

  constructor(text: string) {
    this.#text = text.trim().toLowerCase();
    this.#words = [...new Set(this.#text.split(/\s+/))];
  }

  /** The best matches, best first. */
  get matches(): readonly NameMatch<Item>[] {
    return this.#best;
  }

  /** Whether more candidates matched than `matches` holds. */
  get hasMore(): boolean {
    return this.#count > this.#best.length;
  }

  /**
   * Returns undefined unless the name or one of the aliases contains every word of the text. An alias, such as an ID,
   * ranks last unless it equals the text.
   */
  rank(name: string, aliases: readonly string[] = []): number | undefined {
    const text = this.#text;
    if (text === '') return undefined;
    const [lower, others] = [name.toLowerCase(), aliases.map((alias) => alias.toLowerCase())];
    if (lower === text || others.includes(text)) return MATCH_RANKS.exact;
    if (!this.#hasAllWords(lower))
      return others.some((alias) => this.#hasAllWords(alias)) ? MATCH_RANKS.alias : undefined;
    if (lower.endsWith(`/${text}`) || lower.endsWith(`:${text}`)) return MATCH_RANKS.lastSegment;
    if (lower.startsWith(text)) return MATCH_RANKS.prefix;
    const startsWord = [...'/:.-_ '].some((separator) => lower.includes(separator + text));
    return startsWord ? MATCH_RANKS.wordPrefix : MATCH_RANKS.substring;
  }

  add(item: Item, name: string, aliases?: readonly string[]): void {
    this.addRanked(item, name, this.rank(name, aliases));
  }

  /** Adds a candidate whose rank the caller has determined. It is ignored if `rank` is undefined. */
  addRanked(item: Item, name: string, rank: number | undefined): void {
    if (rank === undefined) return;
    this.#count += 1;
    const match = { name, rank, item };
    const position = this.#best.findLastIndex((other) => compareMatches(other, match) <= 0) + 1;
    if (position >= MAX_MATCHES) return;
    this.#best.splice(position, 0, match);
    this.#best.length = Math.min(this.#best.length, MAX_MATCHES);
  }

  #hasAllWords(text: string): boolean {
    return this.#words.every((word) => text.includes(word));
  }
}

/** Of two names with the same rank, the shorter one is closer to the text. */
function compareMatches(a: NameMatch<unknown>, b: NameMatch<unknown>): number {
  return a.rank - b.rank || a.name.length - b.name.length || (a.name < b.name ? -1 : Number(a.name > b.name));
}
