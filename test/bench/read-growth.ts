/**
 * Checks that whole-cluster reads scale linearly, by measuring CPU time per task at several sizes with twenty tasks per
 * agent. Covers state responses (uncached, then cached), snapshots for new watchers, and `/metrics`. The real core and
 * serializers run in this process, without sockets. Only the main thread is measured, because garbage collector threads
 * run unpredictably.
 * Run: node --max-old-space-size=8192 --import tsx test/bench/read-growth.ts [TASKS...]
 */
import { tmpdir } from 'node:os';
import { assert } from '../../src/base/assert.js';
import { systemClock } from '../../src/base/system/clock.js';
import { encodeRecordIoEvent } from '../../src/daemon/http/send-message.js';
import { describeState } from '../../src/daemon/master/http/legacy/state.js';
import { renderStateSummary } from '../../src/daemon/master/http/legacy/state-summary.js';
import { subscribedEventTemplate } from '../../src/daemon/master/http/v1/large-reads.js';
import { MasterMetrics } from '../../src/daemon/master/metrics/master-metrics.js';
import { buildJsonTemplate } from '../../src/daemon/master/state-cache/json-parts.js';
import { wrapFieldsAsMessage } from '../../src/daemon/master/state-cache/message-parts.js';
import { type RenderFunction, ResponseCache } from '../../src/daemon/master/state-cache/response-cache.js';
import { Exposition } from '../../src/daemon/metrics/exposition.js';
import { joinParts } from '../../src/http/body-parts.js';
import { ANONYMOUS_CALLER } from '../../src/security/caller.js';
import * as api from '../../src/wire/gen/mesoctl-api.js';
import type { MessageFormat } from '../../src/wire/media-type.js';
import { GENERATED_MASTER_INFO, GeneratedMaster } from './generated-master.js';
import { mainThreadMs } from './process-usage.js';
import { printHeader, quantile } from './report.js';

const sizes = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [50_000, 200_000];
const TASKS_OF_AGENT = 20;
const WARM_UP_TASKS = 10_000;
const RUNS = 5;

type Read = () => unknown;

function readsOf(generated: GeneratedMaster): ReadonlyMap<string, Read> {
  const { view } = generated.core;
  const site = generated.site(new ResponseCache());
  const document = (write: RenderFunction) => {
    // Each read gets its own cache, because some would otherwise share cached chunks.
    const cache = new ResponseCache();
    return () => cache.render('read', write);
  };
  const subscribed = (format: MessageFormat) => {
    const event = { type: 'SUBSCRIBED' } as const;
    const render = document((builder) =>
      wrapFieldsAsMessage(format, builder.fill(subscribedEventTemplate(view, event, format))),
    );
    // A stream record must be concatenated. Other responses are sent in chunks, which large-state.ts measures.
    return async () => joinParts(await render());
  };
  return new Map<string, Read>([
    ['/state', document((builder) => builder.fill(buildJsonTemplate(describeState(site))))],
    ['/state-summary', document((builder) => renderStateSummary(site, builder))],
    ['SUBSCRIBE of an operator, protobuf', subscribed('protobuf')],
    ['SUBSCRIBE of an operator, JSON', subscribed('json')],
    ['SUBSCRIBE of the extension, protobuf', () => watch(generated)],
    ['/metrics', scraperOf(generated)],
  ]);
}

function watch(generated: GeneratedMaster): void {
  let last: api.Event | undefined;
  generated.onEffect = (effect) => {
    if (effect.kind !== 'watch-event') return;
    encodeRecordIoEvent('protobuf', api.Event, effect.event);
    if (effect.event.type === 'SNAPSHOT_END') last = effect.event;
  };
  const connectionId = generated.newId();
  const info = { cluster_id: 'c', term: 1, master_info: GENERATED_MASTER_INFO, api_version: 2 };
  generated.run({
    kind: 'watch',
    requestId: generated.newId(),
    connectionId,
    caller: ANONYMOUS_CALLER,
    subscribe: {},
    info,
  });
  assert(last !== undefined, 'the snapshot ends');
  generated.run({ kind: 'watch-closed', connectionId });
}

function scraperOf({ core: { view } }: GeneratedMaster): Read {
  const metrics = new MasterMetrics(systemClock, {
    workDir: tmpdir(),
    publishPerFrameworkMetrics: true,
    storeLimitBytes: 0,
  });
  const none = () => Promise.reject(new Error('no registry'));
  const secrets = () => ({ secrets: 0, lost: 0, bytes: 0 });
  const sources = {
    view,
    queueLength: 0,
    pendingRequests: 0,
    ensembleSize: 1,
    members: none,
    namespaces: none,
    secrets,
  };
  return () => metrics.expose(sources, new Exposition(false));
}

function spentMs(): number {
  // The kernel updates a running thread's CPU time only at scheduler ticks and on this call.
  process.cpuUsage();
  return mainThreadMs(process.pid);
}

/** Returns, for each read, the time of the first run and the median of later runs, in ms. */
async function measure(tasks: number): Promise<ReadonlyMap<string, readonly [number, number]>> {
  const generated = new GeneratedMaster({ agents: tasks / TASKS_OF_AGENT, tasks, frameworks: 20 });
  generated.fill();
  const figures = new Map<string, readonly [number, number]>();
  for (const [name, read] of readsOf(generated)) {
    const times: number[] = [];
    for (let run = 0; run <= RUNS; run++) {
      const startedMs = spentMs();
      await read();
      times.push(spentMs() - startedMs);
    }
    figures.set(name, [times[0] ?? 0, quantile(times.slice(1), 0.5)]);
  }
  return figures;
}

printHeader('read scaling (goal: constant cost per task as the cluster grows)');
await measure(WARM_UP_TASKS);
for (const tasks of sizes) {
  console.log(`${tasks} tasks on ${tasks / TASKS_OF_AGENT} agents`);
  const formatCost = (ms: number) => `${ms.toFixed(1)} ms, ${((ms * 1000) / tasks).toFixed(2)} us per task`;
  for (const [name, [firstMs, laterMs]] of await measure(tasks))
    console.log(`  ${name}: at first ${formatCost(firstMs)}; again ${formatCost(laterMs)}`);
}
