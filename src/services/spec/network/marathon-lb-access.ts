/** Recognizes the labels with which marathon-lb restricts access to a port. The ingress does not apply them. Pure. */
import type { AppSpec } from '../app-spec.js';
import type { SpecWarning } from '../warnings.js';

/** Matches a HAProxy rule that refuses requests. Labels such as BACKEND_HEAD replace parts of the configuration. */
const ACCESS_RULE =
  /(http|tcp)-request\s+(\w+\s+)?(auth|deny|reject|silent-drop|tarpit)\b|reqi?deny|block\s+(if|unless)/;

export function restrictsAccess(name: string, value = ''): boolean {
  return /AUTH|ACL/.test(name) || ACCESS_RULE.test(value);
}

/** Warns of each restriction whose port may have a route without a middleware. */
export function* accessLabelWarnings({ labels, routes = [] }: AppSpec): Iterable<SpecWarning> {
  const open = routes.filter(({ middlewares = [] }) => middlewares.length === 0);
  for (const [name, value] of Object.entries(labels)) {
    const index = /^HAPROXY_(\d+)_/.exec(name)?.[1];
    if (index === undefined || !restrictsAccess(name, value)) continue;
    if (open.some(({ portIndex }) => portIndex === undefined || portIndex === Number(index)))
      yield { at: ['labels', name], why: 'the ingress ignores this restriction: give the routes a middleware' };
  }
}
