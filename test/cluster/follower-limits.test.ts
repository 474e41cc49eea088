/** The leader learns of the disks of the other masters, and of the tokens that are used there. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { writeSecurityFile } from '../../src/daemon/auth/nodes/security-file.js';
import { startMaster } from '../../src/daemon/master/main.js';
import { createCertificateAuthority } from '../../src/security/certificates/certificate.js';
import { masterConfig } from '../e2e/bad-input-fixture.js';
import { SecuredAddress } from '../e2e/secured-fixture.js';
import { freePorts } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import { silentLogger } from '../unit/http/fixture.js';

test.for(['required', 'optional'] as const)(
  "lists each master's disk, and renews a token that only one master sees, with security %s",
  async (security) => {
    const scratch = mkdtempSync(join(tmpdir(), 'mesoctl-follower-limits-'));
    onTestFinished(() => rmSync(scratch, { recursive: true, force: true }));
    const authority = createCertificateAuthority({ nowMs: Date.now() });
    const securityFile = join(scratch, 'cluster.pem');
    writeSecurityFile(securityFile, { authority, authorities: [authority.certificate] });
    const [one = 0, two = 0] = await freePorts(2);
    const peers = [one, two].map((port, i) => ({ name: `m${i + 1}`, address: `127.0.0.1:${port}` }));
    const start = async (name: string, raftPort: number) => {
      const config = { ...masterConfig(join(scratch, name)), name, raftPort, peers, securityFile, diskWarning: 0 };
      const master = await startMaster({ ...config, security }, silentLogger, { isNew: true });
      onTestFinished(() => master.stop());
      return new SecuredAddress(master, config.workDir);
    };
    const masters = await Promise.all([start('m1', one), start('m2', two)]);
    const root = await masters[0].admin();
    onTestFinished(() => root.close());
    await until('a leader is elected', () => root.callExtension({ type: 'LIST_NODES' }).catch(() => undefined));
    await root.callExtension({ type: 'SET_USER', set_user: { name: 'ingress', create: true, level: 'VIEW' } });
    const create = (ttl_seconds: number) =>
      root.callExtension({ type: 'CREATE_TOKEN', create_token: { user: 'ingress', renewable: true, ttl_seconds } });
    await expect(create(0)).rejects.toThrow('at least a minute');

    const renewAt = async (master: SecuredAddress) => {
      const { secret, token } = (await create(60)).created_token ?? {};
      const headers = { Authorization: `Bearer ${secret}` };
      const readExpiry = async () => {
        await master.ask('GET', '/flags', headers);
        const { tokens } = await root.callExtension({ type: 'LIST_TOKENS', list_tokens: {} });
        return tokens?.find(({ id }) => id === token?.id)?.expires_at;
      };
      await expect.poll(readExpiry, { interval: 500 }).toBeGreaterThan(Number(token?.expires_at));
      expect((await master.ask('GET', '/api/mesoctl/v1/readings', headers)).status).toBe(401);
    };
    await Promise.all(masters.map(renewAt));

    const listFull = async () => {
      const { problems } = await root.callExtension({ type: 'LIST_PROBLEMS' });
      return problems?.problems
        ?.flatMap(({ id, subject }) => (id.startsWith('limit/master-disk') ? subject.id : []))
        .sort();
    };
    await expect.poll(listFull).toEqual(['m1', 'm2']);
  },
);
