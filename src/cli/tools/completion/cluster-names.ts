/**
 * Fetches object names from the leader for shell completion, and caches them for five seconds so that repeated key
 * presses cost one request. It never throws or prints: an unreachable master or a timeout gives no candidates.
 */
import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { isAbsolute, join } from 'node:path';
import { shortId } from '../../../base/text/format.js';
import type { Access } from '../../../client/access.js';
import type { OperatorClient, SeenMembers } from '../../../client/operator-client.js';
import type * as extension from '../../../wire/gen/mesoctl-api.js';
import type { CompletionCandidate, DynamicCompletionKind } from './complete.js';

const CACHE_TTL_MS = 5000;
/** Maximum number of matches that FIND returns. */
const LIMIT = 100;

/** All names of one object, in order of preference. */
interface NamedObject {
  readonly names: readonly string[];
  readonly description: string;
}

/** The cached response for `reference`. `isWhole` is true if it was not truncated. */
interface CacheEntry {
  readonly atUnixMs: number;
  readonly reference: string;
  readonly isWhole: boolean;
  readonly known: readonly NamedObject[];
  readonly task?: string | undefined;
}

export interface EntityCompletionQuery {
  readonly kind: Exclude<DynamicCompletionKind, 'CONTEXTS'>;
  /** The name prefix to complete. */
  readonly reference: string;
  /** Comma-separated HOST:PORT addresses. */
  readonly masters: string;
  readonly access?: Access | undefined;
  /** The task whose sandbox paths are completed. */
  readonly task?: string | undefined;
}

export interface EntityCompletionDeps {
  readonly env: Readonly<Record<string, string | undefined>>;
  nowUnixMs(): number;
  readonly timeoutMs: number;
}

export async function completeEntityNames(
  query: EntityCompletionQuery,
  deps: EntityCompletionDeps,
): Promise<readonly CompletionCandidate[]> {
  const path = cachePath(query, deps.env);
  const cached = readCache(path, deps.nowUnixMs());
  if (cached !== undefined && coversQuery(cached, query)) return candidatesOf(cached.known, query.reference);
  try {
    const { known, isWhole } = await fetchNames(query, deps.timeoutMs);
    const { reference, task } = query;
    writeCache(path, { atUnixMs: deps.nowUnixMs(), reference, isWhole, known, task });
    return candidatesOf(known, query.reference);
  } catch {
    return [];
  }
}

/** Whether the cache entry covers the query. A complete response for a shorter prefix does. */
function coversQuery(cached: CacheEntry, { reference, task }: EntityCompletionQuery): boolean {
  if (cached.task !== task) return false;
  // A cache entry for a sandbox covers only one directory.
  const isNear = task === undefined || !reference.slice(cached.reference.length).includes('/');
  return cached.reference === reference || (cached.isWhole && isNear && reference.startsWith(cached.reference));
}

/**
 * Returns the first matching name of each object, without duplicates. Skips names such as `-y` that would be parsed as
 * flags.
 */
function candidatesOf(known: readonly NamedObject[], reference: string): readonly CompletionCandidate[] {
  const found = new Map<string, CompletionCandidate>();
  for (const { names, description } of known) {
    const value = names.find((name) => name.startsWith(reference) && !name.startsWith('-'));
    if (value !== undefined && !found.has(value)) found.set(value, { value, description });
  }
  return [...found.values()];
}

async function fetchNames(
  { access, kind, reference, masters, task }: EntityCompletionQuery,
  timeoutMs: number,
): Promise<{ readonly known: readonly NamedObject[]; readonly isWhole: boolean }> {
  const { OperatorClient } = await import('../../../client/operator-client.js');
  const client = new OperatorClient({ access, masters });
  // Start the timeout after the import, which can be slow on a busy machine.
  const signal = AbortSignal.timeout(timeoutMs);
  try {
    if (kind === 'SANDBOX_PATHS') {
      const { completeSandboxPaths } = await import('./sandbox-paths.js');
      const paths = await completeSandboxPaths(client, task ?? '', reference, signal);
      return { known: paths.map((path) => ({ names: [path], description: '' })), isWhole: true };
    }
    if (kind === 'PROJECTS' || kind === 'APPS' || kind === 'JOBS' || kind === 'STORAGE_CLASSES') {
      const { fetchWorkloadNames } = await import('../../shared/sessions/services-names.js');
      return { known: await fetchWorkloadNames(client, access, kind, signal), isWhole: true };
    }
    if (kind === 'SECRETS') {
      const secrets = await client.listSecrets({ prefix: reference }, { signal });
      return {
        known: secrets.map(({ name, version }) => ({ names: [name], description: `version ${version}` })),
        isWhole: true,
      };
    }
    if (kind === 'MASTERS') return { known: mastersOf(await client.members({ signal })), isWhole: true };
    const accounts = await accountNames(client, kind, signal);
    if (accounts !== undefined) return { known: accounts, isWhole: true };
    const members = kind === 'MACHINES' ? mastersOf(await client.members({ signal })) : [];
    const sought = kind === 'MACHINES' ? 'AGENTS' : (kind as Findable);
    const { total, matches = [] } = await client.find(
      { kind: sought, reference, limit: LIMIT, complete: true },
      { signal },
    );
    const known = [...members, ...matches.flatMap((match) => knownOf(sought, match))];
    return { known, isWhole: total <= matches.length };
  } finally {
    client.close();
  }
}

type Findable = Exclude<
  EntityCompletionQuery['kind'],
  | 'PROJECTS'
  | 'APPS'
  | 'JOBS'
  | 'MACHINES'
  | 'MASTERS'
  | 'SANDBOX_PATHS'
  | 'SECRETS'
  | 'STORAGE_CLASSES'
  | 'TEAMS'
  | 'USERS'
  | 'TOKENS'
  | 'NODES'
>;

/** Returns the users, teams, tokens or nodes of a secured cluster, or undefined for any other `kind`. */
async function accountNames(
  client: Pick<OperatorClient, 'callExtension'>,
  kind: EntityCompletionQuery['kind'],
  signal: AbortSignal,
): Promise<readonly NamedObject[] | undefined> {
  switch (kind) {
    case 'USERS': {
      const { users = [] } = await client.callExtension({ type: 'LIST_USERS' }, { signal });
      return users.map(({ level, name }) => ({ names: [name], description: level.toLowerCase() }));
    }
    case 'TEAMS': {
      const { teams = [] } = await client.callExtension({ type: 'LIST_TEAMS' }, { signal });
      return teams.map(({ name }) => ({ names: [name], description: '' }));
    }
    case 'TOKENS': {
      const { tokens = [] } = await client.callExtension({ type: 'LIST_TOKENS', list_tokens: {} }, { signal });
      return tokens.map(({ id, join, user = '' }) => ({ names: [id], description: join?.toLowerCase() ?? user }));
    }
    case 'NODES': {
      const { nodes: { nodes = [] } = {} } = await client.callExtension({ type: 'LIST_NODES' }, { signal });
      return nodes.map(({ hostname, id, role }) => ({
        names: hostname === undefined ? [id] : [hostname, id],
        description: role.toLowerCase(),
      }));
    }
    default:
      return undefined;
  }
}

/** Extracts the masters' names from the member list, which any master can provide. */
function mastersOf({ members }: SeenMembers): readonly NamedObject[] {
  return (members.members ?? []).map(({ name, leader, role, raft_address }) => ({
    names: [name],
    description: joined(leader ? 'leader' : role.toLowerCase(), raft_address),
  }));
}

/** Extracts the object of the requested `kind`. A match also contains related objects, such as a task's agent. */
function knownOf(
  kind: EntityCompletionQuery['kind'],
  { task, agent, framework, offer, role }: extension.Response_Match,
): readonly NamedObject[] {
  if (kind === 'TASKS' && task !== undefined) {
    const { task_id, state, name = '' } = task;
    const id = task_id.value;
    const isNamed = name !== '' && name !== id;
    const description = joined(state.replace(/^TASK_/, ''), isNamed ? name : '', agent?.hostname ?? '');
    return [{ names: isNamed ? [id, name] : [id], description }];
  }
  if (kind === 'AGENTS' && agent !== undefined) return [named(agent.agent_id.value, agent.hostname, agent.state)];
  if (kind === 'FRAMEWORKS' && framework !== undefined)
    return [named(framework.framework_id.value, framework.name, framework.state)];
  if (kind === 'OFFERS' && offer !== undefined) return [named(offer.offer_id.value, undefined, `role ${offer.role}`)];
  return kind === 'ROLES' && role !== undefined ? [{ names: [role.name], description: '' }] : [];
}

function named(id: string, name: string | undefined, detail: string): NamedObject {
  return { names: [shortId(id), ...(name === undefined ? [] : [name]), id], description: joined(name ?? '', detail) };
}

function joined(...parts: readonly string[]): string {
  return parts.filter((part) => part !== '').join('  ');
}

/** Returns the cache file for a cluster and kind. It is overwritten by each query, so the cache does not grow. */
function cachePath({ masters, kind }: EntityCompletionQuery, env: EntityCompletionDeps['env']): string {
  const { XDG_CACHE_HOME: given = '' } = env;
  const base = isAbsolute(given) ? given : join(homedir(), '.cache');
  const name = createHash('sha256').update(`${masters}\n${kind}`).digest('hex').slice(0, 16);
  return join(base, 'mesoctl', 'completion', `${name}.json`);
}

function readCache(path: string, nowUnixMs: number): CacheEntry | undefined {
  try {
    const cached = JSON.parse(readFileSync(path, 'utf8')) as CacheEntry;
    const ageMs = nowUnixMs - cached.atUnixMs;
    return ageMs >= 0 && ageMs < CACHE_TTL_MS && Array.isArray(cached.known) ? cached : undefined;
  } catch {
    return undefined;
  }
}

function writeCache(path: string, cached: CacheEntry): void {
  try {
    mkdirSync(join(path, '..'), { recursive: true, mode: 0o700 });
    const fresh = `${path}.${process.pid}`;
    writeFileSync(fresh, JSON.stringify(cached), { mode: 0o600 });
    renameSync(fresh, path);
  } catch {
    // Without a writable cache, completion still works but sends a request per key press.
  }
}
