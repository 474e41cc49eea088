import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { MesoError } from '../../../../src/base/error.js';
import { isRejection } from '../../../../src/base/rejection.js';
import { pause } from '../../../../src/base/system/pause.js';
import { AgentClient } from '../../../../src/client/agent-client.js';
import { CommandDispatcher, type CommandDispatcherOptions } from '../../../../src/views/control/command-dispatcher.js';
import type { EntityDetailState, LogState } from '../../../../src/views/control/ui-commands.js';
import type { ClusterModel } from '../../../../src/views/model/cluster-model.js';
import { createClusterModel } from '../../../../src/views/model/stream-model.js';
import { decodeProtobuf, encodeProtobuf } from '../../../../src/wire/codec.js';
import * as agent from '../../../../src/wire/gen/agent.js';
import type * as api from '../../../../src/wire/gen/mesoctl-api.js';
import { until } from '../../../harness/process.mjs';

const NOW_MS = 1_800_000_000_000;
const FRAMEWORK = 'f-1';
const closers: (() => void)[] = [];

afterEach(() => {
  for (const close of closers.splice(0)) close();
});

/** Starts a fake agent that responds with `answer`, or with 404 if that returns undefined. */
async function startAgent(answer: (call: agent.Call) => agent.Response | undefined): Promise<number> {
  const server = createServer((request, response) => {
    const chunks: Buffer[] = [];
    request.on('data', (chunk: Buffer) => chunks.push(chunk));
    request.on('end', () => {
      const call = decodeProtobuf(agent.Call, Buffer.concat(chunks));
      const said = isRejection(call) ? undefined : answer(call);
      if (said === undefined) response.writeHead(404).end('no such file');
      else
        response.writeHead(200, { 'Content-Type': 'application/x-protobuf' }).end(encodeProtobuf(agent.Response, said));
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  closers.push(() => {
    server.closeAllConnections();
    server.close();
  });
  return (server.address() as AddressInfo).port;
}

function serveSandbox(files: Readonly<Record<string, string>>, taskId = 'web.1'): Promise<number> {
  return startAgent(({ type, read_file, list_files }) => {
    if (type === 'LIST_FILES' && list_files?.path.endsWith(`/executors/${taskId}/runs/latest`) === true)
      return {
        type,
        list_files: {
          file_infos: Object.entries(files).map(([name, text]) => ({
            path: `${list_files.path}/${name}`,
            size: text.length,
          })),
        },
      };
    if (type !== 'READ_FILE') return undefined;
    const text = files[read_file?.path.split('/').at(-1) ?? ''] ?? '';
    const data = Buffer.from(text).subarray(Number(read_file?.offset ?? 0));
    return { type, read_file: { size: text.length, data } };
  });
}

/** One framework with task `web.1` on one agent. */
function modelOf(agentPort: number, more: Partial<api.Task> = {}): ClusterModel {
  const model = createClusterModel();
  const time = NOW_MS / 1000;
  const info = {
    cluster_id: 'c',
    term: 1,
    master_info: { id: 'm', ip: 1, port: 5050, hostname: 'm1' },
    api_version: 1,
    cluster_name: 'prod',
  };
  const task: api.Task = {
    framework_id: { value: FRAMEWORK },
    task_id: { value: 'web.1' },
    agent_id: { value: 'a-1' },
    state: 'TASK_RUNNING',
    since: time - 60,
    ...more,
  };
  const events: api.Event[] = [
    { type: 'SUBSCRIBED', time, subscribed: { info, heartbeat_interval_seconds: 1 } },
    {
      type: 'SNAPSHOT',
      time,
      snapshot: {
        agents: [{ agent_id: { value: 'a-1' }, state: 'ACTIVE', hostname: 'node-1', ip: '127.0.0.1', port: agentPort }],
        frameworks: [
          {
            framework_id: { value: FRAMEWORK },
            state: 'ACTIVE',
            name: 'shop',
            roles: ['web', 'idle'],
            suppressed_roles: ['idle'],
          },
        ],
        tasks: [task],
        roles: [{ name: 'web' }],
      },
    },
    { type: 'SNAPSHOT_END', time },
  ];
  for (const event of events) model.apply(event, NOW_MS);
  return model;
}

function open(model: ClusterModel, client: Partial<CommandDispatcherOptions['client']> = {}, services?: object) {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-test-'));
  const over = new AbortController();
  closers.push(() => {
    over.abort();
    rmSync(directory, { recursive: true, force: true });
  });
  const results = {
    actions: [] as { ok: boolean; text: string }[],
    details: [] as EntityDetailState[],
    why: [] as (readonly string[])[],
    logs: [] as LogState[],
    reconnects: 0,
  };
  const dispatcher = new CommandDispatcher({
    client: client as CommandDispatcherOptions['client'],
    model,
    ui: {
      onActionDone: (outcome) => results.actions.push(outcome),
      onDetail: (_table, _key, detail) => results.details.push(detail),
      onAppUsage: () => {},
      onAgentPreview: () => {},
      onDrain: () => {},
      onWorkloadsFound: () => {},
      onWhy: (_table, _key, lines) => results.why.push(lines),
      onLog: (state) => results.logs.push(state),
    },
    connectServices: (async () => services) as CommandDispatcherOptions['connectServices'],
    connect: (agent) => new AgentClient({ agent }),
    clock: { unixMs: () => NOW_MS, pause },
    onResult: () => undefined,
    reconnect: () => {
      results.reconnects += 1;
    },
    save: (name, text) => writeFile(join(directory, name), text, { flag: 'wx' }),
    openShell: ({ taskId }) => Promise.resolve(`the shell in ${taskId} ended`),
    signal: over.signal,
  });
  return { dispatcher, results, directory };
}

const task = {
  framework_id: { value: FRAMEWORK },
  task_id: { value: 'web.1' },
  agent_id: { value: 'a-1' },
  state: 'TASK_KILLING',
} as const;
const KEY = `${FRAMEWORK}/web.1`;

describe('CommandDispatcher', () => {
  it.each([
    [undefined, { text: 'rolling back shop/db' }],
    [[{ message: 'it risks its data.' }], { title: 'rolling back shop/db', text: 'Warning: it risks its data.' }],
  ])('reports the rollback of an app with the warnings %j as %j', async (warnings, outcome) => {
    const { dispatcher, results } = open(modelOf(1), {}, { native: { act: async () => ({ warnings }) } });
    const change = { action: 'rollback', version: 'v1', from: 'v2', force: false } as const;
    dispatcher.dispatch({ kind: 'change-app', app: '/shop/db', change });
    await expect.poll(() => results.actions).toEqual([{ ok: true, ...outcome }]);
  });

  it('kills a task and reports its agent, a disconnected agent or the rejection', async () => {
    const asked: api.Call_KillTask[] = [];
    const answers: (api.Response_KillTask | MesoError)[] = [
      { task },
      { task, waits_for_agent: true },
      new MesoError('REFUSED', 'web.1 has ended'),
    ];
    const { dispatcher, results } = open(modelOf(1), {
      killTask: (request) => {
        asked.push(request);
        const answer = answers[asked.length - 1] as api.Response_KillTask | MesoError;
        return answer instanceof MesoError ? Promise.reject(answer) : Promise.resolve(answer);
      },
    });
    for (let i = 0; i < 3; i++) {
      dispatcher.dispatch({ kind: 'kill-task', frameworkId: FRAMEWORK, taskId: 'web.1' });
      await until('the response arrives', () => results.actions.length > i);
    }
    expect(asked[0]).toEqual({ task_id: { value: 'web.1' }, framework_id: { value: FRAMEWORK } });
    expect(results.actions).toEqual([
      { ok: true, text: 'killing web.1 on node-1' },
      { ok: true, text: 'web.1 will be killed when node-1 reconnects' },
      { ok: false, text: 'web.1 has ended' },
    ]);
  });

  it('tears a framework down', async () => {
    const { dispatcher, results } = open(modelOf(1), { teardown: () => Promise.resolve() });
    dispatcher.dispatch({ kind: 'teardown-framework', frameworkId: FRAMEWORK });
    await until('the response arrives', () => results.actions.length > 0);
    expect(results.actions[0]).toEqual({ ok: true, text: 'tore down framework shop; killing its tasks' });
  });

  it('fetches an explanation and the suggested first step', async () => {
    const asked: api.Call_Why[] = [];
    const { dispatcher, results } = open(modelOf(1), {
      why: (request) => {
        asked.push(request);
        return Promise.resolve({
          summary: 'Of 20 agents: 12 are full',
          first_step: 'Wait.',
          reasons: [
            { code: 'IN_USE', message: 'Of 20 agents: 12 are full', agents: 12 },
            { code: 'DRAINING', message: '8 agents are draining', agents: 8 },
          ],
        });
      },
    });
    dispatcher.dispatch({ kind: 'fetch-why', table: 'frameworks', key: FRAMEWORK });
    await until('the response arrives', () => results.why.length > 0);
    expect(asked).toEqual([{ framework_id: { value: FRAMEWORK }, max_findings: 0 }]);
    expect(results.why[0]).toEqual([
      'Of 20 agents: 12 are full',
      'First step: Wait.',
      '  DRAINING: 8 agents are draining',
    ]);
    dispatcher.dispatch({ kind: 'fetch-why', table: 'tasks', key: KEY });
    await until('the response arrives', () => results.why.length > 1);
    expect(results.why[1]?.[0]).toBe('TASK_RUNNING for 60s on node-1');
    dispatcher.dispatch({ kind: 'fetch-why', table: 'tasks', key: 'f-1/gone' });
    await until('the response arrives', () => results.why.length > 2);
    expect(results.why[2]).toEqual(['The selected item no longer exists.']);
  });

  it('fetches task details and computes CPU usage from two agent samples', async () => {
    let samples = 0;
    const port = await startAgent(({ type }) => {
      if (type !== 'GET_CONTAINERS') return undefined;
      samples += 1;
      return {
        type,
        get_containers: {
          containers: [
            {
              framework_id: { value: FRAMEWORK },
              executor_id: { value: 'web.1' },
              container_id: { value: 'c' },
              resource_statistics: {
                timestamp: 100 + samples * 2,
                cpus_user_time_secs: samples * 1,
                cpus_system_time_secs: 0,
                mem_total_bytes: 64 * 1024 * 1024,
                disk_used_bytes: 8 * 1024 * 1024,
                cpus_limit: 2,
              },
            },
          ],
        },
      };
    });
    const match = { task };
    const { dispatcher, results } = open(modelOf(port), {
      find: () => Promise.resolve({ total: 1, matches: [match] }),
    });
    dispatcher.dispatch({ kind: 'fetch-detail', table: 'tasks', key: KEY });
    await until('three states', () => results.details.length >= 3);
    expect(results.details).toEqual([
      { kind: 'found', match, usage: undefined },
      { kind: 'found', match, usage: { cpus: undefined, memMb: 64, memLimitMb: undefined, cpusLimit: 2, diskMb: 8 } },
      { kind: 'found', match, usage: { cpus: 0.5, memMb: 64, memLimitMb: undefined, cpusLimit: 2, diskMb: 8 } },
    ]);
  });

  it('measures a task of a group by its own container', async () => {
    const own = { value: 'inner', parent: { value: 'outer' } };
    const port = await startAgent(({ get_containers, type }) => {
      const ids = get_containers?.show_nested === true ? [own.parent, own] : [own.parent];
      const containers = ids.map((container_id, i) => ({
        framework_id: { value: FRAMEWORK },
        executor_id: { value: 'pod' },
        container_id,
        resource_statistics: { timestamp: 100, mem_total_bytes: (i === 0 ? 64 : 16) * 1024 * 1024 },
      }));
      return type === 'GET_CONTAINERS' ? { type, get_containers: { containers } } : undefined;
    });
    const detail = { task_detail: { statuses: [{ container_status: { container_id: own } }] } } as api.Response_Match;
    const model = modelOf(port, { executor_id: { value: 'pod' }, in_group: true });
    const { dispatcher, results } = open(model, {
      find: () => Promise.resolve({ total: 1, matches: [{ task, ...detail }] }),
    });
    dispatcher.dispatch({ kind: 'fetch-detail', table: 'tasks', key: KEY });
    await until('a measurement', () => results.details.length >= 2);
    expect(results.details[1]).toMatchObject({ usage: { memMb: 16 } });
  });

  it('returns details despite an unreachable agent, and reports an unknown entity', async () => {
    const { dispatcher, results } = open(modelOf(1), {
      find: ({ reference }) =>
        Promise.resolve(reference === 'web.1' ? { total: 1, matches: [{ task }] } : { total: 0 }),
    });
    dispatcher.dispatch({ kind: 'fetch-detail', table: 'tasks', key: KEY });
    await until('the details arrive', () => results.details.length >= 1);
    dispatcher.dispatch({ kind: 'fetch-detail', table: 'agents', key: 'a-9' });
    await until('a failure', () => results.details.some(({ kind }) => kind === 'failed'));
    expect(results.details.at(-1)).toEqual({ kind: 'failed', reason: 'no longer found on the master' });
  });

  it('follows one log at a time', async () => {
    const files: Record<string, string> = { stdout: 'out 1\nout 2\n', stderr: 'err 1\n' };
    const port = await serveSandbox(files);
    const { dispatcher, results } = open(modelOf(port));
    dispatcher.dispatch({ kind: 'follow-log', taskKey: KEY, file: 'stdout' });
    await until('stdout', () => results.logs.at(-1)?.lines.length === 2 && results.logs.at(-1)?.status === 'following');
    dispatcher.dispatch({ kind: 'follow-log', taskKey: KEY, file: 'stderr' });
    await until('stderr', () => results.logs.at(-1)?.lines[0] === 'err 1');
    files.stdout += 'out 3\n';
    files.stderr += 'err 2\n';
    const last = await until('what was added', () => results.logs.find(({ lines }) => lines.at(-1) === 'err 2'));
    expect(last).toMatchObject({ taskKey: KEY, file: 'stderr', totalBytes: 12 });
    expect(results.logs.some(({ lines }) => lines.includes('out 3'))).toBe(false);
    dispatcher.dispatch({ kind: 'stop-log' });
  });

  it.each([
    ['TASK_FAILED', 'auto', { stderr: 'err\n' }, 'stderr'],
    ['TASK_FAILED', 'auto', { stderr: '', 'stderr.1': 'err\n' }, 'stderr'],
    ['TASK_FAILED', 'auto', { stderr: '' }, 'stdout'],
    ['TASK_FAILED', 'stderr', { stderr: '' }, 'stderr'],
    ['TASK_FINISHED', 'auto', { stderr: 'err\n' }, 'stdout'],
  ] as const)('opens the log of a task in %s, requested as %s with %j, on %s', async (state, file, files, expected) => {
    const { dispatcher, results } = open(modelOf(await serveSandbox({ stdout: 'out\n', ...files }), { state }));
    dispatcher.dispatch({ kind: 'follow-log', taskKey: KEY, file });
    await until('the log is read', () => results.logs.at(-1)?.status === 'ended');
    expect(new Set(results.logs.map((log) => log.file))).toEqual(new Set([expected]));
  });

  it("opens the log of an index that the master has evicted, using the scheduler's records", async () => {
    const id = 'report.20260102T030000Z';
    const taskId = `${id}_17.1`;
    const services = {
      job: async () => ({ runs: [{ id, dueAt: NOW_MS }] }),
      runMembers: async () => [{ index: 17, taskId, agentId: 'a-1', state: 'failed' }],
    };
    const { dispatcher, results } = open(modelOf(await serveSandbox({ stderr: 'err\n' }, taskId)), {}, services);
    dispatcher.dispatch({ kind: 'follow-log', taskKey: `${FRAMEWORK}/${taskId}`, file: 'auto' });
    await until('the log is read', () => results.logs.at(-1)?.status === 'ended');
    expect(results.logs.at(-1)?.lines).toEqual(['err']);
  });

  it('says which agent cannot be reached', async () => {
    const { dispatcher, results } = open(modelOf(1));
    dispatcher.dispatch({ kind: 'follow-log', taskKey: KEY, file: 'stdout' });
    const failed = await until('a failure', () => results.logs.find(({ status }) => status === 'failed'));
    expect(failed.note).toContain('node-1 (127.0.0.1:1)');
    expect(failed.note).toContain('refused');
  });

  it('saves a log under a safe name and never overwrites a file', async () => {
    const { dispatcher, results, directory } = open(modelOf(1));
    for (let i = 0; i < 2; i++) {
      dispatcher.dispatch({ kind: 'save-log', taskKey: 'f-1/../odd task', lines: ['one', `two ${i}`] });
      await until('the response arrives', () => results.actions.length > i);
    }
    const [name = '', ...others] = readdirSync(directory);
    expect(others).toEqual([]);
    expect(name).toMatch(/^\.\._odd_task-\d{8}-\d{6}\.log$/);
    expect(readFileSync(join(directory, name), 'utf8')).toBe('one\ntwo 0\n');
    expect(results.actions[0]).toEqual({ ok: true, text: `2 lines saved to ${name}` });
    expect(results.actions[1]?.ok).toBe(false);
  });

  it('reconnects when asked to', () => {
    const { dispatcher, results } = open(modelOf(1));
    dispatcher.dispatch({ kind: 'reconnect' });
    expect(results.reconnects).toBe(1);
  });
});
