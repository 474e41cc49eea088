/** Which images an agent keeps for the apps that have run on it. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ImageRoots } from '../../../src/daemon/agent/images/image-roots.js';
import { Resources } from '../../../src/offers/resources/resources.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';

const VOLUME: mesos.Resource = {
  name: 'disk',
  type: 'SCALAR',
  scalar: { value: 1 },
  disk: { persistence: { id: 'v' } },
};
const STOPPED = { kill: { cause: 'SCHEDULER' } };

function setUp() {
  const dir = mkdtempSync(join(tmpdir(), 'mesoctl-roots-'));
  const tasks = new Map<string, object>();
  const frameworks = new Map([['f', { executors: new Map(), tasks }]]);
  const view = { frameworks, recovered: true, registered: true, total: Resources.of([VOLUME]) };
  let monotonicMs = 0;
  const open = () =>
    new ImageRoots({
      file: join(dir, 'roots.json'),
      clock: { now: () => ({ monotonicMs, unixMs: 0 }) },
      logger: { warn() {} },
      view: () => view as never,
      digestOf: (containerId) => containerId,
    });
  let roots = open();
  onTestFinished(() => roots.record().then(() => rmSync(dir, { recursive: true })));
  return {
    /** Runs a task to its end. Its container is named after its image. */
    async run(
      id: string,
      { healthy = true, kill = {}, resources = [] as mesos.Resource[], taskId = `db.instance-${id}._app.1` } = {},
    ) {
      tasks.set(taskId, { taskId, info: { resources }, container: { id, kill }, statuses: [{ healthy }] });
      await roots.record(id);
      tasks.clear();
    },
    restart() {
      roots = open();
      return roots.load();
    },
    needsAfter(hours: number, changes = {}) {
      monotonicMs += hours * 3_600_000;
      Object.assign(view, changes);
      return Object.fromEntries(roots.findNeeds());
    },
  };
}

test.each([
  ['a crash', {}, 0.9, {}, 'required'],
  ['a crash long ago', {}, 1, {}, 'spare'],
  ['a crash a day ago', {}, 24, {}, undefined],
  ['a crash on an agent that stays full', {}, 24, { full: 'disk' }, 'required'],
  ['a crash on an agent that stays disconnected', {}, 24, { registered: false }, 'required'],
  ['a stop', STOPPED, 0, {}, 'spare'],
  ['a failed health check', { ...STOPPED, healthy: false }, 0, {}, 'required'],
  ['a stop with a volume', { ...STOPPED, resources: [VOLUME] }, 999, {}, 'required'],
  ['the deletion of the volume', { ...STOPPED, resources: [VOLUME] }, 999, { total: Resources.empty }, undefined],
  ['a task of no app', { taskId: 'batch' }, 0, {}, undefined],
])('a restarted agent knows the need for an image after %s', async (_, task, hours, agent, need) => {
  const { needsAfter, restart, run } = setUp();
  await run('a', task);
  await restart();
  expect(needsAfter(hours, agent).a).toBe(need);
});

test('keeps one earlier image for a day, however often the new one restarts', async () => {
  const { needsAfter, run } = setUp();
  for (const image of ['a', 'b', 'c', 'c']) await run(image, { resources: [VOLUME] });
  expect([needsAfter(23), needsAfter(1)]).toEqual([{ b: 'spare', c: 'required' }, { c: 'required' }]);
});
