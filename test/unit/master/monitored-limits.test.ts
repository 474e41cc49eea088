/**
 * The rules that all limits share, and the rows of the cluster's certificates. The other rows are tested with their
 * sources, and those of disks in test/containers/filling-disks.test.ts.
 */
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { readNodeRecord } from '../../../src/daemon/master/ca/node-records.js';
import { MasterSecurityComponents } from '../../../src/daemon/master/ca/secured-master.js';
import { listAgentReadings } from '../../../src/daemon/master/problems/limit-problems.js';
import { MasterReadings } from '../../../src/daemon/master/problems/master-readings.js';
import { renderProblems, viewerOfRole } from '../../../src/daemon/master/problems/render.js';
import {
  createKeyPair,
  issueNodeCertificate,
  publicKeyOf,
  validUntilOf,
} from '../../../src/security/certificates/certificate.js';
import type { Problem } from '../../../src/wire/gen/mesoctl-problems.js';
import { MONITORED_LIMITS, type MonitoredLimit, summarizeReadings } from '../../../src/wire/monitored-limits.js';
import { listLimitProblems, listLimitTitles } from '../../harness/limit-problems.js';
import { MemoryRecordStore } from '../../harness/memory-record-store.js';
import { silentLogger as logger } from '../http/fixture.js';

const DAY_MS = 86_400_000;
const DISK = { kind: 'agent-disk', subject: { kind: 'agent', id: 'a1' }, item: '/work', used: 90, limit: 100 };

it('has the rows of the manual', () => {
  const rows = Object.entries<MonitoredLimit>(MONITORED_LIMITS).map(([kind, { format, summary, warnAt }]) => {
    const time = warnAt < 86_400 ? `${warnAt / 60} minutes` : `${warnAt / 86_400} days`;
    return `| \`${kind}\` | ${summary} | ${format ? `${Math.round(100 * warnAt)}%` : time} |\n`;
  });
  expect(readFileSync('docs/reference/problems.md', 'utf8')).toContain(`|---|\n${rows.join('')}\n`);
});

it('keeps one problem open while an amount varies around its threshold', () => {
  let open: Problem[] = [];
  const states = [85, 86, 84, 99, 82, 84].map((used, second) => {
    open = listLimitProblems([{ ...DISK, used }], 1000 * second, open);
    return open.map(({ severity, since }) => `${severity} ${since}`).join();
  });
  expect(states).toEqual(['', 'WARNING 1', 'WARNING 1', 'CRITICAL 1', '', '']);
});

it.each([{ kind: 'of-a-later-release' }, { kind: 'constructor' }, { warn_at: 1 }])(
  'ignores a full disk with %j',
  (fields) => {
    expect(listLimitProblems([{ ...DISK, used: 100, ...fields }])).toEqual([]);
  },
);

it('reports again only after a change of a whole percent', () => {
  expect(new Set([90.1, 90.9, 91.1].map((used) => summarizeReadings([{ ...DISK, used }]))).size).toBe(2);
});

it.each([
  ['shop', 2, true],
  ['ads', 1, false],
])("shows role %s %i problems of shop's volume, and its name: %s", (role, count, isNamed) => {
  const largest = { subject: { kind: 'volume', id: 'pgdata' }, role: 'shop', used: 80 };
  const all = listLimitProblems([
    { ...DISK, largest },
    { ...largest, kind: 'volume', limit: 10 },
  ]);
  const visible = renderProblems(all, viewerOfRole(role));
  expect([visible.length, JSON.stringify(visible[0]).includes('pgdata')]).toEqual([count, isNamed]);
});

it("lists an agent's full disk and overfull volume under its name", () => {
  const volume = { kind: 'volume', subject: { kind: 'volume', id: 'pgdata' }, used: 80, limit: 10 };
  const limitReadings = [{ ...DISK, subject: undefined }, volume];
  const agents = new Map([['A', { id: 'A', info: { hostname: 'db1' }, limitReadings }]]);
  expect(listLimitProblems(listAgentReadings({ agents } as never)).map(({ title }) => title)).toEqual([
    expect.stringMatching(/agent db1 is nearly full/),
    expect.stringMatching(/pgdata.*db1/),
  ]);
});

async function openMaster() {
  const workDir = mkdtempSync(join(tmpdir(), 'mesoctl-limits-'));
  const now = { unixMs: Date.now(), monotonicMs: 0 };
  const records = new MemoryRecordStore();
  const deps = {
    config: { workDir, ip: '127.0.0.1', raftIp: '127.0.0.1', security: 'required', allowedHosts: [], diskWarning: 1 },
    registry: { records, members: async () => ({ members: [] }) },
    ...{ clock: { now: () => now }, logger, isLeading: () => true },
  };
  const secured = (await MasterSecurityComponents.open(deps as never)) as MasterSecurityComponents;
  onTestFinished(async () => {
    secured.close();
    await secured.caManager.settled;
    rmSync(workDir, { recursive: true });
  });
  await secured.caManager.settled;
  return { deps, now, records, secured };
}

it('warns of the CA until it is rotated', async () => {
  const { now, secured } = await openMaster();
  const list = () => listLimitTitles(secured.readLimits([]), now.unixMs);
  now.unixMs += (20 * 365 - 61) * DAY_MS;
  expect(list()).toEqual([]);
  now.unixMs += 2 * DAY_MS;
  expect(list()).toEqual(["WARNING the cluster's CA expires soon"]);
  await secured.caManager.rotate();
  await secured.caManager.finish();
  expect(list()).toEqual([]);
});

it("warns of a connected agent's certificate until it is renewed", async () => {
  const { now, secured } = await openMaster();
  const node = { role: 'agent', id: crypto.randomUUID() } as const;
  const publicKey = publicKeyOf(createKeyPair().key);
  const { authority } = secured.keys;
  const shown = new X509Certificate(issueNodeCertificate({ authority, node, publicKey, names: [], nowMs: now.unixMs }));
  const renew = () => secured.issuer.renew({ request: { public_key: publicKey }, address: '127.0.0.2', shown });
  const list = (connected = true) =>
    listLimitTitles(secured.readLimits([{ id: 'a1', connected, info: { hostname: 'n1' } }]), now.unixMs);
  await renew();
  secured.owners.claim('a1', node.id);
  now.unixMs += 352 * DAY_MS;
  expect([list(), list(false)]).toEqual([['WARNING the certificate of agent n1 expires soon'], []]);
  await renew();
  expect(list()).toEqual([]);
});

it("warns of a master's certificate until it is renewed, and then updates its node record", async () => {
  const { deps, now, records, secured } = await openMaster();
  const readings = new MasterReadings({ ...deps, secured, readRecords: () => [] } as never);
  const list = async () => listLimitTitles(await readings.collect([{ name: 'm1', isSelf: true } as never]), now.unixMs);
  const expectCurrentRecord = () => {
    secured.onLeader(undefined, '127.0.0.1');
    const validUntil = validUntilOf(secured.keys.ring.identity.certificate);
    return expect.poll(() => readNodeRecord(records, secured.keys.node.id)?.valid_until).toBe(validUntil);
  };
  await expectCurrentRecord();
  now.unixMs += 500 * DAY_MS;
  await expect.poll(list).toEqual(['CRITICAL the certificate of master m1 has expired']);
  await secured.keys.renew();
  await expect.poll(list).toEqual([]);
  now.unixMs += DAY_MS;
  await expectCurrentRecord();
});
