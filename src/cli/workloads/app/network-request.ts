/** Applies `--route`, `--scope` and `--alias` to a document. Pure. */

import { unwrapParsedFlag } from '../../../base/flags/bad-flag.js';
import type { AppDocument } from '../../../services/formats/native/document-schema.js';
import { defaultNetworkOf } from '../../../services/formats/native/ports.js';
import type { RouteSpec } from '../../../services/spec/app-spec.js';
import { parseRouteUrl, routeKey } from '../../../services/spec/network/routes.js';
import { foreignSetting, setForeignSetting, type Workload } from './foreign-settings.js';

export interface NetworkInput {
  readonly route?: readonly string[] | undefined;
  /** The value of `--scope`. An empty string removes the document's scope. */
  readonly scope?: string | undefined;
  readonly alias?: readonly string[] | undefined;
  /** Whether a trailing "-" removes a route or an alias. */
  readonly canRemove?: boolean | undefined;
}

/** Applies the flags to `document` in place. Throws BAD_INPUT for an invalid route. */
export function applyNetworkFlags(
  document: Workload,
  { alias = [], canRemove, route = [], scope }: NetworkInput,
): void {
  if (scope !== undefined)
    preservingNetwork(document, () => {
      document.scope = scope || undefined;
    });
  // Drops an explicit host network, because a scope requires a container network.
  if (scope && document.network === 'host') document.network = undefined;
  if (document.kind === 'job') return;
  const split = (text: string) =>
    canRemove && text.endsWith('-') ? ([text.slice(0, -1), true] as const) : ([text, false] as const);
  for (const [text, isRemoval] of route.map(split)) editRoute(document, parseRouteFlag(text), isRemoval);
  const aliases = new Set(scope === '' ? [] : document.aliases);
  for (const [text, isRemoval] of alias.map(split)) aliases[isRemoval ? 'delete' : 'add'](text.toLowerCase());
  document.aliases = aliases.size === 0 ? undefined : [...aliases];
}

/**
 * Calls `edit` without changing the effective network. The default network depends on the image and the scope, so if
 * the edit changes that default, the previous one is set explicitly.
 */
export function preservingNetwork(document: Workload, edit: () => void): void {
  const before = defaultNetworkOf([document], document.scope);
  edit();
  if (before !== defaultNetworkOf([document], document.scope) && !foreignSetting(document, 'networks')?.length)
    document.network ??= before;
}

/** Adds or removes a route. Adding an existing route keeps its port and middlewares. */
function editRoute(app: AppDocument, route: Pick<RouteSpec, 'listen' | 'url'>, isRemoval: boolean): void {
  const keyOf = (one: typeof route | string) => (typeof one === 'string' ? one : (one.url ?? one.listen));
  const isOther = (one: typeof route | string) => keyOf(one) !== keyOf(route);
  const [own = [], foreign] = [app.routes, foreignSetting(app, 'routes')];
  if (isRemoval) {
    app.routes = own.filter(isOther);
    setForeignSetting(app, 'routes', foreign?.filter(isOther));
  } else if ([...own, ...(foreign ?? [])].every(isOther)) app.routes = [...own, route];
}

export function parseRouteFlag(text: string): Pick<RouteSpec, 'listen' | 'url'> {
  const [, listen] = /^tcp:\/\/:(\d+)$/.exec(text) ?? [];
  if (listen !== undefined) return { listen: Number(listen) };
  return { url: routeKey(unwrapParsedFlag('--route', parseRouteUrl(text))) };
}
