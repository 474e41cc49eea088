/** Converts `--route`, `--scope` and `--alias` into the keys of a definition. Pure. */
import { type AppSpec, parseRouteUrl, type RouteSpec, routeKey } from '../../services/api/definitions.js';
import { unwrapParsedFlag } from '../args/bad-flag.js';

/** For an existing app, an empty scope removes the scope, and a trailing "-" removes a route or an alias. */
export interface NetworkInput {
  readonly route?: readonly string[] | undefined;
  readonly scope?: string | undefined;
  readonly alias?: readonly string[] | undefined;
}

/** Returns the keys that the flags set. `existing` is undefined for a new app. Throws BAD_INPUT for an invalid route. */
export function applyNetworkFlags(
  { alias, route, scope }: NetworkInput,
  existing?: Pick<AppSpec, 'aliases' | 'routes'>,
): Readonly<Record<string, unknown>> {
  const edit = <Item>(
    items: readonly Item[] | undefined,
    texts: readonly string[],
    parse: (text: string) => Item,
    keyOf: (item: Item) => unknown,
  ): Item[] => {
    const byKey = new Map(items?.map((item) => [keyOf(item), item]));
    for (const text of texts) {
      const isRemoval = existing !== undefined && text.endsWith('-');
      const item = parse(isRemoval ? text.slice(0, -1) : text);
      if (isRemoval) byKey.delete(keyOf(item));
      // A route that exists keeps its port and middlewares.
      else if (!byKey.has(keyOf(item))) byKey.set(keyOf(item), item);
    }
    return [...byKey.values()];
  };
  return {
    ...(route && { routes: edit(existing?.routes, route, parseRouteFlag, ({ listen, url }) => url ?? listen) }),
    ...(scope !== undefined && { scope: scope || null }),
    ...(alias && { aliases: edit(existing?.aliases, alias, (text) => text.toLowerCase(), String) }),
  };
}

function parseRouteFlag(text: string): RouteSpec {
  const [, listen] = /^tcp:\/\/:(\d+)$/.exec(text) ?? [];
  if (listen !== undefined) return { listen: Number(listen) };
  return { url: routeKey(unwrapParsedFlag('--route', parseRouteUrl(text))) };
}
