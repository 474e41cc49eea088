/** The limit of forwarded connections, for tasks on the host network. */
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { setImmediate as settle } from 'node:timers/promises';
import { expect, it } from 'vitest';
import type { AgentHandlerContext } from '../../../src/daemon/agent/http/handler-context.js';
import { createForwardUpgradeRoute } from '../../../src/daemon/agent/http/port-forwarding.js';
import { Resources } from '../../../src/offers/resources/resources.js';
import { ANONYMOUS_CALLER } from '../../../src/security/caller.js';
import { ALLOW_ALL_APPROVER } from '../../../src/security/rules/approver.js';

class FakeSocket extends Duplex {
  override _read = () => undefined;
  override _write = (_chunk: Buffer, _encoding: string, done: () => void) => done();
  setKeepAlive = () => this;
  setTimeout = () => this;
}

function viewOf(...ids: string[]) {
  const tasks = new Map(
    ids.map((id) => [id, { frameworkId: 'f', executorId: id, info: {}, container: { id, phase: 'running' } }]),
  );
  const executors = new Map(
    [...tasks].map(([id, task]) => [
      id,
      { container: task.container, tasks: new Map([[id, task]]), completedTasks: [] },
    ]),
  );
  const framework = { info: { user: 'www' }, tasks, executors, completedTasks: [], completedExecutors: [] };
  return { total: Resources.empty, frameworks: new Map([['f', framework]]), completedFrameworks: [] };
}

it('refuses the 65th connection of a container, and counts neither failed nor closed ones', async () => {
  const view = viewOf('a', 'b');
  const dial = (_id: string, { port }: { port: number }) => {
    const connection = new FakeSocket();
    process.nextTick(() => (port === 80 ? connection.emit('connect') : connection.destroy(new Error('refused'))));
    return connection;
  };
  const context = { findView: () => view, dial } as unknown as AgentHandlerContext;
  const { take } = createForwardUpgradeRoute(context, ALLOW_ALL_APPROVER, undefined);
  const forward = (id: string, port = 80, client: Duplex = new FakeSocket()) => {
    const request = { url: `/forward?container_id=${id}&port=${port}` } as IncomingMessage;
    return take(request, client as Socket, Buffer.alloc(0), ANONYMOUS_CALLER)?.status;
  };
  forward('a', 81);
  await settle();
  const clients = Array.from({ length: 64 }, () => new FakeSocket());
  for (const client of clients) expect(forward('a', 80, client)).toBeUndefined();
  expect([forward('a'), forward('b')]).toEqual([409, undefined]);
  await settle();
  clients[0]?.destroy();
  await settle();
  expect([forward('a'), forward('a')]).toEqual([undefined, 409]);
});
