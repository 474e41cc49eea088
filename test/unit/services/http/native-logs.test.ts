/** `GET logs/TASK`, with stubs for the calls to the master and the agent. */
import { afterEach, expect, it, vi } from 'vitest';
import { MesoError } from '../../../../src/base/error.js';
import { AgentClient } from '../../../../src/client/agent-client.js';
import { OperatorClient } from '../../../../src/client/operator-client.js';
import type { TaskState } from '../../../../src/wire/gen/mesos.js';
import { REPORT, startNativePort, WEB } from './native-fixture.js';

afterEach(() => vi.restoreAllMocks());

const OUTPUT = Buffer.from('abcdef');
const chunkAt = (offset: number) => OUTPUT.subarray(offset, offset + 4);
const failure = (code: MesoError['code'], status?: number) => new MesoError(code, 'failed', { details: { status } });

async function start(document: { kind: string; name: string } = WEB) {
  const { apply, ask, converge, dispatcher, report, world } = await startNativePort();
  await apply([document]);
  if (document.kind === 'job') await ask('POST', 'runs', { job: document.name });
  converge();
  const [taskId = ''] = world.cluster.tasks.keys();
  const find = vi.spyOn(OperatorClient.prototype, 'find');
  find.mockResolvedValue({ matches: [{ agent: { ip: '127.0.0.1', port: 1 } }] } as never);
  const readOutput = vi.spyOn(AgentClient.prototype, 'callExtension').mockImplementation(async ({ read_output }) => {
    const offset = Number(read_output?.offset);
    return { output: { offset, data: chunkAt(offset), size: OUTPUT.length } } as never;
  });
  vi.spyOn(AgentClient.prototype, 'readFile').mockImplementation(
    async (_, offset) => ({ data: chunkAt(Number(offset)), sizeBytes: OUTPUT.length }) as never,
  );
  const listFiles = vi.spyOn(AgentClient.prototype, 'listFiles').mockResolvedValue([]);
  /** Returns the range, the bytes and the end flag of the response, or else its error. */
  const read = async (query = 'offset=0', id = taskId) => {
    const { headers, status, text } = await ask('GET', `logs/${id}?${query}`);
    if (status !== 200) return `${status} ${text}`;
    return `${headers.get('mesoctl-offset')}-${headers.get('mesoctl-next-offset')} "${text}" ${headers.get('mesoctl-end')}`;
  };
  return { find, frameworkId: dispatcher.view.framework.id, listFiles, read, readOutput, report, taskId };
}

it.each([WEB, REPORT, { ...REPORT, array: '3-3' }])(
  'ends a log at the last byte of an ended task: %j',
  async (document) => {
    const { read, report, taskId } = await start(document);
    expect([await read('offset=2'), await read('offset=6')]).toEqual(['2-6 "cdef" false', '6-6 "" false']);
    report('TASK_FAILED', taskId);
    expect([await read('offset=1'), await read('offset=2')]).toEqual(['1-5 "bcde" false', '2-6 "cdef" true']);
    expect(await read('offset=6&wait=60s')).toBe('6-6 "" true');
  },
);

it('waits for the sandbox, and reads the requested stream without consuming it', async () => {
  const { read, readOutput, taskId } = await start();
  readOutput.mockRejectedValueOnce(failure('NOT_FOUND'));
  expect(await read('stream=stderr&wait=60s')).toBe('0-4 "abcd" false');
  const path = expect.stringContaining(`/executors/${taskId}/runs/latest/stderr`);
  expect(readOutput.mock.lastCall?.[0].read_output).toEqual({ path, offset: 0, peek: true });
});

it('skips the bytes that rotation has deleted', async () => {
  const { read, readOutput } = await start();
  readOutput.mockResolvedValueOnce({ output: { offset: 3, data: Buffer.alloc(0), size: 6 } } as never);
  expect(await read()).toBe('3-6 "def" false');
});

it.each<[TaskState, MesoError['code'], RegExp]>([
  ['TASK_RUNNING', 'NOT_FOUND', /^2-2 "" false/],
  ['TASK_FAILED', 'NOT_FOUND', /^404 .*deleted its sandbox/],
  ['TASK_RUNNING', 'NOT_ALLOWED', /^403 .*Cannot read the output of task/],
  ['TASK_RUNNING', 'NO_LEADER', /^503 .*NO_LEADER/],
  ['TASK_RUNNING', 'BAD_INPUT', /^503 .*AGENT_UNREACHABLE/],
])('in %s, responds to the error %s with %s', async (state, code, expected) => {
  const { read, readOutput, report } = await start();
  report(state);
  readOutput.mockRejectedValue(failure(code));
  expect(await read('offset=2')).toMatch(expected);
});

it.each([
  [400, 'stdout', /^2-6 "cdef"/],
  [403, 'stdout', /^2-6 "cdef"/],
  [404, 'stdout', /^2-6 "cdef"/],
  [500, 'stdout', /^503/],
  [501, 'stderr.1', /^2-6 "cdef"/],
  [501, 'stdout.1', /^409 .*rotated/],
  [501, 'stdout.truncated', /^409 .*rotated/],
])('if an agent rejects READ_OUTPUT with %i and has the file %s, responds with %s', async (status, file, expected) => {
  const { listFiles, read, readOutput } = await start();
  readOutput.mockRejectedValue(failure('PROTOCOL', status));
  listFiles.mockResolvedValue([{ path: `/sandbox/${file}` }] as never);
  expect(await read('offset=2')).toMatch(expected);
});

it('gives 503 if the agent is not registered', async () => {
  const { find, read } = await start();
  find.mockResolvedValue({} as never);
  expect(await read()).toMatch(/^503 .*agent a1 is not registered/);
});

it.each([
  ['', 'TASK_FAILED', /^2-6 "cdef" true/],
  ['', 'TASK_KILLING', /^2-6 "cdef" false/],
  ['0', 'TASK_FAILED', /^404/],
])(
  'asks the master for a task without a record: a match with suffix "%s" in %s gives %s',
  async (suffix, state, expected) => {
    const { find, read, taskId } = await start();
    const id = `${taskId}7`;
    const task = { task_id: { value: id + suffix }, agent_id: { value: 'a1' }, state };
    find.mockResolvedValueOnce({ matches: [{ task }] } as never);
    expect(await read('offset=2', id)).toMatch(expected);
  },
);

it("reads a framework's task, unless several run under its id or it belongs to a hidden app", async () => {
  const { find, frameworkId, read, readOutput } = await start();
  const match = (value: string | undefined, state: TaskState, fields = {}) => ({
    task: { task_id: { value: 't' }, framework_id: { value }, agent_id: { value: 'a1' }, state, ...fields },
  });
  const readWith = (...matches: object[]) => {
    find.mockResolvedValueOnce({ matches } as never);
    return read('offset=2', 't');
  };
  expect(await readWith(match('f', 'TASK_RUNNING'), match('g', 'TASK_FAILED'))).toBe('2-6 "cdef" false');
  expect(await readWith(match('g', 'TASK_FAILED', { executor_id: { value: 'e' }, in_group: true }))).toMatch(/true$/);
  expect(readOutput.mock.calls.map(([call]) => call.read_output?.path)).toEqual([
    '/frameworks/f/executors/t/runs/latest/stdout',
    '/frameworks/g/executors/e/runs/latest/tasks/t/stdout',
  ]);
  expect(await readWith(match('f', 'TASK_RUNNING'), match('g', 'TASK_RUNNING'))).toMatch(/^409/);
  expect(await readWith(match(frameworkId, 'TASK_RUNNING'))).toMatch(/^404/);
});
