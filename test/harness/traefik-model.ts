/**
 * Evaluates a dynamic configuration of Traefik for one request, so that unit tests can assert what a client gets. It
 * knows only the rules that the ingress writes. test/multihost runs the real program.
 */
import { assertPresent } from '../../src/base/assert.js';

interface Router {
  readonly rule: string;
  readonly priority?: number;
  readonly entryPoints?: readonly string[];
  readonly parentRefs?: readonly string[];
  readonly middlewares?: readonly string[];
  readonly service?: string;
}

export interface TraefikHttpConfig {
  readonly routers: Readonly<Record<string, Router>>;
  readonly services: Readonly<Record<string, { readonly loadBalancer: { readonly servers: { url: string }[] } }>>;
  readonly middlewares: Readonly<Record<string, object>>;
}

interface Forwarding {
  /** The definitions of the middlewares in order, or the names of those that the operator defines. */
  readonly middlewares: readonly (object | string)[];
  /** Without a server, Traefik responds with 503 unless a middleware responds first. */
  readonly servers: readonly string[];
}

/** Returns undefined for a 404. Like Traefik, it drops each router that has a middleware without a definition. */
export function forwardRequest(
  config: TraefikHttpConfig,
  url: URL,
  operatorMiddlewares: readonly string[],
): Forwarding | undefined {
  const isDefined = (name: string) => name in config.middlewares || operatorMiddlewares.includes(name);
  const routers = Object.entries(config.routers).filter(([, { middlewares = [] }]) => middlewares.every(isDefined));
  const priorityOf = ({ priority, rule }: Router) => priority || rule.length;
  const entryPoint = url.protocol === 'https:' ? 'websecure' : 'web';
  const chain: (object | string)[] = [];
  let candidates = routers.filter(([, { entryPoints }]) => entryPoints?.includes(entryPoint));
  for (;;) {
    const [best, next] = candidates
      .filter(([, { rule }]) => matchesRule(rule, url))
      .sort(([, a], [, b]) => priorityOf(b) - priorityOf(a));
    if (best === undefined) return undefined;
    const [name, router] = best;
    if (next !== undefined && priorityOf(next[1]) === priorityOf(router))
      throw new Error(`${name} and ${next[0]} both match ${url} with the same priority`);
    chain.push(...(router.middlewares ?? []).map((one) => config.middlewares[one] ?? one));
    if (router.service !== undefined) {
      const { loadBalancer } = assertPresent(config.services[router.service], `${router.service} is defined`);
      return { middlewares: chain, servers: loadBalancer.servers.map((server) => server.url) };
    }
    candidates = routers.filter(([, { parentRefs }]) => parentRefs?.includes(name));
    if (candidates.length === 0) throw new Error(`${name} has neither a service nor a child router`);
  }
}

const MATCHERS: Readonly<Record<string, (argument: string, url: URL) => boolean>> = {
  Host: (host, { hostname }) => hostname.replace(/\.$/, '') === host,
  HostRegexp: (pattern, { hostname }) => goRegExp(pattern).test(hostname),
  Path: (path, { pathname }) => pathname === path,
  PathPrefix: (prefix, { pathname }) => pathname.startsWith(prefix),
  PathRegexp: (pattern, { pathname }) => goRegExp(pattern).test(pathname),
};

function goRegExp(pattern: string): RegExp {
  return pattern.startsWith('(?i)') ? new RegExp(pattern.slice('(?i)'.length), 'i') : new RegExp(pattern);
}

/** Replaces each matcher, and then each innermost group, with 0 or 1. */
function matchesRule(rule: string, url: URL): boolean {
  let text = rule.replaceAll(/(\w+)\(`([^`]*)`\)/g, (_, name: string, argument: string) =>
    assertPresent(MATCHERS[name], `the model knows ${name}`)(argument, url) ? '1' : '0',
  );
  const evaluate = (flat: string) => {
    if (!/^!?[01]( (&&|\|\|) !?[01])*$/.test(flat)) throw new Error(`invalid rule: ${rule}`);
    return flat.split(' || ').some((term) => term.split(' && ').every((value) => value === '1' || value === '!0'));
  };
  const innermost = /\(([^()]*)\)/;
  while (innermost.test(text)) text = text.replace(innermost, (_, flat: string) => (evaluate(flat) ? '1' : '0'));
  return evaluate(text);
}
