/** A minimal operator API client that does not use the SDK. Every request has a deadline. */
import { until } from '../harness/process.mjs';

export interface OperatorResponse {
  /** HTTP status, or 0 after a timeout or a connection error. */
  readonly status: number;
  readonly body: unknown;
}

export interface MasterAt {
  readonly name: string;
  readonly url: string;
}

interface Read {
  readonly status: number;
  readonly ok: boolean;
  readonly text: string;
}

/**
 * Returns the status and body, or undefined after a timeout or a connection error. The deadline uses its own timer,
 * because `fetch` loses its abort signal when the request is garbage-collected and then waits forever for the body.
 */
async function fetchWithDeadline(
  url: string,
  timeoutMs: number,
  init: Omit<RequestInit, 'signal'> = {},
): Promise<Read | undefined> {
  const abort = new AbortController();
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<undefined>((resolve) => {
    timer = setTimeout(() => {
      resolve(undefined);
      abort.abort();
    }, timeoutMs);
  });
  const answer = fetch(url, { ...init, redirect: 'manual', signal: abort.signal }).then(
    async (response): Promise<Read> => ({ status: response.status, ok: response.ok, text: await response.text() }),
  );
  try {
    return await Promise.race([answer.catch(() => undefined), late]);
  } finally {
    clearTimeout(timer);
  }
}

function posted(call: object): Omit<RequestInit, 'signal'> {
  return {
    method: 'POST',
    headers: { 'Content-Type': 'application/json', Accept: 'application/json' },
    body: JSON.stringify(call),
  };
}

export async function callMaster(url: string, call: object, timeoutMs: number): Promise<OperatorResponse> {
  const answer = await fetchWithDeadline(`${url}/api/v1`, timeoutMs, posted(call));
  if (answer === undefined) return { status: 0, body: undefined };
  const { status, ok, text } = answer;
  return { status, body: ok && text !== '' ? JSON.parse(text) : text };
}

/** Returns a master other than `except` that claims to be the leader. During a partition there may be several. */
export async function findLeader<Master extends MasterAt>(
  masters: readonly Master[],
  except?: Master,
): Promise<Master | undefined> {
  const asked = masters.map(async (master) => {
    if (master === except) return undefined;
    const answer = await fetchWithDeadline(`${master.url}/leader`, 400);
    const isLeader = answer?.ok === true && (JSON.parse(answer.text) as { readonly self: boolean }).self;
    return isLeader ? master : undefined;
  });
  return (await Promise.all(asked)).find((master) => master !== undefined);
}

/** Waits until one of `masters` claims to be the leader. */
export function waitForLeader<Master extends MasterAt>(
  masters: readonly Master[],
  options: Parameters<typeof until>[2] = {},
): Promise<Master> {
  return until('a master leads', () => findLeader(masters), { pollMs: 100, ...options });
}

export function updateWeight(role: string, weight: number): object {
  return { type: 'UPDATE_WEIGHTS', update_weights: { weight_infos: [{ role, weight }] } };
}

/** Extracts the weights by role from a GET_WEIGHTS response. */
export function weightsOf(body: unknown): ReadonlyMap<string, number> {
  const { get_weights: { weight_infos: infos = [] } = {} } = body as {
    readonly get_weights?: { readonly weight_infos?: readonly { readonly role: string; readonly weight: number }[] };
  };
  return new Map(infos.map(({ role, weight }) => [role, weight]));
}

/** Returns the number of active agents in a GET_AGENTS response. */
export function activeAgentsOf(body: unknown): number {
  const { get_agents: { agents = [] } = {} } = body as {
    readonly get_agents?: { readonly agents?: readonly { readonly active: boolean }[] };
  };
  return agents.filter(({ active }) => active).length;
}

export interface Members {
  readonly term: number | string;
  readonly commit_index: number | string;
  readonly members: readonly {
    readonly id: string;
    readonly name: string;
    readonly role: 'VOTER' | 'LEARNER' | 'LEAVING';
    readonly self: boolean;
    readonly connected?: boolean;
    readonly durable_index?: number | string;
  }[];
}

/** Returns one master's view of the Raft membership, or undefined if the request fails. */
export async function membersOf(url: string): Promise<Members | undefined> {
  const answer = await fetchWithDeadline(`${url}/api/mesoctl/v1`, 1_000, posted({ type: 'MEMBERS' }));
  return answer?.ok === true ? (JSON.parse(answer.text) as { readonly members: Members }).members : undefined;
}
