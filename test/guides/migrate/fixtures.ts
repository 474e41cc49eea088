/** What the migration guides take for granted: the servers of the old cluster, and the results of their recipes. */
import { once } from 'node:events';
import { appendFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { CLIENTS } from '../../failover/network.js';
import { readShellBlocks } from '../../frameworks/recipe.js';
import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';
import type { Lab } from '../harness/lab.js';

/** Serves JSON documents by their paths. `address` is the HOST:PORT under which the machines reach them. */
export async function serveDocuments(lab: Lab, address: string, documents: Record<string, unknown>): Promise<void> {
  const [host, port] = address.split(':');
  const ip = lab.network.ipOf(CLIENTS);
  appendFileSync(join(lab.scratchDir, 'hosts'), `${ip} ${host}\n`);
  const server = createServer(({ url = '' }, response) => {
    const document = documents[url.replace(/\?.*/, '')];
    response.writeHead(document === undefined ? 404 : 200, { 'Content-Type': 'application/json' });
    response.end(`${JSON.stringify(document ?? {}, null, 2)}\n`);
  });
  await once(server.listen(Number(port), ip), 'listening');
  lab.defer(() => server.close().closeAllConnections());
}

/** Saves a script in m1's home directory, where `RUN_RECIPE` runs it. */
export function saveRecipe(lab: Lab, script: string | undefined): void {
  if (script === undefined) throw new Error('The page lacks the shell block that creates the account.');
  writeFileSync(join(lab.machine('m1').home, 'recipe.sh'), script);
}

export const RUN_RECIPE = `${ONE_MACHINE}\n$ . ./recipe.sh`;

/** Tests a guide whose last two shell blocks create an account and start a proxy. The framework itself is not run. */
export function testProxyGuide(page: string): void {
  const [account, start = ''] = readShellBlocks(page).slice(-2);
  const [proxy = ''] = start.split('\n');
  testGuide(`migrate/${page}`, {
    prepare: (lab) => saveRecipe(lab, account),
    setup: `${RUN_RECIPE}\n$ ${proxy.replace(/&$/, '>proxy.log 2>&1 &')}`,
  });
}
