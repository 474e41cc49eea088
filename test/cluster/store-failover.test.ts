// The store of three masters whose leader is killed during writes: a watch resumes on the next leader and misses no final value.
import { afterAll, beforeAll, expect, test } from 'vitest';
import { MesoError } from '../../src/base/error.js';
import { OperatorClient } from '../../src/client/operator-client.js';
import { Store } from '../../src/client/store.js';
import { type Cluster, type Daemon, startCluster } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';

let cluster: Cluster;
let client: OperatorClient;
let store: Store;
beforeAll(async () => {
  cluster = await startCluster({ agents: 0, masters: 3 });
  const masters = cluster.masters.map(({ address }) => address).join();
  client = new OperatorClient({ masters });
  store = new Store({ masters, namespace: 'n' });
});
afterAll(async () => {
  store?.close();
  client?.close();
  await cluster?.stop();
});

async function leader(): Promise<Daemon> {
  const { members } = await client.members();
  const port = members.leader?.address?.port ?? members.leader?.port;
  const found = cluster.masters.find((master) => master.port === port);
  if (found === undefined) throw new Error('no master leads');
  return found;
}

test("a store watch resumes after the leader is killed, and delivers each key's final value in revision order", async () => {
  const stop = new AbortController();
  const seen = new Map<string, { readonly revision: number; readonly value: string | undefined }>();
  const olds: string[] = [];
  let losses = 0;
  const watching = (async () => {
    let told = new Set<string>();
    let isPicture = true;
    for await (const event of store.watch('k/', stop.signal)) {
      if (event.type === 'DISCONNECTED') {
        losses += 1;
        told = new Set();
        isPicture = true;
      } else if (event.type === 'SNAPSHOT_END') {
        isPicture = false;
        for (const key of seen.keys()) if (!told.has(key)) seen.delete(key);
      } else
        for (const { key, revision, value } of event.entries) {
          if (revision < (seen.get(key)?.revision ?? 0)) olds.push(key);
          if (isPicture) told.add(key);
          seen.set(key, { revision, value: value && Buffer.from(value).toString() });
        }
    }
  })();
  let isOver = false;
  const writers = Array.from({ length: 4 }, async (_, writer) => {
    for (let i = 0; !isOver; i++) {
      const value = i % 7 === 6 ? undefined : Buffer.from(`${writer}.${i}`);
      await store.write([{ key: `k/${writer}/${i % 10}`, value }]).catch((error: unknown) => {
        // A failed write may still have been applied, so only the final content of the store is compared.
        if (!(error instanceof MesoError)) throw error;
      });
    }
  });
  await until('it is written', () => seen.size > 10, { explain: () => cluster.logs() });
  await (await leader()).kill();
  await until('the watch has lost its master', () => losses > 0, { explain: () => cluster.logs() });
  const before = Math.max(...Array.from(seen.values(), ({ revision }) => revision));
  const isNewer = () => Math.max(...Array.from(seen.values(), ({ revision }) => revision)) > before + 20;
  await until('another master sends changes', isNewer, { explain: () => cluster.logs() });
  isOver = true;
  await Promise.all(writers);
  const stored: unknown[] = [];
  for await (const { key, revision, value } of store.list('k/'))
    stored.push([key, revision, Buffer.from(value).toString()]);
  const shown = () =>
    Array.from(seen, ([key, { revision, value }]) => [key, revision, value])
      .filter(([, , value]) => value !== undefined)
      .sort(([a], [b]) => (String(a) < String(b) ? -1 : 1));
  await until('the watch is where the store is', () => JSON.stringify(shown()) === JSON.stringify(stored), {
    explain: () => JSON.stringify([shown(), stored]),
  });
  expect(olds).toEqual([]);
  stop.abort();
  await watching;
});

test('the store accepts writes after a power loss from which only two of three masters return', async () => {
  const write = (key: string) => store.write([{ key, value: Buffer.from('v') }]);
  await write('before');
  await Promise.all(cluster.masters.map((master) => master.kill()));
  await Promise.all(cluster.masters.slice(0, 2).map((master) => master.restart()));
  await until('a master leads', () => leader().catch(() => undefined), { explain: () => cluster.logs() });
  await write('after');
  expect(await store.read(['before', 'after'])).toHaveLength(2);
});
