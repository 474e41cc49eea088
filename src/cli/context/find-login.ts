/** Which context knows a master by its authority: that of a login there. */
import { isRejection } from '../../base/rejection.js';
import { type Address, formatAddress } from '../../net/address.js';
import { loadContexts } from './choose-cluster.js';
import { type Context, parseContext } from './contexts.js';
import { allMastersOf } from './stored-masters.js';

/** The one in use, else the first of the file. */
export async function findLogin(masters: readonly Address[], env: NodeJS.ProcessEnv): Promise<Context | undefined> {
  const { current, entries } = await loadContexts(env);
  const wanted = new Set(masters.map(formatAddress));
  const found = [...entries].flatMap(([name, value]) => {
    const context = parseContext(name, value);
    if (isRejection(context) || context.ca === undefined) return [];
    return allMastersOf(context, env).some((master) => wanted.has(formatAddress(master))) ? [context] : [];
  });
  return found.find(({ name }) => name === current) ?? found[0];
}
