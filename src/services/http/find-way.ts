/** Matches a request against an API's route table. The first matching pattern wins. Pure. */
import { Refusal } from './reply.js';

type Ways<Way> = Readonly<Partial<Record<'get' | 'post' | 'put' | 'patch' | 'delete', Way>>>;

export type Paths<Way> = readonly (readonly [pattern: RegExp, ways: Ways<Way>])[];

export interface FoundWay<Way> {
  readonly way: Way;
  /** The pattern's first two capture groups; "" if absent. */
  readonly first: string;
  readonly second: string;
}

/**
 * Returns the matching route, or a 404 or 405 error. `path` is relative to `base`, percent-decoded, without leading or
 * trailing slashes.
 */
export function findWay<Way>(
  paths: Paths<Way>,
  { base, method, path }: { readonly base: string; readonly method: string; readonly path: string },
): FoundWay<Way> | Refusal {
  for (const [pattern, ways] of paths) {
    const found = pattern.exec(path);
    if (found === null) continue;
    const name = method.toLowerCase();
    const way = Object.hasOwn(ways, name) ? ways[name as keyof Ways<Way>] : undefined;
    if (way !== undefined) return { way, first: found[1] ?? '', second: found[2] ?? '' };
    const allowed = Object.keys(ways).join(', ').toUpperCase();
    return new Refusal(405, `${method} is not allowed here, but ${allowed}`, {}, { Allow: allowed });
  }
  return new Refusal(404, `There is nothing at ${base}/${path}`);
}
