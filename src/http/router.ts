/**
 * Finds the route of a path as libprocess does: trailing components are removed until a route matches. Clients rely on
 * this (`POST /api/v1/operator` reaches `/api/v1`, `POST /slaves/<id>` reaches `/slaves`). A leading process name
 * (`/master`, `/slave(1)`) is ignored. `/` matches only itself. See src/wire/proto/DESIGN.md#requests-and-answers.
 */
import { unescape as unescapePath } from 'node:querystring';
import { assert } from '../base/assert.js';
import type { RouteAccess } from './auth/access.js';
import type { Exchange } from './exchange.js';

/** The handler of one path. GET implies HEAD. */
export interface Route {
  readonly methods: readonly ('GET' | 'POST' | 'PUT' | 'DELETE')[];
  /** Access requirements. Authentication runs before the method check. */
  readonly access: RouteAccess;
  /** Handles the request, now or later. An exception or rejection is logged and results in a 500. */
  handle(exchange: Exchange): void | Promise<void>;
  /**
   * How the HTTP method is checked. `first` (default) responds with 405 before `handle` runs. `handler` leaves it to
   * `handle` to call `exchange.rejectMethod`, for routes that run other checks first. `none` treats every method as
   * GET, like the read-only endpoints of Mesos.
   */
  readonly methodCheck?: 'first' | 'handler' | 'none' | undefined;
  /** True if a GET has side effects, so cross-site GETs are rejected too (auth/csrf-guard.ts). */
  readonly getHasSideEffects?: boolean | undefined;
  /** If true, subpaths do not match this route. */
  readonly isExact?: boolean | undefined;
}

export interface FoundRoute {
  readonly route: Route;
  /** The path the route was added under. */
  readonly routePath: string;
}

export class Router {
  readonly #routes = new Map<string, Route>();
  readonly #processNames: readonly string[];
  readonly #secretNames: RegExp | undefined;
  /** Length of the longest route path. */
  #longest = 0;

  /**
   * Creates a router. `processNames` are optional leading path components without slashes, such as `master` or
   * `slave(1)`. For `secretNames`, see `normalizeTarget`.
   */
  constructor(processNames: readonly string[], secretNames?: RegExp) {
    this.#processNames = processNames.map((name) => `/${name}`);
    this.#secretNames = secretNames;
  }

  /** Registers a route. `path` must be absolute and unique, with no trailing slash. */
  add(path: string, route: Route): this {
    assert(
      path.startsWith('/') && (path === '/' || !path.endsWith('/')),
      `a route path must be absolute, without a trailing slash: ${path}`,
    );
    assert(!this.#routes.has(path), `duplicate route: ${path}`);
    this.#routes.set(path, route);
    this.#longest = Math.max(this.#longest, path.length);
    return this;
  }

  /** Finds the route for `path`, which must be percent-decoded and have no query. */
  find(path: string): FoundRoute | undefined {
    let rest = withoutTrailingSlashes(this.#withoutProcessName(path));
    if (rest === '') rest = '/';
    for (const requested = rest; ;) {
      const route = this.#routes.get(rest);
      if (route !== undefined && (rest === requested || route.isExact !== true)) return { route, routePath: rest };
      // Skip prefixes longer than any route, because a path may have thousands of components.
      const cut = rest.lastIndexOf('/', rest.length > this.#longest ? this.#longest : undefined);
      if (cut <= 0) return undefined;
      rest = withoutTrailingSlashes(rest.slice(0, cut));
    }
  }

  /**
   * Returns the canonical form of a request target. The server calls this first, so logs, authentication, authorization, redirects
   * and handlers all see the same path. It removes a process name that is a secret, and it collapses repeated slashes where
   * libprocess ignores them: before the endpoint's name (`//state`, `/master//state`), but not before the process name.
   */
  normalizeTarget(target: string): string {
    if (this.#secretNames === undefined && !target.includes('//')) return target;
    const [start = '', before = '', first = '', after = ''] = /^(\/+)([^/?]*)(\/*)/.exec(target) ?? [];
    if (start === '') return target;
    const name = unescapePath(first);
    const rest = target.slice(start.length);
    if (this.#secretNames?.test(name) === true) return `/${rest}`;
    if (this.#processNames.includes(`/${name}`)) return `${before}${first}${after.slice(0, 1)}${rest}`;
    return target.slice(before.length - 1);
  }

  /** Returns all registered paths, sorted. */
  paths(): readonly string[] {
    return [...this.#routes.keys()].sort();
  }

  #withoutProcessName(path: string): string {
    for (const name of this.#processNames)
      if (path === name || path.startsWith(`${name}/`)) return path.slice(name.length);
    return path;
  }
}

function withoutTrailingSlashes(path: string): string {
  let end = path.length;
  while (end > 0 && path[end - 1] === '/') end--;
  return path.slice(0, end);
}
