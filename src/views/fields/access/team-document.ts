/** Converts a team to the document of a team file. */
import { formatExactAmounts } from '../../../offers/resources/amount-text.js';
import { DEFAULT_TEAM_SHARE_PERCENT } from '../../../security/rules/shares.js';
import { DURATION, SIZE } from '../../../services/formats/native/units.js';
import type { CiRule, Quota, Team } from '../../../wire/gen/mesoctl-teams.js';
import { formatPortRange } from '../details/role.js';

export const DEFAULT_NETWORK = 'bridge';

/** Returns the canonical document, without defaults. Teams with the same meaning have equal documents. */
export function toTeamDocument({
  ci = [],
  deploy_ci = [],
  domains,
  listen,
  members,
  name,
  policy,
  quota,
  share,
  storage = {},
}: Team) {
  const { driver_volumes = [], host_paths = [], networks } = policy;
  const { account_limit, default_timeout, max_priority, max_timeout, runs_only } = quota?.run_limits ?? {};
  const formatAmounts = (of: Quota['limits'] = {}) =>
    unlessEmpty(
      mapSorted(of, ({ value }, resource) => {
        const [text] = formatExactAmounts(resource, value);
        return Number.isNaN(Number(text)) ? text : Number(text);
      }),
    );
  const volumes = Object.fromEntries(driver_volumes.map((grant) => [grant.driver, grant]));
  const paths = Object.fromEntries(host_paths.map(({ path, writable }) => [path, writable]));
  return {
    kind: 'team',
    name,
    quota: unlessEmpty({
      guarantee: formatAmounts(quota?.guarantees),
      limit: formatAmounts(quota?.limits),
      max_priority,
      default_kill_after: default_timeout && DURATION.format(default_timeout),
      max_kill_after: max_timeout && DURATION.format(max_timeout),
      account_limit: formatAmounts(account_limit),
      runs_only: runs_only || undefined,
    }),
    members: unlessEmpty({ operate: sorted(members?.operate), view: sorted(members?.view) }),
    ci: unlessEmpty([
      ...ci.map(toRuleDocument),
      ...deploy_ci.map((rule) => ({ ...toRuleDocument(rule), level: 'deploy' })),
    ]),
    domains: sorted(domains),
    listen: sorted(listen?.map(formatPortRange)),
    host_user: policy.host_user,
    host_paths: unlessEmpty(mapSorted(paths, (writable) => (writable ? 'rw' : 'ro'))),
    driver_volumes: unlessEmpty(
      mapSorted(volumes, (one) => ({ names: sorted(one.names), options: sorted(one.options) })),
    ),
    storage: unlessEmpty(mapSorted(storage, (mb) => SIZE.format(mb))),
    // Networks are not sorted, because the first one can serve as the default network.
    networks: networks?.join() === DEFAULT_NETWORK ? undefined : networks,
    without_image: policy.without_image || undefined,
    seccomp: policy.seccomp,
    setuid: policy.setuid || undefined,
    share: share === undefined || share === DEFAULT_TEAM_SHARE_PERCENT ? undefined : `${share}%`,
  };
}

function toRuleDocument({ claims = {}, issuer }: CiRule) {
  return { issuer, claims: mapSorted(claims, String) };
}

function sorted(values: readonly string[] | undefined): readonly string[] | undefined {
  return unlessEmpty([...new Set(values)].sort());
}

function unlessEmpty<T extends object>(value: T | undefined): T | undefined {
  return Object.values(value ?? {}).some((item) => item !== undefined) ? value : undefined;
}

/** Converts each value of a map, and sorts the keys. */
export function mapSorted<From, To>(map: Readonly<Record<string, From>>, convert: (value: From, key: string) => To) {
  const entries = Object.entries(map).sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(entries.map(([key, value]) => [key, convert(value, key)]));
}
