/** Tests the calls and output of `task resize` against a minimal fake master. */
import { afterEach, describe, expect, it } from 'vitest';
import type { ClusterSession } from '../../../src/cli/shared/sessions/session.js';
import { type ResizeOptions, resizeTask, runResize } from '../../../src/cli/workloads/task/resize-task.js';
import { OperatorClient } from '../../../src/client/operator-client.js';
import { encodeProtobuf } from '../../../src/wire/codec.js';
import * as api from '../../../src/wire/gen/mesoctl-api.js';
import { schemaErrors } from '../../harness/schemas.js';
import { FakeMaster } from '../client/fake-master.js';

const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0)) await close();
});

const TASK: api.Task = { framework_id: { value: 'f1' }, task_id: { value: 'web.7f3a' }, state: 'TASK_RUNNING' };

/** Runs `task resize`. If `refusal` is set, RESIZE_TASK fails with 409 and that text. */
async function resize(options: Partial<ResizeOptions>, refusal?: string) {
  const calls: api.Call_ResizeTask[] = [];
  const master = await FakeMaster.start(({ call: seen }, response) => {
    const call = seen as unknown as api.Call;
    const answer = (body: Omit<api.Response, 'type'>) =>
      response
        .writeHead(200, { 'Content-Type': 'application/x-protobuf' })
        .end(encodeProtobuf(api.Response, { type: call.type, ...body }));
    if (call.type === 'FIND') answer({ find: { total: 1, matches: [{ task: TASK }] } });
    else if (call.resize_task === undefined)
      answer({ info: { cluster_id: 'c', term: 1n, master_info: { id: 'm', ip: 0, port: 1 }, api_version: 7 } });
    else if (refusal !== undefined) response.writeHead(409).end(refusal);
    else {
      const { cpus = 1, mem_mb = 512 } = call.resize_task;
      calls.push(call.resize_task);
      answer({ resize_task: { task: TASK, before: { cpus: 1, mem_mb: 512 }, after: { cpus, mem_mb } } });
    }
  });
  closers.push(() => master.close());
  const client = new OperatorClient({ masters: master.address });
  closers.push(() => client.close());
  const printed: string[] = [];
  const console = {
    print: async (data: string | Uint8Array) => void printed.push(String(data)),
    printMessage: () => undefined,
  };
  const session = { client, console, timeoutMs: 20_000, nowMs: () => 1_000 } as unknown as ClusterSession;
  const all = { cpus: undefined, mem_mb: undefined, framework: undefined, json: false, 'dry-run': false, ...options };
  await resizeTask('web.7f3a', all, session);
  return { calls, printed: printed.join('') };
}

describe('task resize', () => {
  it('prints only the resources that changed', async () => {
    const { calls, printed } = await resize({ mem_mb: 2048 });
    expect(calls).toMatchObject([{ task_id: { value: 'web.7f3a' }, framework_id: { value: 'f1' }, mem_mb: 2048 }]);
    expect(calls[0]?.cpus).toBeUndefined();
    expect(printed).toBe('web.7f3a: mem 0.5G to 2G\n');
    expect((await resize({ cpus: 1 })).printed).toBe('web.7f3a already has these resources\n');
  });

  it('forwards --dry-run and prints what would change', async () => {
    const { calls, printed } = await resize({ cpus: 0.5, 'dry-run': true });
    expect(calls[0]?.dry_run).toBe(true);
    expect(printed).toBe('would change web.7f3a: cpus 1 to 0.5\n');
  });

  it('prints JSON that matches the schema', async () => {
    const { printed } = await resize({ cpus: 2, json: true });
    const result: unknown = JSON.parse(printed);
    expect(result).toMatchObject({ id: 'web.7f3a', before: { cpus: 1, mem_mb: 512 }, after: { cpus: 2 } });
    expect(schemaErrors('task-resize', result)).toEqual([]);
  });

  it("reports the master's reason for a rejection", async () => {
    const refusal = "task 'web.7f3a': 600.0 MB of memory are in use, more than 512.0 MB";
    await expect(resize({ mem_mb: 512 }, refusal)).rejects.toMatchObject({
      code: 'REFUSED',
      message: expect.stringContaining(refusal),
    });
  });

  it.each([
    [{}, 'nothing to change'],
    [{ cpus: 'two' }, '--cpus: "two" is not a non-negative number'],
    [{ mem: '0' }, '--mem: must be greater than 0'],
  ])('refuses %j before anything is sent', async (flags, message) => {
    const all = { timeout: '1secs', json: false, 'dry-run': false, ...flags };
    await expect(runResize('web', all)).rejects.toMatchObject({
      code: 'BAD_INPUT',
      message: expect.stringContaining(message),
    });
  });
});
