/** How the contents of configuration files are stored, counted and reported. */

import { randomBytes } from 'node:crypto';
import { expect, it } from 'vitest';
import { AppTable } from '../../../src/services/core/model/app-table.js';
import type { StoredRecord } from '../../../src/services/core/protocol/protocol.js';
import { storedRecordIdOf } from '../../../src/services/core/protocol/record-name.js';
import type { App } from '../../../src/services/records/apps.js';
import { costOfChange } from '../../../src/services/store/change-cost.js';
import { MAX_VALUE_BYTES } from '../../../src/services/store/codec.js';
import { type RecordChange, RecordCodec } from '../../../src/services/store/record-codec.js';
import { appSpec } from '../../sim/services/specs.js';
import { startJobsPort } from './http/jobs-fixture.js';
import { startSimulatedPort, WEB } from './http/simulated-port.js';

const LARGEST = { content: randomBytes(256 * 1024).toString('base64'), encoding: 'base64' } as const;
const appWith = (content: string) => ({ spec: appSpec('/web', { files: { a: { content } } }), version: 'v' }) as App;
const put = (record: StoredRecord): RecordChange => ({ type: 'persist', kind: 'put', record });

class Store {
  readonly values = new Map<string, Uint8Array>();
  codec = new RecordCodec();

  get contentCount(): number {
    return [...this.values.keys()].filter((key) => key.startsWith('file/')).length;
  }

  write(changes: readonly RecordChange[], limit?: number): number {
    const writes = [...this.codec.encode(changes)];
    for (const [key, value] of writes.slice(0, limit)) {
      expect(value?.length ?? 0).toBeLessThanOrEqual(MAX_VALUE_BYTES);
      if (value === undefined) this.values.delete(key);
      else this.values.set(key, value);
    }
    return writes.length;
  }

  takeOver(): readonly StoredRecord[] {
    this.codec = new RecordCodec();
    const work = this.codec.decode([...this.values].map(([key, value]) => ({ key, value })));
    for (;;) {
      const { done, value } = work.next();
      if (done === true) return value.records;
    }
  }
}

const app = appWith('text');
const job = { id: 'report', run: { files: app.spec.files } };
const run = { id: 'r1', jobId: 'report', spec: job };
const RECORDS = [
  { kind: 'app', app },
  { kind: 'app', app: { spec: { id: '/pod', pod: { containers: [{ files: app.spec.files }] } } } },
  { kind: 'versions', appId: '/web', versions: [app, app] },
  { kind: 'versions', appId: '/web@app-v', versions: [app], archived: { id: '/web', until: 'v' } },
  { kind: 'job', job: { spec: job } },
  { kind: 'run', run },
  { kind: 'runs', jobId: 'report', runs: [run, run] },
  { kind: 'release-plan', id: 'shop/1', plan: { spec: { services: { web: { kind: 'app', spec: app.spec } } } } },
  {
    kind: 'release-plan',
    id: 'shop/2',
    plan: { spec: { services: {} }, before: { report: { kind: 'job', spec: job }, added: null } },
  },
  { kind: 'deployment', deployment: { id: 'd1', original: { '/web': app, '/new': null } } },
] as readonly StoredRecord[];

it.each(RECORDS)('keeps a content until its last record, of kind $kind, is removed', (last) => {
  const remove = (record: StoredRecord) =>
    ({ type: 'persist', kind: 'remove', name: storedRecordIdOf(record) }) as const;
  for (const takesOver of [false, true]) {
    const store = new Store();
    store.write(RECORDS.map(put));
    if (takesOver) expect(store.takeOver()).toEqual(RECORDS);
    store.write(RECORDS.filter((record) => record !== last).map(remove));
    expect(store.contentCount).toBe(1);
    store.write([remove(last)]);
    expect(store.values.size).toBe(0);
  }
});

it('keeps 50 versions with the largest file, and writes its content only once', () => {
  const store = new Store();
  const large = appWith(LARGEST.content);
  const history = { kind: 'versions', appId: '/web', versions: Array(50).fill(large) } as const;
  store.write([put({ kind: 'app', app: appWith(LARGEST.content) })]);
  expect(store.write([put(history)])).toBe(1);
  expect(store.takeOver()[1]).toEqual(history);
});

it.each([0, 1, 2, 3])('loads a whole definition and leaks no content after a crash at key %i of a change', (limit) => {
  const store = new Store();
  store.write([put({ kind: 'app', app })]);
  expect(store.write([put({ kind: 'app', app: appWith('new') })], limit)).toBe(3);
  expect(store.takeOver()).toEqual([{ kind: 'app', app: limit < 2 ? app : appWith('new') }]);
  store.write([]);
  expect(store.contentCount).toBe(1);
});

it('charges store space once for a new content, and not for a stored one', () => {
  const apps = ['/a', '/b'].map((id) => ({ id, spec: appSpec(id, { files: { a: LARGEST } }), basedOn: null }));
  const cost = (isStored: boolean) =>
    costOfChange({ type: 'apps', apps, force: false }, { apps: new AppTable(), groups: new Map() }, () => isStored)
      .bytes /
    (256 * 1024);
  expect([Math.floor(cost(false)), Math.floor(cost(true))]).toEqual([1, 0]);
});

it('returns contents only for a single app, and archives them with a deleted app', async () => {
  const { ask, events, get, world } = await startSimulatedPort();
  expect((await ask('POST', '/v2/apps', { ...WEB, instances: 0, files: { a: LARGEST } })).status).toBe(201);
  for (let mem = 32; mem < 40; mem++) await ask('PUT', `/v2/apps${WEB.id}`, { mem });
  expect((await get(`/mesoctl/v1/apps${WEB.id}`)).spec.files).toEqual({ a: LARGEST });
  const lists = await Promise.all(['/mesoctl/v1/apps', '/mesoctl/v1/apps?first=1', '/v2/apps', '/v2/groups'].map(get));
  expect(JSON.stringify([lists, events.map(({ body }) => body)])).not.toContain('content');
  await ask('DELETE', `/v2/apps${WEB.id}`);
  expect([...world.core.view.archive.values()].flatMap(({ versions }) => versions)).toHaveLength(9);
  expect(await get('/mesoctl/v1/features/used')).toEqual({ features: ['files'], examples: [WEB.id] });
});

it('returns contents only for a single job, and not for its runs', async () => {
  const { ask } = await startJobsPort();
  await ask('PUT', '/mesoctl/v1/jobs/report', { run: { cmd: 'report', files: app.spec.files } });
  const started = await ask('POST', '/mesoctl/v1/jobs/report/runs', {});
  const { runs, spec } = (await ask('GET', '/mesoctl/v1/jobs/report')).json;
  expect([runs.length, spec.run.files]).toEqual([1, app.spec.files]);
  expect(JSON.stringify([runs, started.json, (await ask('GET', '/mesoctl/v1/jobs')).json])).not.toContain('content');
});
