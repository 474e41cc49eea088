/** CA rotation: how each master follows the registry records, and which certificates are trusted meanwhile. */
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { isRejection, reject } from '../../../src/base/rejection.js';
import { systemClock } from '../../../src/base/system/clock.js';
import { readKeys } from '../../../src/daemon/auth/nodes/key-files.js';
import { MasterKeys } from '../../../src/daemon/auth/nodes/master-keys.js';
import { writeSecurityFile } from '../../../src/daemon/auth/nodes/security-file.js';
import { fingerprintOfPem } from '../../../src/daemon/master/ca/ca-chain.js';
import { CaManager } from '../../../src/daemon/master/ca/ca-manager.js';
import { encodeNodeRecord } from '../../../src/daemon/master/ca/node-records.js';
import { handleNodeCall, type NodeCallContext } from '../../../src/daemon/master/http/auth/node-calls.js';
import { createCertificateAuthority, createKeyPair } from '../../../src/security/certificates/certificate.js';
import { crossSignedChainFor } from '../../../src/security/certificates/cross-signing.js';
import { sealKey, unsealKey } from '../../../src/security/certificates/seal.js';
import { verifyNode } from '../../../src/security/certificates/verify-node.js';
import { MemoryRecordStore } from '../../harness/memory-record-store.js';
import { silentLogger } from '../http/fixture.js';

let folder: string;
let records: MemoryRecordStore;
let absent: string[];
let aheadMs: number;
const cleanups: (() => void)[] = [];

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'mesoctl-rotation-'));
  records = new MemoryRecordStore();
  absent = [];
  aheadMs = 0;
  const authority = createCertificateAuthority({ nowMs: Date.now() });
  writeSecurityFile(join(folder, 'cluster.pem'), { authority, authorities: [authority.certificate] });
});

afterEach(() => {
  for (const end of cleanups.splice(0)) end();
  rmSync(folder, { recursive: true, force: true });
});

async function master(name: string, securityFile = join(folder, 'cluster.pem')) {
  const config = { workDir: join(folder, name), ip: '127.0.0.1', securityFile };
  const keys = await MasterKeys.open({ config, clock: systemClock });
  const caManager = new CaManager({
    clock: { now: () => ({ ...systemClock.now(), unixMs: Date.now() + aheadMs }) },
    logger: silentLogger,
    keys,
    records,
    absentMasters: async () => absent,
  });
  cleanups.push(caManager.watch());
  await caManager.settled;
  return { keys, caManager };
}

type Master = Awaited<ReturnType<typeof master>>;

/** Returns whether `client` trusts the certificate of `server`. */
function trusts(client: Master, server: Master): boolean {
  const { authorities } = client.keys.ring.identity;
  const shown = new X509Certificate(server.keys.ring.identity.certificate);
  return !isRejection(verifyNode(shown, { authorities, nowMs: Date.now() }));
}

it('all masters follow a CA rotation, including one that was offline at its start', async () => {
  const [m1, m2] = [await master('m1'), await master('m2')];
  const [old] = m1.keys.ring.identity.authorities;
  expect(await m1.caManager.rotate()).toBeUndefined();
  await m2.caManager.settled;
  for (const { keys } of [m1, m2]) {
    expect(keys.ring.identity.authorities).toEqual([keys.agentCa.certificate, old]);
    expect(keys.authority.certificate).toBe(old);
  }
  expect(m2.keys.agentCa).toEqual(m1.keys.agentCa);
  // This master starts with only the first CA, because it missed the start of the rotation.
  const away = await master('m3');
  expect([trusts(away, m1), trusts(m1, away)]).toEqual([true, true]);

  expect(await m1.caManager.finish()).toBeUndefined();
  await Promise.all([m2.caManager.settled, away.caManager.settled]);
  for (const each of [m1, m2, away]) {
    expect(each.keys.ring.identity.authorities).toEqual([m1.keys.agentCa.certificate]);
    expect([trusts(each, m1), trusts(m1, each)]).toEqual([true, true]);
  }
});

it('old CAs cross-sign new ones on every master, until a rotation distrusts them', async () => {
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
    await m1.caManager.rotate(options);
    await m2.caManager.settled;
    return m1.keys.agentCa.certificate;
  };
  const finish = async () => {
    await m1.caManager.finish();
    await m2.caManager.settled;
  };
  const second = await rotate();
  expect([m1, m2].flatMap((each) => [isLed(each, first), isLed(each, second)])).toEqual([true, true, true, true]);
  await finish();
  const third = await rotate();
  await finish();
  for (const each of [m1, m2])
    expect([first, second, third].map((one) => isLed(each, one))).toEqual([true, true, true]);
  expect(m1.caManager.former).toEqual([second, first]);
  // They are also on disk, for use at startup before the log is read.
  expect(readKeys(join(folder, 'm1'))?.vouchers).toHaveLength(2);

  const fourth = await rotate({ distrust: true });
  // Clients have until the rotation finishes to learn the new CA.
  for (const each of [m1, m2])
    expect([first, third, fourth].map((one) => isLed(each, one))).toEqual([true, true, false]);
  await finish();
  for (const each of [m1, m2])
    expect([first, third, fourth].map((one) => isLed(each, one))).toEqual([false, false, true]);
  expect(m1.caManager.former).toEqual([]);
});

it('a master that restarts during a CA rotation resumes it', async () => {
  const m1 = await master('m1');
  await m1.caManager.rotate();
  for (const end of cleanups.splice(0)) end();
  const again = await master('m1');
  expect(again.keys.node).toEqual(m1.keys.node);
  expect(again.keys.agentCa).toEqual(m1.keys.agentCa);
  for (const end of cleanups.splice(0)) end();
  // The rotation finishes while the master is not watching, so it learns of that at its next start.
  await again.caManager.finish();
  expect((await master('m1')).keys.ring.identity.authorities).toEqual([m1.keys.agentCa.certificate]);
});

it('only one CA rotation runs at a time, and it cannot finish while a master is absent', async () => {
  const { caManager } = await master('m1');
  expect(await caManager.finish()).toMatchObject({ message: 'No CA rotation is in progress' });
  await caManager.rotate();
  expect(await caManager.rotate()).toMatchObject({ code: 'conflict' });
  absent = ['m2'];
  expect(await caManager.finish()).toMatchObject({ message: expect.stringContaining('disconnected (m2)') });
});

it('a CA rotation cannot finish until the secrets are re-encrypted', async () => {
  const { caManager, keys } = await master('m1');
  await caManager.rotate();
  caManager.beforeRetiring(async () => reject('unavailable', 'no quorum'));
  expect(await caManager.finish()).toMatchObject({ message: expect.stringContaining('re-encrypt secrets: no quorum') });
  expect(caManager.active).toEqual([keys.agentCa, keys.authority]);
});

it('a CA rotation cannot finish while a connected agent has a certificate from the old CA', async () => {
  const { caManager, keys } = await master('m1');
  const authority = fingerprintOfPem(keys.authority.certificate);
  const agent = { role: 'AGENT', key: 'k', hostname: 'n1' } as const;
  await records.change([
    encodeNodeRecord('n1', { ...agent, authority }),
    { kind: 'agent-owner', id: 'S0', value: Buffer.from('n1') },
  ]);
  const site: NodeCallContext = {
    clock: systemClock,
    nodes: { caManager, keys },
    registry: { records, members: async () => ({ members: [] }) },
    view: () => ({ agents: new Map([['S0', { connected: true }]]) }),
  };
  const finish = () => handleNodeCall(site, { type: 'ROTATE_AUTHORITY', rotate_authority: { finish: true } });
  await caManager.rotate();
  expect(await finish()).toMatchObject({
    code: 'conflict',
    message: expect.stringContaining('n1 would be locked out'),
  });
  const next = fingerprintOfPem(keys.agentCa.certificate);
  await records.change([encodeNodeRecord('n1', { ...agent, authority: next })]);
  expect(await finish()).toMatchObject({ nodes: { authorities: [{ fingerprint: next }] } });
});

it('CAs stay in creation order even if the clock is set back', async () => {
  const { caManager, keys } = await master('m1');
  aheadMs = 3_600_000;
  await caManager.rotate();
  await caManager.finish();
  const before = keys.authority.certificate;
  aheadMs = 0;
  await caManager.rotate();
  expect(keys.authority.certificate).toBe(before);
  await caManager.finish();
  expect(keys.ring.identity.authorities).not.toContain(before);
});

it('a cluster restored with a different CA discards the old CA records', async () => {
  const before = await master('m1');
  await before.caManager.rotate();
  await before.caManager.finish();
  const other = createCertificateAuthority({ nowMs: Date.now() });
  writeSecurityFile(join(folder, 'other.pem'), { authority: other, authorities: [other.certificate] });
  const restored = await master('r1', join(folder, 'other.pem'));
  expect(restored.keys.ring.identity.authorities).toEqual([other.certificate]);
  await restored.caManager.begin();
  expect(records.all('authority').size).toBe(0);
  expect(await restored.caManager.rotate()).toBeUndefined();
});

it('a revocation reaches other masters, and fails for an unknown node', async () => {
  const [m1, m2] = [await master('m1'), await master('m2')];
  await records.change([encodeNodeRecord('n1', { role: 'AGENT', key: 'k' })]);
  expect(await m1.caManager.revoke('n2')).toMatchObject({ code: 'not-found' });
  expect(await m1.caManager.revoke('n1')).toBeUndefined();
  await m2.caManager.settled;
  expect(m2.keys.ring.identity.revoked).toEqual(new Set(['n1']));
});

it('revokes an agent that has returned after its node record was pruned', async () => {
  const m1 = await master('m1');
  await records.change([{ kind: 'agent-owner', id: 'S0', value: Buffer.from('n1') }]);
  expect(await m1.caManager.revoke('n1')).toBeUndefined();
  expect(m1.keys.ring.identity.revoked).toEqual(new Set(['n1']));
});

it('a sealed CA key opens only with the previous key, and only if it is intact', () => {
  const [key, under, other] = [createKeyPair().key, createKeyPair().key, createKeyPair().key];
  const sealed = sealKey(key, under);
  expect(unsealKey(sealed, under)).toBe(key);
  expect(unsealKey(sealed, other)).toBeUndefined();
  sealed[40] = (sealed[40] ?? 0) ^ 1;
  expect(unsealKey(sealed, under)).toBeUndefined();
  expect(unsealKey(sealed.subarray(0, 10), under)).toBeUndefined();
});

it('CaManager reacts to revocation changes but not to other node records', async () => {
  const { caManager, keys } = await master('m1');
  const followed = caManager.settled;
  await records.change([encodeNodeRecord('n1', { role: 'AGENT', key: 'k' })]);
  expect(caManager.settled).toBe(followed);
  expect(await caManager.revoke('n1')).toBeUndefined();
  expect(keys.ring.identity.revoked).toEqual(new Set(['n1']));
  // Undo the revocation, as an older snapshot would.
  await records.change([encodeNodeRecord('n1', { role: 'AGENT', key: 'k' })]);
  await caManager.settled;
  expect(keys.ring.identity.revoked).toBeUndefined();
});
