/**
 * Lets `--where hostname` take a machine's own name, as the commands for agents do. Schedulers know only the hostname
 * that an agent advertises, which is its address by default, so `hostname!=node-3` would otherwise exclude nothing.
 */

import { invalidFlagError } from '../../../../base/flags/bad-flag.js';
import { isRejection } from '../../../../base/rejection.js';
import { parseConstraint, splitConstraints } from '../../../../views/explain/placement-query.js';
import { parseMachineName } from '../../../../wire/machine-name.js';
import type { ClusterClient } from '../../../shared/sessions/session.js';

const LOOKUP_TIMEOUT_MS = 10_000;
const MAX_AGENTS = 100;

/** Returns the conditions with each machine's name replaced by the hostnames of its agents. Throws BAD_INPUT. */
export async function resolveMachineNames(
  where: readonly string[] | undefined,
  client: Pick<ClusterClient, 'find'>,
): Promise<readonly string[] | undefined> {
  const resolve = async (text: string): Promise<readonly string[]> => {
    const condition = parseConstraint(text);
    if (isRejection(condition) || condition.name !== 'hostname') return [text];
    const { text_equals: equals, text_not_equals: differs } = condition.predicate;
    const hosts = await findHostsOfMachine((equals ?? differs)?.value, client);
    if (equals !== undefined && hosts.length > 1)
      throw invalidFlagError('--where', `several agents are named ${equals.value}: use one of ${hosts.join(', ')}`);
    return hosts.length === 0 ? [text] : hosts.map((host) => `hostname${equals === undefined ? '!=' : '='}${host}`);
  };
  return where && (await Promise.all(where.flatMap(splitConstraints).map(resolve))).flat();
}

/** Returns none if an agent advertises the name itself, or if no master responds, as with only `--services`. */
async function findHostsOfMachine(name: string | undefined, client: Pick<ClusterClient, 'find'>): Promise<string[]> {
  const machine = parseMachineName(name);
  if (machine === undefined) return [];
  const found = await client
    .find({ kind: 'AGENTS', reference: machine, limit: MAX_AGENTS }, { signal: AbortSignal.timeout(LOOKUP_TIMEOUT_MS) })
    .catch(() => undefined);
  const agents = (found?.matches ?? []).flatMap(({ agent }) => agent ?? []);
  if (agents.some(({ hostname }) => hostname === name)) return [];
  return [...new Set(agents.flatMap(({ hostname, machine_name }) => (machine_name === machine && hostname) || []))];
}
