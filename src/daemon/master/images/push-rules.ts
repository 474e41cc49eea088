/** Validates a push, chooses the roles of its repository, and checks the limits of the store. Pure. */
import { getErrorMessage } from '../../../base/error.js';
import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import { formatBytes } from '../../../base/text/format.js';
import { computeSha256Digest } from '../../../runtime/provision/digest.js';
import { parseImageConfig } from '../../../runtime/provision/image-config.js';
import { parseDiffIds } from '../../../runtime/provision/manifest.js';
import { defaultRolesOfName, findOmittedRoles, ownerOfName, whyNameIsReserved } from '../../../security/rules/names.js';
import {
  type BoundRoles,
  countLimit,
  findExceededLimit,
  findExceededTeamShare,
  isBoundTo,
  readShares,
  type SharedLimit,
} from '../../../security/rules/shares.js';
import { rolesOfTeam, soleTeamOf, type Teams, teamOf, teamsOf } from '../../../security/rules/teams.js';
import { DEFAULT_SECRET_ROLES, SECRET_LIMITS, secretAllowsRole } from '../../../security/secrets/secret-rules.js';
import { type ClusterImageName, parseClusterImageName, type SizedBlob } from '../../../wire/cluster-images.js';
import type { PushImage, StoredImage } from '../../../wire/gen/mesoctl-images.js';
import type { Reading } from '../../../wire/monitored-limits.js';
import { validateRolePattern } from '../../../wire/validation/roles.js';

export const MAX_IMAGE_BYTES = 10 * 2 ** 30;
const MAX_CONFIG_BYTES = 1 << 20;
/** The maximum number of layers per image, the same as in Docker. */
const MAX_LAYERS = 127;
const ENTRIES = countLimit(20_000, 'images, tags and layers');

export interface ParsedPush extends PushImage, ClusterImageName, Pick<StoredImage, 'exposed_ports' | 'platform'> {
  readonly configBlob: SizedBlob;
  /** The layer digests. They are taken from the image config, so that the manifest and the config cannot disagree. */
  readonly layers: readonly string[];
}

export function parsePush(request: PushImage): ParsedPush | Rejection {
  const name = parseClusterImageName(request.name);
  if (isRejection(name)) return name;
  if (name.digest !== undefined) return reject('invalid', 'the masters compute the digest. Remove it from the name');
  if (request.config.length > MAX_CONFIG_BYTES) return reject('invalid', 'its configuration exceeds 1 MiB');
  const config = Buffer.from(request.config);
  try {
    const layers = parseDiffIds(config);
    if (layers.length === 0 || layers.length > MAX_LAYERS)
      return reject('invalid', `it has ${layers.length} layers, but 1 to ${MAX_LAYERS} are supported`);
    const { exposedPorts, platform } = parseImageConfig(config).runtime;
    const configBlob = { digest: computeSha256Digest(config), size: config.length };
    return { ...request, ...name, layers, exposed_ports: exposedPorts?.slice(), platform, configBlob };
  } catch (error) {
    return reject('invalid', `it ${getErrorMessage(error)}`);
  }
}

interface Pusher {
  readonly teams: Teams;
  readonly boundRoles: BoundRoles;
  /** The role of the project that the repository's first segment names. */
  readonly projectRole?: string | undefined;
  /** Whether the repository's newest image is from an account that could not create the repository today. */
  readonly followsOutsider?: boolean;
  mayChange(roles: readonly string[]): boolean;
}

/**
 * Returns the roles that will own the repository after the push. `before` holds the current owners, and is empty for a
 * new repository.
 */
export function chooseRoles(push: ParsedPush, before: readonly string[], pusher: Pusher): string[] | Rejection {
  const { for_role, repository, roles: given = [] } = push;
  const { boundRoles, mayChange, teams } = pusher;
  const reserved = whyNameIsReserved(teams, boundRoles, repository, pusher.projectRole);
  if (before.length === 0 ? reserved !== undefined : !mayChange(before))
    return reject('forbidden', reserved ?? 'the repository belongs to other roles. Choose another name');
  if (given.length === 0 && reserved === undefined && isSquatted(push, before, pusher))
    return reject(
      'forbidden',
      `an account that does not own this name pushed it for ${before.join(', ')}. Choose its roles with "image push --role"`,
    );
  const base = [given, before].find(({ length }) => length > 0) ?? defaultRolesOf(push, pusher);
  const added = for_role === undefined || secretAllowsRole(base, for_role) ? [] : [for_role];
  const roles = [...new Set([...base, ...added])].sort();
  // Refuse to share an image between a team and outside roles unless the push lists the roles explicitly.
  const isImplicit = given.length === 0 && roles.length > before.length;
  if (isImplicit && teamsOf(teams, roles).length > (added.length > 0 ? 0 : 1) && soleTeamOf(teams, roles) === undefined)
    return reject('invalid', `the roles ${roles.join(', ')} would share it. Choose its roles with "image push --role"`);
  if (Buffer.byteLength(roles.join(' ')) > SECRET_LIMITS.roleBytes)
    return reject('invalid', `its roles exceed ${SECRET_LIMITS.roleBytes} bytes. Use a pattern such as 'eng/%'`);
  const denied = roles.find((role) => !mayChange([role]));
  if (denied !== undefined)
    return reject('forbidden', `you may not use role ${denied}. Choose other roles with --role`);
  return roles.map(validateRolePattern).find(isRejection) ?? roles;
}

/** Returns the further roles that 0.3.0 would have given a new repository, which gets `roles`. */
export function findOmittedImageRoles(
  { for_role, repository, roles: given = [] }: ParsedPush,
  roles: readonly string[],
  { boundRoles, mayChange, teams }: Pusher,
): string[] | undefined {
  if (given.length > 0) return undefined;
  const team = teamOf(teams, for_role ?? repository);
  const usual = team === undefined ? (boundRoles ?? DEFAULT_SECRET_ROLES) : rolesOfTeam(team);
  const isUsable = mayChange(usual) && (for_role === undefined || secretAllowsRole(usual, for_role));
  const wider = isUsable ? usual : for_role === undefined ? (boundRoles ?? []) : [];
  return teamsOf(teams, wider).length > 1 ? undefined : findOmittedRoles(wider, roles);
}

function isSquatted({ for_role, repository }: ParsedPush, before: readonly string[], pusher: Pusher): boolean {
  const role = for_role ?? ownerOfName(pusher.teams, repository, pusher.projectRole);
  return pusher.followsOutsider === true && role !== undefined && !secretAllowsRole(before, role);
}

function defaultRolesOf({ for_role, repository }: ParsedPush, pusher: Pusher): readonly string[] {
  const { boundRoles, projectRole, teams } = pusher;
  const team = teamOf(teams, for_role ?? repository);
  const isQualified = repository.includes('/');
  if (isQualified && team !== undefined && for_role !== undefined) return [for_role];
  const roles =
    team === undefined || isQualified
      ? defaultRolesOfName(teams, boundRoles, repository, projectRole)
      : rolesOfTeam(team);
  const isUsable = pusher.mayChange(roles) && (for_role === undefined || secretAllowsRole(roles, for_role));
  if (isUsable) return roles;
  return for_role === undefined ? (pusher.boundRoles ?? roles) : [for_role];
}

/**
 * The stored and reserved space of one repository. `entries` maps each blob digest to its size. Each image and tag also
 * has an entry, of size 0.
 */
export interface RepositoryUsage {
  readonly roles: readonly string[];
  readonly entries: ReadonlyMap<string, number>;
}

interface UsageChange {
  readonly others: readonly RepositoryUsage[];
  readonly before: RepositoryUsage;
  readonly after: RepositoryUsage;
}

/**
 * Returns an error message if a repository's growth would exceed a limit. A shared blob counts in full against each
 * owner, so that usage does not reveal which blobs other owners store.
 */
export function findExceededImageLimit(
  { after, before, others }: UsageChange,
  maxBytes: number,
  { boundRoles, teams }: Pusher,
): string | undefined {
  const team = soleTeamOf(teams, after.roles);
  const [was, willBe] = [mergeByOwner([...others, before], teams), mergeByOwner([...others, after], teams)];
  const check = (limit: SharedLimit, amountOf: (entries: RepositoryUsage['entries']) => number) => {
    const measure = (owners: readonly RepositoryUsage[]) => {
      const sum = (counts: (roles: readonly string[]) => boolean) =>
        owners.reduce((total, { entries, roles }) => total + (counts(roles) ? amountOf(entries) : 0), 0);
      return {
        total: sum(() => true),
        own: sum((roles) => roles.every((role) => isBoundTo(boundRoles, role))),
        ofTeam: sum((roles) => soleTeamOf(teams, roles) === team),
      };
    };
    const [from, to] = [measure(was), measure(willBe)];
    return (team && findExceededTeamShare(limit, team, from.ofTeam, to.ofTeam)) ?? findExceededLimit(limit, from, to);
  };
  return listLimits(maxBytes)
    .map(([limit, amountOf]) => check(limit, amountOf))
    .find(Boolean);
}

export function readImageLimits(
  byName: ReadonlyMap<string, RepositoryUsage>,
  maxBytes: number,
  teams: Teams,
): Reading[] {
  const owners = mergeByOwner([...byName.values()], teams);
  return listLimits(maxBytes).flatMap(([limit, amountOf]) => {
    const measure = ({ entries, roles }: RepositoryUsage) => ({ roles, used: amountOf(entries) });
    const consumers = Array.from(byName, ([id, one]) => ({ ...measure(one), subject: { kind: 'repository', id } }));
    return readShares(limit, owners.map(measure), teams, consumers);
  });
}

function listLimits(max: number): [SharedLimit, amountOf: (entries: RepositoryUsage['entries']) => number][] {
  const reading = { kind: 'image-store', item: 'the image store', in_bytes: true } as const;
  const bytes = { max, reading, format: (amount: number) => `${formatBytes(amount)} of images` };
  return [
    [bytes, (entries) => [...entries.values()].reduce((a, b) => a + b, 0)],
    [ENTRIES, ({ size }) => size],
  ];
}

function mergeByOwner(repositories: readonly RepositoryUsage[], teams: Teams): readonly RepositoryUsage[] {
  const owners = new Map<string, RepositoryUsage & { readonly entries: Map<string, number> }>();
  for (const { entries, roles } of repositories) {
    const key = soleTeamOf(teams, roles)?.name ?? roles.join(' ');
    const owner = owners.get(key) ?? { roles, entries: new Map<string, number>() };
    for (const [id, size] of entries) owner.entries.set(id, Math.max(size, owner.entries.get(id) ?? 0));
    owners.set(key, owner);
  }
  return [...owners.values()];
}
