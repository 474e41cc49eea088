import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Deployment, Group } from '../../../src/services/core/model/records.js';
import type { StoredRecord, StoredRecordId } from '../../../src/services/core/protocol/protocol.js';
import type { App } from '../../../src/services/records/apps.js';
import type { Instance } from '../../../src/services/records/instances.js';
import type { Job, Run } from '../../../src/services/records/jobs.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import { decodeValue, MAX_VALUE_BYTES } from '../../../src/services/store/codec.js';
import { type DecodedRecords, type RecordChange, RecordCodec } from '../../../src/services/store/record-codec.js';

/** A small set, so that changes collide. Two ids exceed the maximum key length. */
const ids = fc.constantFrom(
  '/web',
  '/web/0',
  '/shop/web',
  `/${'long/'.repeat(200)}end`,
  `/${'long/'.repeat(200)}other`,
);
const uuids = fc.constantFrom('u1', 'u2', 'u3');
const texts = fc.string({ unit: 'grapheme', maxLength: 20 });
const times = fc.integer({ min: 0, max: 2 ** 42 });

const specs = fc
  .record({
    id: ids,
    cmd: texts,
    env: fc.dictionary(texts, texts),
    instances: fc.nat(),
    cpus: fc.double({ min: 0, noNaN: true, noDefaultInfinity: true }),
  })
  .map((spec) => spec as unknown as AppSpec);
const apps = fc.record({
  spec: specs,
  version: texts,
  lastScalingAt: texts,
  lastConfigChangeAt: texts,
  isDeleting: fc.boolean(),
}) satisfies fc.Arbitrary<App>;
const groups = fc.record({
  id: ids,
  dependencies: fc.array(texts),
  enforceRole: fc.boolean(),
  version: texts,
}) satisfies fc.Arbitrary<Group>;
/** An instance id always belongs to the same app. */
const instances = fc
  .record({ isReady: fc.boolean(), number: fc.nat(600), incarnation: fc.nat(), phaseSince: times, host: texts })
  .map(({ host, number, ...rest }): Instance => {
    const appId = ['/web', '/web/0', '/shop/web'][number % 3] ?? '';
    return {
      ...rest,
      id: `i${number}`,
      appId,
      configId: '2026-01-02T10:00:00.000Z',
      phase: 'running',
      place: { agentId: 'a', host, values: { rack: host }, ports: [31_000, null], launchedAt: 1 },
      task: { state: 'TASK_RUNNING', addresses: [] },
      health: [{ isAlive: true, consecutiveFailures: 0 }],
      isHealthy: true,
    };
  });
const deployments = fc.record({
  id: uuids,
  version: texts,
  affectedApps: fc.array(ids),
  steps: fc.constant([[{ action: 'StartApplication' as const, app: '/web' }]]),
  step: fc.nat(),
  original: fc
    .array(apps, { maxLength: 120 })
    .map((all) => Object.fromEntries(all.map((app, at) => [`/app${at}`, at % 5 === 0 ? null : app]))),
}) satisfies fc.Arbitrary<Deployment>;
const jobs = fc
  .record({ spec: fc.record({ id: uuids, run: fc.record({ cmd: texts }) }), version: texts, nextDueAt: times })
  .map((job) => job as unknown as Job);
const runs = fc
  .record({
    id: uuids,
    jobId: uuids,
    dueAt: times,
    attempt: fc.nat(),
    state: fc.constant('running'),
    spec: fc.record({ id: uuids, run: fc.record({ cmd: texts }) }),
  })
  .map((run) => run as unknown as Run);

const records: fc.Arbitrary<StoredRecord> = fc.oneof(
  fc.record({ kind: fc.constant('framework' as const), id: texts }),
  fc.record({ kind: fc.constant('app' as const), app: apps }),
  fc.record({ kind: fc.constant('versions' as const), appId: ids, versions: fc.array(apps) }),
  fc.record({ kind: fc.constant('group' as const), group: groups }),
  { weight: 8, arbitrary: fc.record({ kind: fc.constant('instance' as const), instance: instances }) },
  fc.record({ kind: fc.constant('deployment' as const), deployment: deployments }),
  fc.record({ kind: fc.constant('job' as const), job: jobs }),
  fc.record({ kind: fc.constant('run' as const), run: runs }),
  fc.record({ kind: fc.constant('runs' as const), jobId: uuids, runs: fc.array(runs) }),
);
const names: fc.Arbitrary<StoredRecordId> = fc.oneof(
  fc.record({ kind: fc.constantFrom('app' as const, 'versions' as const, 'group' as const), id: ids }),
  fc.record({ kind: fc.constantFrom('deployment' as const, 'job' as const, 'runs' as const), id: uuids }),
  { weight: 4, arbitrary: instances.map(({ appId, id }) => ({ kind: 'instance' as const, appId, id })) },
  fc.record({ kind: fc.constant('run' as const), jobId: uuids, id: uuids }),
);
const changes: fc.Arbitrary<RecordChange> = fc.oneof(
  { weight: 3, arbitrary: records.map((record) => ({ type: 'persist' as const, kind: 'put' as const, record })) },
  names.map((name) => ({ type: 'persist' as const, kind: 'remove' as const, name })),
);

function nameOf(record: StoredRecord): StoredRecordId | { readonly kind: 'framework' } {
  switch (record.kind) {
    case 'framework':
      return { kind: 'framework' };
    case 'app':
      return { kind: 'app', id: record.app.spec.id };
    case 'versions':
      return { kind: 'versions', id: record.appId };
    case 'group':
      return { kind: 'group', id: record.group.id };
    case 'instance':
      return { kind: 'instance', appId: record.instance.appId, id: record.instance.id };
    case 'deployment':
      return { kind: 'deployment', id: record.deployment.id };
    case 'job':
      return { kind: 'job', id: record.job.spec.id };
    case 'run':
      return { kind: 'run', jobId: record.run.jobId, id: record.run.id };
    case 'runs':
      return { kind: 'runs', id: record.jobId };
  }
}

/** Returns the part of a record that is stored. After a takeover, status updates and checks supply the rest. */
function storedPartOf(record: StoredRecord): StoredRecord {
  if (record.kind !== 'instance') return record;
  const { isHealthy: _isHealthy, task: _task, ...instance } = record.instance;
  return { kind: 'instance', instance: { ...instance, health: [] } };
}

class Model {
  readonly #records = new Map<string, StoredRecord>();

  apply(change: RecordChange): void {
    if (change.kind === 'put') this.#records.set(JSON.stringify(nameOf(change.record)), storedPartOf(change.record));
    else this.#records.delete(JSON.stringify(change.name));
  }

  get records(): readonly StoredRecord[] {
    return sorted([...this.#records.values()]);
  }
}

function sorted(all: readonly StoredRecord[]): readonly StoredRecord[] {
  const order = (record: StoredRecord) => JSON.stringify(nameOf(record));
  return [...all].sort((left, right) => (order(left) < order(right) ? -1 : 1));
}

function decodeAll(records: RecordCodec, entries: Parameters<RecordCodec['decode']>[0]): DecodedRecords {
  const work = records.decode(entries);
  for (;;) {
    const { done, value } = work.next();
    if (done === true) return { ...value, records: [...value.records, ...records.readInstances()] };
  }
}

describe('records in the store', () => {
  it('are read back unchanged across scheduler takeovers', async () => {
    await fc.assert(
      fc.property(fc.array(fc.array(changes, { maxLength: 30 }), { maxLength: 6 }), (terms) => {
        const store = new Map<string, Uint8Array>();
        const model = new Model();
        const entries = () => [...store].map(([key, value]) => ({ key, value }));
        for (const term of terms) {
          const kept = new RecordCodec();
          expect(decodeAll(kept, entries()).leftovers).toEqual([]);
          for (const change of term) {
            model.apply(change);
            for (const [key, value] of kept.encode([change])) {
              if (value === undefined) store.delete(key);
              else store.set(key, value);
            }
          }
        }
        expect(sorted(decodeAll(new RecordCodec(), entries()).records)).toEqual(model.records);
        for (const [key, value] of store) {
          expect(Buffer.byteLength(key)).toBeLessThanOrEqual(512);
          expect(value.length).toBeLessThanOrEqual(MAX_VALUE_BYTES);
        }
      }),
      { numRuns: 300 },
    );
  });

  it('keep the configuration of an instance under the key that every release reads', async () => {
    await fc.assert(
      fc.property(instances, (instance) => {
        const change = { type: 'persist', kind: 'put', record: { kind: 'instance', instance } } as const;
        const pages = Array.from(
          new RecordCodec().encode([change]),
          ([key, value]) => value && decodeValue(key, value),
        );
        expect(pages).toMatchObject([{ instances: [{ version: instance.configId }] }]);
        expect(pages).not.toHaveProperty('0.instances.0.configId');
      }),
    );
  });

  it('are the same whether a step is encoded at once or change by change', async () => {
    await fc.assert(
      fc.property(fc.array(changes, { maxLength: 60 }), (step) => {
        const read = (lots: readonly (readonly RecordChange[])[]) => {
          const kept = new RecordCodec();
          const store = new Map<string, Uint8Array>();
          for (const lot of lots)
            for (const [key, value] of kept.encode(lot)) {
              if (value === undefined) store.delete(key);
              else store.set(key, value);
            }
          return sorted(
            decodeAll(
              new RecordCodec(),
              [...store].map(([key, value]) => ({ key, value })),
            ).records,
          );
        };
        expect(read([step])).toEqual(read(step.map((change) => [change])));
      }),
    );
  });
});
