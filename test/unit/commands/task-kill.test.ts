/** Tests which tasks `task kill` kills, asks to confirm or skips, against a minimal fake master. */

import { Readable } from 'node:stream';
import { afterEach, describe, expect, it } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { type EntityReferenceArg, expandStdinReferences } from '../../../src/cli/shared/input/references.js';
import type { ClusterSession } from '../../../src/cli/shared/sessions/session.js';
import { type KillOptions, killTasks } from '../../../src/cli/workloads/task/kill-tasks.js';
import { OperatorClient } from '../../../src/client/operator-client.js';
import { encodeProtobuf } from '../../../src/wire/codec.js';
import * as api from '../../../src/wire/gen/mesoctl-api.js';
import { encodeRecord } from '../../../src/wire/recordio.js';
import { buildNoticeLabels } from '../../../src/wire/task-notices.js';
import { FakeMaster, openStream } from '../client/fake-master.js';

const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0)) await close();
});

function task(id: string, more: Partial<api.Task> = {}): api.Task {
  return { framework_id: { value: 'f1' }, task_id: { value: id }, state: 'TASK_RUNNING', name: 'any', ...more };
}

/**
 * Starts a fake master that finds tasks by full id, or else by prefix, and kills them on request. KILL_TASK returns 409
 * for the ids in `refuse`. The tasks in `endsBefore` finish just before the kill arrives.
 */
async function clusterOf(
  tasks: readonly api.Task[],
  options: {
    readonly refuse?: readonly string[];
    readonly endsBefore?: readonly string[];
    readonly expiredGrace?: number;
  } = {},
) {
  const tracked = new Map(tasks.map((one) => [one.task_id.value, one]));
  const killed: string[] = [];
  const graces: (number | undefined)[] = [];
  let publish: (event: api.Event) => void = () => undefined;
  const find = (reference: string): api.Task[] => {
    const whole = tracked.get(reference);
    return whole === undefined
      ? [...tracked.values()].filter(({ task_id }) => task_id.value.startsWith(reference))
      : [whole];
  };
  const detailOf = ({ framework_id, task_id }: api.Task) => {
    if (!killed.includes(task_id.value)) return undefined;
    const state = 'TASK_KILLED' as const;
    const labels = { labels: buildNoticeLabels({ killedAfterGraceSeconds: options.expiredGrace }) };
    return { name: '', framework_id, task_id, agent_id: { value: 'S' }, state, statuses: [{ task_id, state, labels }] };
  };
  const master = await FakeMaster.start(({ call: seen }, response) => {
    const call = seen as unknown as api.Call;
    const answer = (body: Omit<api.Response, 'type'>) =>
      response
        .writeHead(200, { 'Content-Type': 'application/x-protobuf' })
        .end(encodeProtobuf(api.Response, { type: call.type, ...body }));
    if (call.type === 'FIND') {
      const found = find(call.find?.reference ?? '');
      answer({
        find: { total: found.length, matches: found.map((one) => ({ task: one, task_detail: detailOf(one) })) },
      });
    } else if (call.type === 'KILL_TASK') {
      const id = call.kill_task?.task_id.value ?? '';
      const hasEnded = options.endsBefore?.includes(id) === true;
      if (hasEnded) tracked.set(id, task(id, { state: 'TASK_FINISHED' }));
      if (hasEnded || options.refuse?.includes(id)) {
        response.writeHead(409).end(`task ${id} cannot be killed`);
        return;
      }
      killed.push(id);
      const grace = call.kill_task?.kill_policy?.grace_period;
      graces.push(grace && Number(grace.nanoseconds));
      const over: api.Task = {
        ...task(id),
        framework_id: call.kill_task?.framework_id ?? { value: 'f1' },
        state: 'TASK_KILLED',
      };
      answer({ kill_task: { task: task(id) } });
      publish({ type: 'TASKS_UPDATED', time: 1, tasks_updated: [over] });
    } else if (call.type === 'SUBSCRIBE') {
      openStream(response);
      publish = (event) => void response.write(encodeRecord(encodeProtobuf(api.Event, event)));
      const master_info = { id: 'm', ip: 0, port: 1 };
      const info = { cluster_id: 'c', term: 1n, master_info, api_version: 2 };
      publish({ type: 'SUBSCRIBED', time: 1, subscribed: { info, heartbeat_interval_seconds: 60 } });
      publish({ type: 'SNAPSHOT', time: 1, snapshot: { tasks: [...tracked.values()] } });
      publish({ type: 'SNAPSHOT_END', time: 1 });
      if (call.subscribe?.snapshot_only === true) response.end();
    } else {
      answer({ info: { cluster_id: 'c', term: 1n, master_info: { id: 'm', ip: 0, port: 1 }, api_version: 2 } });
    }
  });
  closers.push(() => master.close());
  const client = new OperatorClient({ masters: master.address });
  closers.push(() => client.close());
  return { killed, client, graces, tracked };
}

function kill(client: OperatorClient, options: Partial<KillOptions>) {
  const printed: string[] = [];
  const stderr: string[] = [];
  const hints: string[] = [];
  const session: ClusterSession = {
    client,
    timeoutMs: 20_000,
    nowMs: () => 1_000,
    console: {
      columns: undefined,
      rows: 24,
      color: false,
      canPrompt: false,
      canAnimate: false,
      canRepaint: false,
      print: async (data) => void printed.push(String(data)),
      printMessage: (line) => void stderr.push(line),
      hint: (line) => void hints.push(line),
      writeStderr: () => undefined,
      readLine: async () => undefined,
    },
  };
  const all: KillOptions = {
    references: [],
    filter: undefined,
    framework: undefined,
    yes: false,
    noInput: false,
    dryRun: false,
    wait: true,
    json: false,
    ...options,
  };
  return { hints, printed, stderr, done: killTasks(all, session) };
}

const typed = (...texts: string[]): EntityReferenceArg[] => texts.map((text) => ({ text, isWhole: false }));
const read = (...texts: string[]): EntityReferenceArg[] => texts.map((text) => ({ text, isWhole: true }));

describe('task kill', () => {
  it.each([
    [10, [expect.stringMatching(/^warning: web.1 was killed with SIGKILL after the grace period of 10s.*--grace/)]],
    [0, []],
  ])('warns of SIGKILL after the grace period unless that is 0: %d s', async (expiredGrace, warnings) => {
    const { client } = await clusterOf([task('web.1')], { expiredGrace });
    const { done, printed, stderr } = kill(client, { references: typed('web.1') });
    expect([await done, printed]).toEqual([0, ['web.1 terminated: KILLED\n']]);
    expect(stderr.filter((line) => line.startsWith('warning'))).toEqual(warnings);
  });

  it.each([
    ['services-0123456789ab', ['The app web replaces killed tasks. To stop it: mesoctl app scale web 0']],
    ['f1', []],
  ])('says that an app replaces the task only if the built-in scheduler owns it: %s', async (value, expected) => {
    const id = 'web.instance-1._app.1';
    const { client } = await clusterOf([task(id, { framework_id: { value } })]);
    const { done, hints } = kill(client, { references: typed(id) });
    expect([await done, hints]).toEqual([0, expected]);
  });

  it.each([
    [
      'services-0123456789ab',
      ['The job shop/sweep may retry killed tasks. To stop the run: mesoctl job stop shop.sweep.20260102T030400Z'],
    ],
    ['f1', []],
  ])('names job stop once for a run, only if the built-in scheduler owns its tasks: %s', async (value, expected) => {
    const ids = ['shop.sweep.20260102T030400Z_1.1', 'shop.sweep.20260102T030400Z_2.1'];
    const { client } = await clusterOf(ids.map((id) => task(id, { framework_id: { value } })));
    const { done, hints } = kill(client, { references: typed(...ids), yes: true });
    expect([await done, hints]).toEqual([0, expected]);
  });

  it('kills a task without a prompt when given its id, the last part of its id or its name', async () => {
    for (const [reference, target] of [
      ['web.1', task('web.1')],
      ['7f3a', task('web.7f3a')],
      ['server', task('x9', { name: 'server' })],
    ] as const) {
      const { client, killed, tracked } = await clusterOf([target]);
      tracked.set(reference, target);
      expect(await kill(client, { references: typed(reference) }).done).toBe(0);
      expect(killed).toEqual([target.task_id.value]);
    }
  });

  it.each([
    [{}, undefined],
    [{ graceMs: 0 }, 0],
    [{ graceMs: 1_500, wait: false }, 1.5e9],
  ])('sends a kill policy only if a grace period is given: %j', async (options, nanoseconds) => {
    const { client, graces } = await clusterOf([task('web.1')]);
    expect(await kill(client, { references: typed('web.1'), ...options }).done).toBe(0);
    expect(graces).toEqual([nanoseconds]);
  });

  it("does not blame the task's own grace period for SIGKILL after --grace", async () => {
    const { client } = await clusterOf([task('web.1')], { expiredGrace: 2 });
    const { done, stderr } = kill(client, { references: typed('web.1'), graceMs: 2_000 });
    await done;
    expect(stderr.filter((line) => line.startsWith('warning'))).toEqual([expect.stringMatching(/may be lost\.$/)]);
  });

  it('prints ten errors and counts the rest', async () => {
    const { client } = await clusterOf([]);
    const { done } = kill(client, { references: read(...Array.from({ length: 12 }, (_, i) => `gone.${i}`)) });
    await expect(done).rejects.toThrow(/^task "gone\.0" not found[\s\S]*\nand 2 more$/);
  });

  it('kills a dozen tasks without a Node warning', async () => {
    const warnings: string[] = [];
    const onWarning = ({ name }: Error) => void warnings.push(name);
    process.on('warning', onWarning);
    const ids = Array.from({ length: 12 }, (_, i) => `web.${i}`);
    const { client, killed } = await clusterOf(ids.map((id) => task(id)));
    expect(await kill(client, { references: read(...ids), yes: true }).done).toBe(0);
    // Node emits warnings on a later tick.
    await new Promise(setImmediate);
    process.off('warning', onWarning);
    expect(killed.toSorted()).toEqual(ids.toSorted());
    expect(warnings).toEqual([]);
  });

  it('requires confirmation for a partial id, such as web.1 when only web.10 exists', async () => {
    const { client, killed } = await clusterOf([task('web.10')]);
    await expect(kill(client, { references: typed('web.1') }).done).rejects.toMatchObject({
      code: 'BAD_INPUT',
      message: expect.stringContaining('"web.1" only partially matches web.10'),
    });
    expect(killed).toEqual([]);
    expect(await kill(client, { references: typed('web.1'), yes: true }).done).toBe(0);
    expect(killed).toEqual(['web.10']);
  });

  it('matches ids from stdin exactly, even with --yes', async () => {
    const { client, killed } = await clusterOf([task('web.10'), task('web.2')]);
    await expect(kill(client, { references: read('web.1', 'web.2'), yes: true }).done).rejects.toMatchObject({
      code: 'NOT_FOUND',
    });
    expect(killed).toEqual([]);
  });

  it.each(['framework=', 'state=RUNNING name==', '!', '""', '!state='])(
    'kills nothing for the incomplete filter %s',
    async (filter) => {
      const { client, killed } = await clusterOf([task('a'), task('b')]);
      await expect(kill(client, { filter, yes: true }).done).rejects.toMatchObject({ code: 'BAD_INPUT' });
      expect(killed).toEqual([]);
    },
  );

  it('succeeds if a task terminates just before the kill', async () => {
    const { client, killed } = await clusterOf([task('a'), task('b')], { endsBefore: ['b'] });
    const { done, printed } = kill(client, { references: typed('a', 'b'), yes: true, wait: false });
    expect(await done).toBe(0);
    expect(killed).toEqual(['a']);
    expect(printed.join('')).toContain('a will be killed');
  });

  it('waits for the other tasks when one kill is rejected, then reports the rejection', async () => {
    const { client, killed } = await clusterOf([task('a'), task('away'), task('c')], { refuse: ['away'] });
    const { done, printed } = kill(client, { references: typed('a', 'away', 'c'), yes: true });
    const failure = await done.catch((error: unknown) => error);
    expect(failure).toBeInstanceOf(MesoError);
    expect(failure).toMatchObject({ code: 'REFUSED', message: expect.stringContaining('away') });
    expect(killed).toEqual(['a', 'c']);
    expect(printed).toEqual(['a terminated: KILLED\n', 'c terminated: KILLED\n']);
  });
});

describe('ids from stdin', () => {
  it('are read one per line, because an id may contain spaces', async () => {
    const lines = Readable.from(['web 1\r\n\n', '  web.2  \nweb', '.3']);
    expect(await expandStdinReferences(['x', '-', 'x'], lines)).toEqual([
      { text: 'x', isWhole: false },
      ...read('web 1', 'web.2', 'web.3'),
    ]);
  });

  it('may come from a file in UTF-16', async () => {
    const bytes = Buffer.from('\uFEFFweb.1\r\nweb.2\r\n', 'utf16le');
    const halves = Readable.from([bytes.subarray(0, 5), bytes.subarray(5)]);
    expect(await expandStdinReferences(['-'], halves)).toEqual(read('web.1', 'web.2'));
  });
});
