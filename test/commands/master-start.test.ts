// Master startup, startup errors and shutdown.
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeEach, describe, expect, test } from 'vitest';
import { getErrorMessage } from '../../src/base/error.js';
import type { MasterConfig } from '../../src/daemon/config/master-config.js';
import { type DialOutcome, dialLink } from '../../src/daemon/link/link-dial.js';
import { type MasterHandle, startMaster } from '../../src/daemon/master/main.js';
import { Framework, LinkedAgent, masterConfig, openHandles, post, sendHttpRequest } from '../e2e/bad-input-fixture.js';
import { CommandHost } from '../e2e/cli-process.js';
import { freePorts } from '../harness/cluster.mjs';
import { silentLogger, until } from '../unit/http/fixture.js';

const commands = new CommandHost();
afterAll(commands.stop);

let scratch = '';
const running: MasterHandle[] = [];

async function start(over: Partial<MasterConfig> = {}, signal?: AbortSignal): Promise<MasterHandle> {
  const config = { ...masterConfig(join(scratch, 'work')), ...over };
  // With `isNew` the master does not wait for members of an earlier cluster to contact it.
  const handle = await startMaster(config, silentLogger, { signal, isNew: !existsSync(config.workDir) });
  running.push(handle);
  return handle;
}

beforeEach(() => {
  scratch = mkdtempSync(join(tmpdir(), 'mesoctl-start-'));
});

afterEach(async () => {
  for (const handle of running.splice(0)) await handle.stop();
  rmSync(scratch, { recursive: true, force: true });
});

describe('master startup errors', () => {
  test.each([
    ['a reachable address without security', { ip: '0.0.0.0', security: 'off' }, 'ADDRESS_NOT_ALLOWED'],
    ['a name as address', { ip: 'localhost' }, 'BAD_INPUT'],
    ['a missing whitelist file', { whitelist: '/no/such/file' }, 'BAD_INPUT'],
    ['invalid minimum allocatable resources', { minAllocatableResources: 'cpus' }, 'BAD_INPUT'],
    ['a ready file in a missing directory', { readyFile: '/no/such/dir/file' }, 'BAD_INPUT'],
    ['an address of another machine', { ip: '192.0.2.1', insecure: true }, 'BAD_INPUT'],
  ] as const)('rejects %s and leaves no socket open', async (_what, over, code) => {
    const before = openHandles();
    await expect(start(over)).rejects.toMatchObject({ code });
    await until('nothing is left open', () => (openHandles().TCPSocketWrap ?? 0) <= (before.TCPSocketWrap ?? 0));
  });

  test('exits with 2 and names the error in invalid ACLs or credentials', async () => {
    const file = join(scratch, 'credentials');
    writeFileSync(file, 'old pw x', { mode: 0o600 });
    const rule = (action: string, object: string) =>
      JSON.stringify({ [action]: [{ principals: { type: 'ANY' }, [object]: { values: ['/state'] } }] });
    const wrong = [
      ['--credentials', file, 'Invalid credential format at line 1'],
      ['--acls', rule('view_flags', 'flags'), 'ACL.ViewFlags type must be either NONE or ANY'],
      ['--acls', rule('get_endpoints', 'paths'), "Path: '/state' is not an authorizable path"],
      ['--acls', rule('run_task', 'users'), 'did you mean "run_tasks"?'],
    ] as const;
    const common = ['master', 'start', '--port', '0', '--work-dir', join(scratch, 'none')];
    for (const [flag, value, message] of wrong) {
      const { status, stderr } = await commands.run([...common, flag, value]);
      expect({ status, stderr }).toEqual({ status: 2, stderr: expect.stringContaining(message) });
    }
  });

  test('names the process that holds a port in use', async () => {
    const first = await start();
    const error = await start({ port: first.address.port, workDir: join(scratch, 'other') }).catch((e: unknown) => e);
    expect(error).toMatchObject({ code: 'PORT_IN_USE' });
    expect(getErrorMessage(error)).toContain(`pid ${process.pid}`);
  });

  test('rejects a work directory in use without disturbing the first master', async () => {
    const first = await start();
    await expect(start()).rejects.toMatchObject({ code: 'WORK_DIR_LOCKED' });
    expect((await sendHttpRequest(first.address.port, { method: 'GET', path: '/state' })).status).toBe(200);
  });

  test('names the file of a damaged registry', async () => {
    await (await start()).stop();
    const file = join(scratch, 'work/registry/registry.sqlite');
    writeFileSync(file, 'not a database, not at all');
    const error = await start().catch((e: unknown) => e);
    expect(error).toMatchObject({ code: 'WORK_DIR_CORRUPT' });
    expect(getErrorMessage(error)).toContain(file);
  });
});

describe('master lifecycle', () => {
  test('holds an agent that connects during bootstrap until it is the leader', async () => {
    const [port = 0] = await freePorts(1);
    const events: string[] = [];
    const onOutcome = (outcome: DialOutcome) => {
      events.push(outcome.kind);
      if (outcome.kind === 'connected') outcome.socket.destroy();
    };
    const info = (_fields: object, message: string) => {
      if (message.startsWith('new work directory')) dialLink(`127.0.0.1:${port}`, { timeoutMs: 60_000 }, onOutcome);
      if (message === 'this master is the leader') events.push('leading');
    };
    running.push(await startMaster({ ...masterConfig(join(scratch, 'work')), port }, { ...silentLogger, info }));
    await until('the response to the agent', () => events.length === 2);
    expect(events).toEqual(['leading', 'connected']);
  });

  test('writes its addresses to the ready file, and removes the file on stop', async () => {
    const readyFile = join(scratch, 'ready.json');
    const handle = await start({ readyFile });
    const ready = JSON.parse(readFileSync(readyFile, 'utf8'));
    expect(ready).toEqual({
      pid: process.pid,
      ip: '127.0.0.1',
      port: handle.address.port,
      url: handle.url,
      id: handle.memberId,
      raftAddress: handle.raftAddress,
    });
    await handle.stop();
    expect(existsSync(readyFile)).toBe(false);
  });

  test('a restart keeps cluster id, agents and frameworks, and has a higher term', async () => {
    const info = async (port: number) =>
      JSON.parse((await post(port, '/api/mesoctl/v1', { type: 'GET_INFO' })).body).info;
    const first = await start();
    const agent = new LinkedAgent(first.address.port, 'cpus:1;mem:64');
    const agentId = await agent.registered();
    const framework = new Framework(first.address.port, { failover_timeout: 600 });
    await framework.waitFor('SUBSCRIBED');
    const frameworkId = framework.id.value;
    const before = await info(first.address.port);
    agent.close();
    await first.stop();
    await until('the stream ended', () => framework.isClosed);
    const second = await start();
    const after = await info(second.address.port);
    expect([after.cluster_id, after.term]).toEqual([before.cluster_id, before.term + 1]);
    const { get_agents: agents } = JSON.parse(
      (await post(second.address.port, '/api/v1', { type: 'GET_AGENTS' })).body,
    );
    expect(agents.recovered_agents.map((each: { id: { value: string } }) => each.id.value)).toEqual([agentId]);
    const state = JSON.parse((await sendHttpRequest(second.address.port, { method: 'GET', path: '/state' })).body);
    expect(state.frameworks.map((each: { id: string; recovered: boolean }) => [each.id, each.recovered])).toEqual([
      [frameworkId, true],
    ]);
    const back = new Framework(second.address.port, { id: { value: frameworkId }, failover_timeout: 600 });
    expect((await back.waitFor('SUBSCRIBED')).subscribed.framework_id.value).toBe(frameworkId);
    back.disconnect();
  });

  test('closes streams and links and frees its port on abort', async () => {
    const abort = new AbortController();
    const [port = 0] = await freePorts(1);
    const handle = await start({ port }, abort.signal);
    const framework = new Framework(port);
    await framework.waitFor('SUBSCRIBED');
    const agent = new LinkedAgent(port, 'cpus:1;mem:64');
    await agent.registered();
    abort.abort();
    await handle.ended;
    await until('the stream ended', () => framework.isClosed);
    agent.close();
    expect(handle.counts()).toEqual({
      connections: 0,
      bodyBytesInFlight: 0,
      pendingRequests: 0,
      streams: 0,
      agentLinks: 0,
    });
    const again = await start({ port });
    expect(again.address.port).toBe(port);
  });

  test('reports WHITELIST as the reason when an agent is not on the whitelist', async () => {
    const whitelist = join(scratch, 'whitelist');
    writeFileSync(whitelist, 'somebody.else\n');
    const { address } = await start({ whitelist });
    const agent = new LinkedAgent(address.port, 'cpus:1;mem:64');
    await agent.registered();
    const why = { type: 'WHY', why: { resources: [{ name: 'cpus', type: 'SCALAR', scalar: { value: 1 } }] } };
    const reply = JSON.parse((await post(address.port, '/api/mesoctl/v1', why)).body);
    expect(reply.why.reasons.map((reason: { code: string }) => reason.code)).toContain('WHITELIST');
    agent.close();
  });
});
