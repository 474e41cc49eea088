/** Finds the context that stores the CA for a given master from an earlier login. */
import { isRejection } from '../../base/rejection.js';
import { type Address, formatAddress } from '../../net/address.js';
import { loadContexts } from './choose-cluster.js';
import { type ClusterContext, parseContext } from './contexts.js';
import { listKnownMasters } from './stored-masters.js';

/** Returns the current context if it matches, and otherwise the first match in the file. */
export async function findLoggedInContext(
  masters: readonly Address[],
  env: NodeJS.ProcessEnv,
): Promise<ClusterContext | undefined> {
  const { current, entries } = await loadContexts(env);
  const wanted = new Set(masters.map(formatAddress));
  const found = [...entries].flatMap(([name, value]) => {
    const context = parseContext(name, value);
    if (isRejection(context) || context.ca === undefined) return [];
    return listKnownMasters(context, env).some((master) => wanted.has(formatAddress(master))) ? [context] : [];
  });
  return found.find(({ name }) => name === current) ?? found[0];
}
