/**
 * Issuing and renewing node certificates between agent and master over a real port, with in-memory tokens and records.
 */

import { X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { reject } from '../../../src/base/rejection.js';
import { systemClock } from '../../../src/base/system/clock.js';
import { AgentKeys, type AgentKeysOptions } from '../../../src/daemon/auth/nodes/agent-keys.js';
import { joinCluster } from '../../../src/daemon/auth/nodes/join-cluster.js';
import { loadJoinToken } from '../../../src/daemon/auth/nodes/join-token.js';
import { readKeys, writeKeys } from '../../../src/daemon/auth/nodes/key-files.js';
import { MasterKeys } from '../../../src/daemon/auth/nodes/master-keys.js';
import type { Accounts } from '../../../src/daemon/master/accounts/accounts.js';
import { CertificateIssuer } from '../../../src/daemon/master/ca/certificate-issuer.js';
import { encodeNodeRecord, readNodeRecord, readNodeRecords } from '../../../src/daemon/master/ca/node-records.js';
import { addJoiningRoutes } from '../../../src/daemon/master/http/auth/joining.js';
import { createHostGuard } from '../../../src/http/auth/host-guard.js';
import { Router } from '../../../src/http/router.js';
import { HttpServer } from '../../../src/http/server.js';
import { startHttpRequest } from '../../../src/net/dial.js';
import { createHttpServer, listen } from '../../../src/net/listen.js';
import { SERVICES_CALLER } from '../../../src/security/caller.js';
import {
  computeCaPin,
  createCertificateAuthority,
  createKeyPair,
  issueNodeCertificate,
  publicKeyOf,
} from '../../../src/security/certificates/certificate.js';
import { unverifiedNodeName } from '../../../src/security/certificates/verify-node.js';
import type { NodeRole } from '../../../src/security/identity.js';
import { issueTicket, MASTERS_AUDIENCE } from '../../../src/security/tickets/tickets.js';
import { MemoryRecordStore } from '../../harness/memory-record-store.js';
import { silentLogger } from '../http/fixture.js';

const DAY_MS = 24 * 3_600_000;

/** In-memory join tokens, keyed by their text, each with its remaining uses. */
class FakeTokens implements Pick<Accounts, 'useJoinToken'> {
  readonly seen: string[] = [];
  readonly #left = new Map<string, { role: NodeRole; uses: number; replacesAgent: string | undefined }>();
  #count = 0;

  create(pin: string, role: NodeRole, uses = Number.POSITIVE_INFINITY, replacesAgent?: string): string {
    this.#count += 1;
    const text = `mcj_${String(this.#count).padStart(10, '0')}.${'s'.repeat(43)}.${pin}`;
    this.#left.set(text, { role, uses, replacesAgent });
    return text;
  }

  async useJoinToken(text: string, role: NodeRole) {
    this.seen.push(text);
    const known = this.#left.get(text);
    if (known === undefined) return reject('forbidden', 'the join token expired 3h ago');
    if (known.role !== role) return reject('forbidden', `the join token is for a node of role ${known.role}`);
    if (known.uses === 0) return reject('forbidden', 'the join token is used up');
    known.uses -= 1;
    return { credential: text.slice(4, 14), replacesAgent: known.replacesAgent };
  }
}

let folder: string;
let server: HttpServer;
let master: string;
let keys: MasterKeys;
let records: MemoryRecordStore;
let tokens: FakeTokens;
let expected: string[];
let resolve: (host: string) => Promise<readonly string[]>;
let ends: AbortController;

beforeEach(async () => {
  ends = new AbortController();
  folder = mkdtempSync(join(tmpdir(), 'mesoctl-joining-'));
  const config = { workDir: join(folder, 'master'), ip: '127.0.0.1' };
  keys = await MasterKeys.open({ config, clock: systemClock });
  records = new MemoryRecordStore();
  tokens = new FakeTokens();
  expected = [];
  resolve = async (host) => (host === 'n1.example' ? ['127.0.0.1'] : []);
  const issuer = new CertificateIssuer({
    clock: systemClock,
    keys,
    records,
    accounts: tokens,
    hasMember: async (name) => name === 'm1',
    expectMaster: (name, address) => expected.push(`${name}=${address}`),
    masters: async () => [master],
    resolve: (host) => resolve(host),
  });
  const router = new Router(['master']);
  const leader = () => ({ kind: 'leading', term: 1, clusterId: 'c' }) as const;
  addJoiningRoutes(router, { leader, nodes: { keys, issuer } });
  server = new HttpServer({
    router,
    hostGuard: createHostGuard([]),
    logger: silentLogger,
    secure: { keys: keys.ring, plain: 'taken' },
  });
  const { port } = await server.listen({ ip: '127.0.0.1', port: 0 });
  master = `127.0.0.1:${port}`;
});

afterEach(async () => {
  ends.abort();
  await server.close(0);
  rmSync(folder, { recursive: true, force: true });
});

const pin = () => computeCaPin(keys.authority.certificate);

function openAgent(token?: string, over: Partial<AgentKeysOptions['config']> = {}): Promise<AgentKeys> {
  const config = { workDir: join(folder, 'agent'), masters: [master], token, ...over };
  return AgentKeys.open({ config, clock: systemClock, logger: silentLogger, signal: ends.signal });
}

const idOf = (certificate: string) => unverifiedNodeName(new X509Certificate(certificate))?.id ?? '';

/** Returns those of `names` for which the certificate is valid. */
const namesIn = (certificate: string, names: readonly string[]) =>
  names.filter((name) => new X509Certificate(certificate).checkHost(name) !== undefined);

describe('an agent with a join token', () => {
  it('gets a certificate that both sides persist, and needs no token after a restart', async () => {
    const { ring } = await openAgent(tokens.create(pin(), 'agent', 1), { hostname: 'n1.example' });
    const { certificate, authorities } = ring.identity;
    expect(authorities).toEqual([keys.authority.certificate]);
    const read = new X509Certificate(certificate);
    expect(read.checkIP('127.0.0.1')).toBeDefined();
    expect(read.checkHost('n1.example')).toBeDefined();
    expect(readNodeRecord(records, idOf(certificate))).toMatchObject({ role: 'AGENT', hostname: 'n1.example' });
    // A restart with the same unit file must succeed although the token has expired.
    const again = await openAgent(`mcj_${'x'.repeat(10)}.${'s'.repeat(43)}.${pin()}`);
    expect(again.ring.identity.certificate).toBe(certificate);
    expect(tokens.seen).toHaveLength(1);
    expect(readKeys(join(folder, 'agent'))?.authority).toBeUndefined();
  });

  it('gets the DNS name of agents and its allowed hosts, but no DNS name of the masters', async () => {
    resolve = async () => ['127.0.0.1'];
    const allowedHosts = ['slave.dc1.example', 'Leader.mesos'];
    const { ring } = await openAgent(tokens.create(pin(), 'agent'), { allowedHosts });
    const names = ['slave.mesos', 'slave.dc1.example'];
    expect(namesIn(ring.identity.certificate, [...names, 'leader.mesos'])).toEqual(names);
  });

  it("is not certified for a master's hostname, even in another letter case", async () => {
    await records.change([
      encodeNodeRecord('m1', { role: 'MASTER', key: 'k', hostname: 'n1.example', address: '10.0.0.1' }),
    ]);
    resolve = async () => ['127.0.0.1'];
    const { ring } = await openAgent(tokens.create(pin(), 'agent'), { hostname: 'N1.Example' });
    const read = new X509Certificate(ring.identity.certificate);
    expect([read.checkIP('127.0.0.1'), read.checkHost('n1.example')]).toEqual(['127.0.0.1', undefined]);
  });

  it('gets only the mesoctl.internal name of its own role', async () => {
    resolve = async () => ['127.0.0.1'];
    const { ring } = await openAgent(tokens.create(pin(), 'agent'), { hostname: 'Master.mesoctl.internal' });
    const read = new X509Certificate(ring.identity.certificate);
    const named = ['agent', 'master'].map((role) => read.checkHost(`${role}.mesoctl.internal`));
    expect(named).toEqual(['agent.mesoctl.internal', undefined]);
  });

  it('does not send the token to a master whose CA does not match its pin', async () => {
    const stranger = computeCaPin(createCertificateAuthority({ nowMs: Date.now() }).certificate);
    await expect(openAgent(tokens.create(stranger, 'agent'))).rejects.toMatchObject({ code: 'TLS_UNKNOWN_CA' });
    expect(tokens.seen).toEqual([]);
  });

  it('fails without retrying if the master does not use TLS', async () => {
    const open = createHttpServer({}, (_, response) => void response.end());
    const { port } = await listen(open, { ip: '127.0.0.1', port: 0, backlog: 8 }, () => undefined);
    const joining = openAgent(tokens.create(pin(), 'agent'), { masters: [`127.0.0.1:${port}`] });
    await expect(joining.finally(() => open.close())).rejects.toMatchObject({
      code: 'REFUSED',
      message: expect.stringContaining('does not support TLS'),
    });
    expect(tokens.seen).toEqual([]);
  });

  it('reports an expired token without retrying', async () => {
    await expect(openAgent(`mcj_${'x'.repeat(10)}.${'s'.repeat(43)}.${pin()}`)).rejects.toMatchObject({
      code: 'JOIN_REFUSED',
      message: 'the join token expired 3h ago',
      suggestions: [expect.stringContaining('mesoctl token create --join agent')],
    });
  });

  it.each(['mct_x', 'mcj_short', ''])('rejects the malformed token %j locally', async (token) => {
    expect(() => loadJoinToken({ token })).toThrow(expect.objectContaining({ code: 'BAD_INPUT' }));
  });
});

function request(token: string, kind: 'MASTER' | 'AGENT') {
  return joinCluster({ masters: [master], token: { text: token, pin: pin() }, request: { kind } });
}

describe('a join token', () => {
  it('with one use admits only one of two concurrent nodes', async () => {
    const token = tokens.create(pin(), 'agent', 1);
    const results = await Promise.allSettled([request(token, 'AGENT'), request(token, 'AGENT')]);
    expect(results.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
    expect(readNodeRecords(records).size).toBe(1);
  });

  it('for agents cannot admit a master', async () => {
    const token = tokens.create(pin(), 'agent');
    await expect(request(token, 'MASTER')).rejects.toMatchObject({ code: 'JOIN_REFUSED' });
    expect(readNodeRecords(records).size).toBe(0);
  });

  it('is rejected unchecked if it is sent in plaintext', async () => {
    const [host = '', port] = master.split(':');
    const body = JSON.stringify({ kind: 'MASTER', token: tokens.create(pin(), 'master') });
    const status = await new Promise((resolve, rejectWith) => {
      const asked = startHttpRequest({ host, port: Number(port) }, { method: 'POST', path: '/api/mesoctl/v1/join' });
      asked.on('error', rejectWith).once('response', (response) => resolve(response.resume().statusCode));
      asked.end(body);
    });
    expect([status, tokens.seen]).toEqual([403, []]);
  });

  it('for masters does not add a member again when it rejoins after losing its disk', async () => {
    const token = { text: tokens.create(pin(), 'master'), pin: pin() };
    const rejoin = { kind: 'MASTER', member_name: 'm1', raft_address: '10.0.0.1:5060' } as const;
    const joined = await joinCluster({ masters: [master], token, request: rejoin });
    expect(joined.authority).toEqual(keys.authority);
    expect(expected).toEqual([]);
  });

  it('for masters also delivers the CA key', async () => {
    const token = { text: tokens.create(pin(), 'master'), pin: pin() };
    const asked = { kind: 'MASTER', member_name: 'm2', raft_address: '10.0.0.2:5060' } as const;
    const joined = await joinCluster({ masters: [master], token, request: asked });
    expect(joined.authority).toEqual(keys.authority);
    expect(expected).toEqual(['m2=10.0.0.2:5060']);
    await expect(request(tokens.create(pin(), 'agent'), 'AGENT')).resolves.toMatchObject({ authority: undefined });
  });

  it('can transfer an existing agent id to a new node', async () => {
    const { certificate } = await request(tokens.create(pin(), 'agent', 1, 'agent-7'), 'AGENT');
    expect(Buffer.from(records.get('agent-owner', 'agent-7') ?? []).toString()).toBe(idOf(certificate));
  });
});

/**
 * Writes agent keys with a certificate that was issued `age` days ago and expires in `days` (negative if expired).
 * Returns the node id.
 */
async function agentOf(days: number, authority = keys.authority, age = 365, names = ['slave.mesos']): Promise<string> {
  const { key } = createKeyPair();
  const node = { role: 'agent', id: '5f0c1c9a-9a5e-4d5e-8f43-0a1b2c3d4e5f' } as const;
  const nowMs = Date.now() - age * DAY_MS;
  const certificate = issueNodeCertificate({
    authority,
    publicKey: publicKeyOf(key),
    node,
    names,
    nowMs,
    days: age + days,
  });
  await writeKeys(join(folder, 'agent'), { certificate, key, authorities: [authority.certificate] });
  return node.id;
}

async function until(what: string, holds: () => boolean): Promise<void> {
  const endMs = performance.now() + 60_000;
  while (!holds()) {
    if (performance.now() > endMs) throw new Error(`waited for: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}

describe('a certificate', () => {
  it('is renewed automatically after expiry, with the same node id', async () => {
    const id = await agentOf(-30);
    const before = readKeys(join(folder, 'agent'));
    const { ring } = await openAgent();
    await until('a new certificate', () => ring.identity.certificate !== before?.certificate);
    expect(idOf(ring.identity.certificate)).toBe(id);
    expect(Date.parse(new X509Certificate(ring.identity.certificate).validTo)).toBeGreaterThan(
      Date.now() + 364 * DAY_MS,
    );
    expect(readKeys(join(folder, 'agent'))).toMatchObject({ key: before?.key, certificate: ring.identity.certificate });
  });

  it('of an earlier release, which lacks the DNS name of agents, is renewed at the start', async () => {
    await agentOf(360, keys.authority, 5, []);
    const { ring } = await openAgent();
    await until('the certificate has the name', () => namesIn(ring.identity.certificate, ['slave.mesos']).length === 1);
  });

  it('is renewed at a learned master when the configured one is down', async () => {
    await agentOf(-30);
    const before = readKeys(join(folder, 'agent'));
    const config = { workDir: join(folder, 'agent'), masters: ['127.0.0.1:1'] };
    const masters = () => [...config.masters, master];
    const { ring } = await AgentKeys.open({
      config,
      masters,
      clock: systemClock,
      logger: silentLogger,
      signal: ends.signal,
    });
    await until('a new certificate', () => ring.identity.certificate !== before?.certificate);
  });

  it('that was revoked is not renewed', async () => {
    const id = await agentOf(200);
    const agent = await openAgent();
    await records.change([encodeNodeRecord(id, { role: 'AGENT', key: 'k', revoked_at: 1 })]);
    await expect(agent.renew()).rejects.toMatchObject({
      code: 'JOIN_REFUSED',
      message: expect.stringContaining('revoked'),
    });
  });

  it('that is revoked while it is being renewed stays revoked', async () => {
    const id = await agentOf(200);
    const agent = await openAgent(undefined, { hostname: 'n1.example' });
    resolve = async () => {
      await records.change([encodeNodeRecord(id, { role: 'AGENT', key: 'k', revoked_at: 1 })]);
      return ['127.0.0.1'];
    };
    await expect(agent.renew()).rejects.toMatchObject({ code: 'REFUSED' });
    expect(readNodeRecord(records, id)?.revoked_at).toBe(1);
  });

  it('is issued even if a DNS lookup hangs', async () => {
    resolve = (host) => (host === 'n1.example' ? Promise.resolve(['127.0.0.1']) : new Promise(() => undefined));
    const { ring } = await openAgent(tokens.create(pin(), 'agent'), { hostname: 'n1.example' });
    expect(new X509Certificate(ring.identity.certificate).checkHost('n1.example')).toBeDefined();
  });

  it('is renewed if it is not yet valid', async () => {
    const id = await agentOf(400, keys.authority, -35);
    const before = readKeys(join(folder, 'agent'));
    const { ring } = await openAgent();
    await until('a new certificate', () => ring.identity.certificate !== before?.certificate);
    expect(idOf(ring.identity.certificate)).toBe(id);
  });

  it('from a retired CA is replaced using a join token, with the same node id', async () => {
    const old = createCertificateAuthority({ nowMs: Date.now() - 365 * DAY_MS });
    const id = await agentOf(200, old);
    const { key = '', certificate = '' } = readKeys(join(folder, 'agent')) ?? {};
    await records.change([encodeNodeRecord(id, { role: 'AGENT', key: computeCaPin(certificate) })]);
    const { ring } = await openAgent(tokens.create(pin(), 'agent'));
    expect(idOf(ring.identity.certificate)).toBe(id);
    expect(ring.identity).toMatchObject({ key, authorities: [keys.authority.certificate] });
  });
});

it('the CA certificates are served without authentication', async () => {
  const [host = '', port] = master.split(':');
  const text = await new Promise<string>((resolve, rejectWith) => {
    const trust = { role: 'master', pin: pin() } as const;
    const asked = startHttpRequest({ host, port: Number(port) }, { trust, path: '/api/mesoctl/v1/ca' });
    asked.on('error', rejectWith);
    asked.once('response', async (response) => resolve(Buffer.concat(await response.toArray()).toString()));
    asked.end();
  });
  expect(text).toBe(keys.authority.certificate);
});

describe('the keys of a master', () => {
  it('survive a restart, and are renewed for a new hostname', async () => {
    const config = { workDir: join(folder, 'master'), ip: '127.0.0.1' };
    const same = await MasterKeys.open({ config, clock: systemClock });
    expect([same.isNew, same.node.id]).toEqual([false, keys.node.id]);
    expect(same.ring.identity).toEqual(keys.ring.identity);
    const renamed = await MasterKeys.open({ config: { ...config, hostname: 'm1.example' }, clock: systemClock });
    expect(renamed.node.id).toBe(keys.node.id);
    expect(new X509Certificate(renamed.ring.identity.certificate).checkHost('m1.example')).toBeDefined();
  });

  it('of an earlier release are renewed with the DNS names of masters and the allowed hosts', async () => {
    const workDir = join(folder, 'master');
    const { authority, node } = keys;
    const { authorities, key } = keys.ring.identity;
    const oldNames = [hostname(), 'localhost', '127.0.0.1'];
    const certificate = issueNodeCertificate({
      authority,
      publicKey: publicKeyOf(key),
      node,
      names: oldNames,
      nowMs: Date.now(),
    });
    await writeKeys(workDir, { certificate, key, authorities, authority });
    const names = ['leader.mesos', 'master.mesos', 'master0.mesos', 'master6.mesos', 'marathon.mesos', 'ns1.mesos'];
    const upgraded = await MasterKeys.open({ config: { workDir, ip: '127.0.0.1' }, clock: systemClock });
    expect(namesIn(upgraded.ring.identity.certificate, [...names, 'slave.mesos'])).toEqual(names);
    const allowedHosts = ['leader.dc1.example'];
    const aliased = await MasterKeys.open({ config: { workDir, ip: '127.0.0.1', allowedHosts }, clock: systemClock });
    expect(namesIn(aliased.ring.identity.certificate, allowedHosts)).toEqual(allowedHosts);
  });

  it('fit into a ticket however many hosts are allowed', async () => {
    const allowedHosts = Array.from({ length: 100 }, (_, index) => `${'x'.repeat(50)}.n${index}.example`);
    const config = { workDir: join(folder, 'master'), ip: '127.0.0.1', allowedHosts };
    const { identity } = (await MasterKeys.open({ config, clock: systemClock })).ring;
    const { ticket } = await issueTicket(SERVICES_CALLER, { audience: MASTERS_AUDIENCE, identity, nowMs: Date.now() });
    // A ticket also holds the roles and users that its account is bound to.
    expect(ticket.length).toBeLessThan(2450);
  });

  it('keep a revocation that arrives during renewal', async () => {
    let laterMs = 0;
    const clock = { now: () => ({ ...systemClock.now(), unixMs: Date.now() + laterMs }) };
    const config = { workDir: join(folder, 'later'), ip: '127.0.0.1' };
    const later = await MasterKeys.open({ config, clock });
    laterMs = 300 * DAY_MS;
    await Promise.all([later.follow({ revoked: new Set(['n1']) }), later.renew()]);
    expect(later.ring.identity.revoked).toEqual(new Set(['n1']));
    expect(readKeys(config.workDir)?.certificate).toBe(later.ring.identity.certificate);
  });

  it("cannot be loaded from an agent's work directory", async () => {
    await agentOf(200);
    const config = { workDir: join(folder, 'agent'), ip: '127.0.0.1' };
    await expect(MasterKeys.open({ config, clock: systemClock })).rejects.toMatchObject({ code: 'BAD_INPUT' });
  });
});
