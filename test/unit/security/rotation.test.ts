/** One authority follows another: what each master does by the records alone, and who is let in meanwhile. */
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { isRejection } from '../../../src/base/rejection.js';
import { systemClock } from '../../../src/base/system/clock.js';
import { fingerprintOfPem } from '../../../src/daemon/master/ca/ca-chain.js';
import { CaManager } from '../../../src/daemon/master/ca/ca-manager.js';
import { encodeNodeRecord } from '../../../src/daemon/master/ca/node-records.js';
import { handleNodeCall, type NodeCallContext } from '../../../src/daemon/master/http/extension/node-calls.js';
import { readKeys } from '../../../src/daemon/security/key-files.js';
import { MasterKeys } from '../../../src/daemon/security/master-keys.js';
import { writeSecurityFile } from '../../../src/daemon/security/security-file.js';
import { createCertificateAuthority, createKey } from '../../../src/security/certificates/certificate.js';
import { crossSignedChainFor } from '../../../src/security/certificates/cross-signing.js';
import { sealKey, unsealKey } from '../../../src/security/certificates/seal.js';
import { verifyNode } from '../../../src/security/certificates/verify-node.js';
import { MemoryRecordBook } from '../../harness/memory-record-book.js';
import { silentLogger } from '../http/fixture.js';

let folder: string;
let records: MemoryRecordBook;
let absent: string[];
let aheadMs: number;
const ends: (() => void)[] = [];

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'mesoctl-rotation-'));
  records = new MemoryRecordBook();
  absent = [];
  aheadMs = 0;
  const authority = createCertificateAuthority({ nowMs: Date.now() });
  writeSecurityFile(join(folder, 'cluster.pem'), { authority, authorities: [authority.certificate] });
});

afterEach(() => {
  for (const end of ends.splice(0)) end();
  rmSync(folder, { recursive: true, force: true });
});

async function master(name: string, securityFile = join(folder, 'cluster.pem')) {
  const config = { workDir: join(folder, name), ip: '127.0.0.1', securityFile };
  const keys = await MasterKeys.open({ config, clock: systemClock });
  const keeper = new CaManager({
    clock: { now: () => ({ ...systemClock.now(), unixMs: Date.now() + aheadMs }) },
    logger: silentLogger,
    keys,
    records,
    absentMasters: async () => absent,
  });
  ends.push(keeper.watch());
  await keeper.settled;
  return { keys, keeper };
}

type Master = Awaited<ReturnType<typeof master>>;

/** Whether `client` believes what `server` shows. */
function believes(client: Master, server: Master): boolean {
  const { authorities } = client.keys.ring.identity;
  const shown = new X509Certificate(server.keys.ring.identity.certificate);
  return !isRejection(verifyNode(shown, { authorities, nowMs: Date.now() }));
}

it('every master follows, and whoever was away is let in until the end of it', async () => {
  const [m1, m2] = [await master('m1'), await master('m2')];
  const [old] = m1.keys.ring.identity.authorities;
  expect(await m1.keeper.rotate()).toBeUndefined();
  await m2.keeper.settled;
  for (const { keys } of [m1, m2]) {
    expect(keys.ring.identity.authorities).toEqual([keys.authorityOfAgents.certificate, old]);
    expect(keys.authority.certificate).toBe(old);
  }
  expect(m2.keys.authorityOfAgents).toEqual(m1.keys.authorityOfAgents);
  // It knows the first authority only, as it has not heard of anything.
  const away = await master('m3');
  expect([believes(away, m1), believes(m1, away)]).toEqual([true, true]);

  expect(await m1.keeper.finish()).toBeUndefined();
  await Promise.all([m2.keeper.settled, away.keeper.settled]);
  for (const each of [m1, m2, away]) {
    expect(each.keys.ring.identity.authorities).toEqual([m1.keys.authorityOfAgents.certificate]);
    expect([believes(each, m1), believes(m1, each)]).toEqual([true, true]);
  }
});

it('older authorities vouch for newer ones to clients, on every master, until one of them is not to be trusted', async () => {
  const [m1, m2] = [await master('m1'), await master('m2')];
  const [first = ''] = m1.keys.ring.identity.authorities;
  const isLed = ({ keys }: Master, authority: string) => {
    const { certificate, ofNewest = certificate, vouchers = [] } = keys.ring.identity;
    const way = crossSignedChainFor(ofNewest, vouchers).map((pem) => new X509Certificate(pem));
    return !isRejection(
      verifyNode(new X509Certificate(ofNewest), { authorities: [authority], nowMs: Date.now(), vouchers: way }),
    );
  };
  const rotate = async (options?: { readonly distrust: boolean }) => {
    await m1.keeper.rotate(options);
    await m2.keeper.settled;
    return m1.keys.authorityOfAgents.certificate;
  };
  const finish = async () => {
    await m1.keeper.finish();
    await m2.keeper.settled;
  };
  const second = await rotate();
  expect([m1, m2].flatMap((each) => [isLed(each, first), isLed(each, second)])).toEqual([true, true, true, true]);
  await finish();
  const third = await rotate();
  await finish();
  for (const each of [m1, m2])
    expect([first, second, third].map((one) => isLed(each, one))).toEqual([true, true, true]);
  expect(m1.keeper.former).toEqual([second, first]);
  // Of a start, before the log is read.
  expect(readKeys(join(folder, 'm1'))?.vouchers).toHaveLength(2);

  const fourth = await rotate({ distrust: true });
  // Clients have until the end of it to hear of the new one.
  for (const each of [m1, m2])
    expect([first, third, fourth].map((one) => isLed(each, one))).toEqual([true, true, false]);
  await finish();
  for (const each of [m1, m2])
    expect([first, third, fourth].map((one) => isLed(each, one))).toEqual([false, false, true]);
  expect(m1.keeper.former).toEqual([]);
});

it('a master that starts again in the middle goes on where it was', async () => {
  const m1 = await master('m1');
  await m1.keeper.rotate();
  for (const end of ends.splice(0)) end();
  const again = await master('m1');
  expect(again.keys.node).toEqual(m1.keys.node);
  expect(again.keys.authorityOfAgents).toEqual(m1.keys.authorityOfAgents);
  for (const end of ends.splice(0)) end();
  // What it hears of only now: the end of that rotation.
  await again.keeper.finish();
  expect((await master('m1')).keys.ring.identity.authorities).toEqual([m1.keys.authorityOfAgents.certificate]);
});

it('there is one at a time, and it does not end while a master would be left out', async () => {
  const { keeper } = await master('m1');
  expect(await keeper.finish()).toMatchObject({ message: 'No rotation is under way' });
  await keeper.rotate();
  expect(await keeper.rotate()).toMatchObject({ code: 'conflict' });
  absent = ['m2'];
  expect(await keeper.finish()).toMatchObject({ message: expect.stringContaining('m2 would be left out') });
});

it('it does not end while a connected agent has a certificate of the old one', async () => {
  const { keeper, keys } = await master('m1');
  const authority = fingerprintOfPem(keys.authority.certificate);
  const agent = { role: 'AGENT', key: 'k', hostname: 'n1' } as const;
  await records.change([
    encodeNodeRecord('n1', { ...agent, authority }),
    { kind: 'agent-owner', id: 'S0', value: Buffer.from('n1') },
  ]);
  const site: NodeCallContext = {
    clock: systemClock,
    nodes: { keeper, keys },
    registry: { records, members: async () => ({ members: [] }) },
    view: () => ({ agents: new Map([['S0', { connected: true }]]) }),
  };
  const finish = () => handleNodeCall(site, { type: 'ROTATE_AUTHORITY', rotate_authority: { finish: true } });
  await keeper.rotate();
  expect(await finish()).toMatchObject({ code: 'conflict', message: expect.stringContaining('n1 would be left out') });
  const next = fingerprintOfPem(keys.authorityOfAgents.certificate);
  await records.change([encodeNodeRecord('n1', { ...agent, authority: next })]);
  expect(await finish()).toMatchObject({ nodes: { authorities: [{ fingerprint: next }] } });
});

it('the newest is the one that was made last, also by a clock that was set back', async () => {
  const { keeper, keys } = await master('m1');
  aheadMs = 3_600_000;
  await keeper.rotate();
  await keeper.finish();
  const before = keys.authority.certificate;
  aheadMs = 0;
  await keeper.rotate();
  expect(keys.authority.certificate).toBe(before);
  await keeper.finish();
  expect(keys.ring.identity.authorities).not.toContain(before);
});

it('a restored cluster with an authority of its own begins a new line', async () => {
  const before = await master('m1');
  await before.keeper.rotate();
  await before.keeper.finish();
  const other = createCertificateAuthority({ nowMs: Date.now() });
  writeSecurityFile(join(folder, 'other.pem'), { authority: other, authorities: [other.certificate] });
  const restored = await master('r1', join(folder, 'other.pem'));
  expect(restored.keys.ring.identity.authorities).toEqual([other.certificate]);
  await restored.keeper.begin();
  expect(records.all('authority').size).toBe(0);
  expect(await restored.keeper.rotate()).toBeUndefined();
});

it('whoever is revoked counts nowhere', async () => {
  const [m1, m2] = [await master('m1'), await master('m2')];
  await records.change([encodeNodeRecord('n1', { role: 'AGENT', key: 'k' })]);
  expect(await m1.keeper.revoke('n2')).toMatchObject({ code: 'not-found' });
  expect(await m1.keeper.revoke('n1')).toBeUndefined();
  await m2.keeper.settled;
  expect(m2.keys.ring.identity.revoked).toEqual(new Set(['n1']));
});

it('the key of the next authority is for whoever has that of the last one', () => {
  const [key, under, other] = [createKey().key, createKey().key, createKey().key];
  const sealed = sealKey(key, under);
  expect(unsealKey(sealed, under)).toBe(key);
  expect(unsealKey(sealed, other)).toBeUndefined();
  sealed[40] = (sealed[40] ?? 0) ^ 1;
  expect(unsealKey(sealed, under)).toBeUndefined();
  expect(unsealKey(sealed.subarray(0, 10), under)).toBeUndefined();
});

it('of nodes it follows what is revoked, not each certificate', async () => {
  const { keeper, keys } = await master('m1');
  const followed = keeper.settled;
  await records.change([encodeNodeRecord('n1', { role: 'AGENT', key: 'k' })]);
  expect(keeper.settled).toBe(followed);
  expect(await keeper.revoke('n1')).toBeUndefined();
  expect(keys.ring.identity.revoked).toEqual(new Set(['n1']));
  // As in a snapshot of an earlier time.
  await records.change([encodeNodeRecord('n1', { role: 'AGENT', key: 'k' })]);
  await keeper.settled;
  expect(keys.ring.identity.revoked).toBeUndefined();
});
