/**
 * An agent of a secured cluster. Executors written for Mesos, which support neither TLS nor tokens, run there
 * unchanged.
 */
import { spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type Access, type mesos, takeScalars } from '../../src/client/index.js';
import { readKeys, writeKeys } from '../../src/daemon/auth/nodes/key-files.js';
import { issueNodeCertificate, publicKeyOf } from '../../src/security/certificates/certificate.js';
import { unverifiedNodeName } from '../../src/security/certificates/verify-node.js';
import { present } from '../e2e/agent-fixture.js';
import { SdkScheduler } from '../e2e/sdk-scheduler.js';
import { cleanEnvironment, type Daemon } from '../harness/cluster.mjs';
import { mesoctlPath } from '../harness/process.mjs';
import { SecuredCluster } from '../harness/secured-cluster.js';

const PROGRAM = join(import.meta.dirname, '../../examples/javascript/many-tasks-executor.mjs');

describe('on a secured agent', () => {
  let cluster: SecuredCluster;
  let fw: Access;
  let scheduler: SdkScheduler;

  beforeAll(async () => {
    cluster = await SecuredCluster.start();
    fw = await cluster.accessOf({ name: 'fw', level: 'FRAMEWORK' });
    scheduler = new SdkScheduler(cluster.master.address, 'secured', fw);
  });
  afterAll(async () => {
    scheduler?.client.close();
    await cluster?.stop();
  });

  async function launch(task: Partial<mesos.TaskInfo> & { readonly name: string }): Promise<mesos.AgentID> {
    const offer = await scheduler.takeOffer();
    const resources = present(takeScalars(offer.resources ?? [], { cpus: 0.1, mem: 32 }));
    const info = { task_id: { value: task.name }, agent_id: offer.agent_id, resources, ...task };
    await scheduler.client.launch([offer.id], [info], { refuse_seconds: 0 });
    return offer.agent_id;
  }

  it('a command task runs', async () => {
    await launch({ name: 'command', command: { value: 'true' } });
    await scheduler.reaches('command', 'TASK_FINISHED');
  });

  /**
   * Expires the agent's certificate, as after more than a year of downtime. Its join token has expired too, because a
   * unit file may keep the old one indefinitely.
   */
  async function letCertificateEnd({ workDir }: Daemon): Promise<void> {
    const keys = present(readKeys(workDir));
    const node = present(unverifiedNodeName(new X509Certificate(keys.certificate)));
    const authority = present(readKeys(cluster.master.workDir)?.authority);
    const nowMs = Date.now() - 400 * 86_400_000;
    const certificate = issueNodeCertificate({
      authority,
      publicKey: publicKeyOf(keys.key),
      node,
      names: [],
      nowMs,
      days: 365,
    });
    await writeKeys(workDir, { ...keys, certificate });
    const create_token = { join: 'AGENT' as const, ttl_seconds: 0.001 };
    const { created_token } = await cluster.administer({ type: 'CREATE_TOKEN', create_token });
    writeFileSync(cluster.tokenFile, present(created_token).secret);
  }

  it('an executor reconnects to its agent after the agent has renewed an expired certificate', async () => {
    const executor = {
      executor_id: { value: 'many' },
      command: { value: `exec ${process.execPath} ${basename(PROGRAM)}`, uris: [{ value: PROGRAM }] },
    };
    await launch({ name: 'first', executor, data: Buffer.from('sleep 1000') });
    await scheduler.reaches('first', 'TASK_RUNNING');
    const agent = present(cluster.daemons.agents[0]);
    await agent.kill();
    await letCertificateEnd(agent);
    await agent.restart();
    const second = await launch({ name: 'second', executor, data: Buffer.from('exit 0') });
    expect(second).toEqual(scheduler.statuses('first')[0]?.agent_id);
    const { validTo } = new X509Certificate(present(readKeys(agent.workDir)).certificate);
    expect(Date.parse(validTo)).toBeGreaterThan(Date.now());
    await scheduler.reaches('second', 'TASK_FINISHED');
    // The update is repeated if its acknowledgement was still in flight.
    expect(new Set(scheduler.statuses('first').map(({ state }) => state))).toEqual(new Set(['TASK_RUNNING']));
  });

  describe('a ticket', () => {
    const [ann, vic] = [
      { principal: 'ann', level: 'operate' as const },
      { principal: 'vic', level: 'view' as const },
    ];
    const read = async (ticket: string) => {
      const [agent] = cluster.daemons.agents;
      const { container_status } = present(scheduler.statuses('first')[0]);
      const executor = `/frameworks/${scheduler.client.frameworkId?.value}/executors/many`;
      const path = `${executor}/runs/${container_status?.container_id?.value}/stdout`;
      const body = { type: 'READ_FILE', read_file: { path, offset: 0 } };
      return cluster.ask(present(agent), '/api/v1', { authorization: `Bearer ${ticket}`, body });
    };
    let agentId: string;
    beforeAll(async () => {
      // The agent revokes the tickets of accounts that do not exist.
      await cluster.accessOf({ name: 'ann', level: 'OPERATE' });
      await cluster.accessOf({ name: 'vic', level: 'VIEW' });
      agentId = present(scheduler.statuses('first')[0]?.agent_id).value;
    });

    it('grants sandbox access according to the level of its holder', async () => {
      expect(await read(await cluster.ticket(vic, agentId))).toMatchObject({ status: 403, text: '403 Forbidden.' });
      expect(await read(await cluster.ticket(ann, agentId))).toMatchObject({ status: 200 });
    });

    it("has its principal recorded in the agent's audit log", async () => {
      const { workDir } = present(cluster.daemons.agents[0]);
      await expect
        .poll(() => readFileSync(join(workDir, 'audit.log'), 'utf8'), { timeout: 20_000 })
        .toMatch(/"principal":"vic".*"outcome":"denied"(?:.|\n)*"principal":"ann".*"outcome":"ok"/);
    });

    it('is rejected if it is for another agent, five minutes old, or signed by an agent', async () => {
      const over = Date.now() - 301_000;
      const byAgent = cluster.ticket(ann, agentId, { signer: present(cluster.daemons.agents[0]) });
      const tickets = [cluster.ticket(ann, 'another'), cluster.ticket(ann, agentId, { nowMs: over }), byAgent];
      for (const ticket of await Promise.all(tickets)) {
        const { headers, status } = await read(ticket);
        expect([status, headers['www-authenticate']]).toEqual([401, expect.stringContaining('error="invalid_token"')]);
      }
    });
  });

  it('plaintext requests from outside containers get 400, and anonymous ones get 401', async () => {
    const agent = present(cluster.daemons.agents[0]);
    const subscribe = { type: 'SUBSCRIBE', framework_id: { value: 'f' }, executor_id: { value: 'e' }, subscribe: {} };
    for (const body of [undefined, subscribe]) {
      const path = body === undefined ? '/state' : '/api/v1/executor';
      const plain = await cluster.ask(agent, path, { body, plain: true });
      expect(plain).toMatchObject({ status: 400, text: 'This port speaks HTTPS' });
      expect(await cluster.ask(agent, path, { body })).toMatchObject({ status: 401, text: '401 Unauthorized.' });
    }
    const { headers } = await cluster.ask(agent, '/api/v1/executor', { body: subscribe });
    expect(headers['www-authenticate']).toContain('Bearer realm="mesos-agent-executor"');
  });

  describe('commands', () => {
    let env: Record<string, string>;
    const mesoctl = (...args: readonly string[]) => {
      const ran = spawnSync(mesoctlPath, args, { env: cleanEnvironment(env), encoding: 'utf8', timeout: 60_000 });
      return { status: ran.status, stdout: ran.stdout, stderr: ran.stderr };
    };

    beforeAll(async () => {
      // This scheduler holds all offers.
      await scheduler.client.teardown();
      const { authorization } = await cluster.accessOf({ name: 'ops', level: 'OPERATE' });
      const tokenFile = join(cluster.daemons.scratchDir, 'ops.token');
      writeFileSync(tokenFile, present(authorization?.()).replace('Bearer ', ''), { mode: 0o600 });
      const caFile = join(cluster.master.workDir, 'security/ca.pem');
      env = { MESOCTL_MASTER: cluster.master.address, MESOCTL_TOKEN_FILE: tokenFile, MESOCTL_CA_FILE: caFile };
    });

    it('launch a task, follow its output, and read it again', () => {
      const launched = mesoctl('task', 'launch', '--name', 'greeter', '--', 'echo', 'hello');
      expect(launched).toMatchObject({ status: 0, stdout: 'hello\n' });
      expect(mesoctl('task', 'logs', 'greeter')).toMatchObject({ status: 0, stdout: 'hello\n' });
      expect(mesoctl('task', 'files', 'greeter').stdout).toContain('stdout');
    });

    it('query the agent directly in image list and agent show', () => {
      expect(mesoctl('image', 'list')).toMatchObject({ status: 0 });
      const [agent] = JSON.parse(mesoctl('agent', 'list', '--json').stdout);
      expect(mesoctl('agent', 'show', '--json', agent.id)).toMatchObject({ status: 0 });
    });
  });
});
