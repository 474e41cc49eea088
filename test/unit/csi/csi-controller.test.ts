/** The scheduler's calls to a plugin's controller service. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { deferred } from '../../../src/base/system/deferred.js';
import { createSharedAbortController } from '../../../src/base/system/shared-signal.js';
import { callController } from '../../../src/csi/call-controller.js';
import * as methods from '../../../src/csi/controller-methods.js';
import { checkCsiPlugins } from '../../../src/runtime/doctor/check-csi-plugins.js';
import type { ServicesEvent } from '../../../src/services/core/protocol/protocol.js';
import { ControllerCalls } from '../../../src/services/shell/controller-calls.js';
import { encodeProtobuf } from '../../../src/wire/codec.js';
import type { ControllerCall } from '../../../src/wire/csi-controller.js';
import { FakeNodeService, fail, frame, respond } from './fake-node-service.js';

const MB = 2 ** 20;
const plugin = 'disks';
const CALLS = {
  create: { plugin, type: 'create', name: 'n', size: 2, fsType: 'x', parameters: { p: 'q' }, topology: { z: '1' } },
  attach: { plugin, type: 'attach', providerId: 'v', nodeId: 'm', fsType: 'x', context: { c: 'd' } },
  detach: { plugin, type: 'detach', providerId: 'v', nodeId: 'm' },
  expand: { plugin, type: 'expand', providerId: 'v', size: 2, fsType: 'x' },
  delete: { plugin, type: 'delete', providerId: 'v' },
} as const satisfies Record<string, ControllerCall>;
/** Encoded capabilities of the plugin, and of its controller. */
const [CONTROLLER, TOPOLOGY, ONLINE, OFFLINE] = ['0a040a020801', '0a040a020802', '0a0412020801', '0a0412020802'];
const ALL_RPCS = '0a040a0208010a040a0208020a040a020809';

let dir: string;
let service: FakeNodeService;
/** The response of each method: encoded in hex, a message, an error status, or null for none. */
let responses: Record<string, string | object | number | null>;

const host = () => ({ hostname: 'm1', csiPluginConfigDir: dir });
const changes = () => service.calls.filter(({ name }) => name.endsWith('Volume'));
const call = (given: ControllerCall) =>
  callController(given, { ...host(), signal: new AbortController().signal, mayChange: async () => true });
const failure = (type: string, text: string) => ({ type, message: expect.stringContaining(text) });

function writePlugin(fields: object = {}): void {
  const endpoints = [{ csi_service: 'CONTROLLER_SERVICE', endpoint: join(dir, '.sock') }];
  const text = JSON.stringify({ type: plugin, endpoints, secrets_file: join(dir, '.secrets'), ...fields });
  writeFileSync(join(dir, 'disks.json'), text);
}

beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), 'mesoctl-csi-'));
  writePlugin();
  writeFileSync(join(dir, '.secrets'), '{"s": "t0"}');
  responses = {
    GetPluginCapabilities: CONTROLLER + TOPOLOGY,
    ControllerGetCapabilities: ALL_RPCS,
    CreateVolume: { volume: { volume_id: 'v' } },
  };
  service = new FakeNodeService();
  service.intercept = ({ name, stream }) => {
    const { [name]: response = '' } = responses;
    if (response === null) return true;
    if (typeof response === 'number') return fail(stream, response, 'no: t0');
    if (typeof response === 'string') return respond(stream, frame(Buffer.from(response, 'hex')));
    return respond(stream, frame(Buffer.from(encodeProtobuf(Reflect.get(methods, name).response, response))));
  };
  await service.listen(join(dir, '.sock'));
});
afterEach(async () => {
  vi.useRealTimers();
  await service.close();
  rmSync(dir, { recursive: true });
});

describe('a controller call', () => {
  const [range, capability, secrets, zone] = [
    '1205 0880808001',
    '09 12030a0178 1a020801',
    '07 0a0173 12027430',
    '08 0a06 0a017a 120131',
  ];

  it.each([
    ['create', `0a016e ${range} 1a${capability} 2206 0a0170 120171 2a${secrets} 3a14 0a${zone} 12${zone}`],
    ['attach', `0a0176 12016d 1a${capability} 2a${secrets} 3206 0a0163 120164`],
    ['detach', `0a0176 12016d 1a${secrets}`],
    ['expand', `0a0176 ${range} 1a${secrets} 22${capability}`],
    ['delete', `0a0176 12${secrets}`],
  ] as const)('to %s uses the field numbers of the specification', async (type, hex) => {
    expect(await call(CALLS[type])).toMatchObject({ type: 'done' });
    expect(changes().map(({ bytes }) => bytes.toString('hex'))).toEqual([hex.replaceAll(' ', '')]);
  });

  it('reads the responses of the specification', async () => {
    responses.CreateVolume = `0a1a 088080c001 120176 1a06 0a0163 120164 2a${zone}`.replaceAll(' ', '');
    responses.ControllerPublishVolume = '0a060a0163120164';
    responses.ControllerExpandVolume = '088080c0011001';
    const volume = { id: 'v', size: 3, context: { c: 'd' }, topology: [{ z: '1' }] };
    expect(await call(CALLS.create)).toEqual({ type: 'done', volume });
    expect(await call(CALLS.attach)).toEqual({ type: 'done', publishContext: { c: 'd' } });
    expect(await call(CALLS.expand)).toEqual({ type: 'done', size: 3 });
  });

  it('takes an unknown capacity as the requested one, and omits a topology that is not advertised', async () => {
    responses.GetPluginCapabilities = CONTROLLER;
    expect(await call(CALLS.create)).toEqual({ type: 'done', volume: { id: 'v', size: 2 } });
    expect(changes()[0]?.request.accessibility_requirements).toBeUndefined();
  });

  it.each([
    ['attach', '', { type: 'done' }],
    ['detach', '', { type: 'done' }],
    ['expand', ONLINE, { type: 'done', size: 2 }],
    ['expand', OFFLINE, failure('rejected', 'cannot expand')],
    ['create', '', failure('rejected', 'CREATE_DELETE_VOLUME')],
    ['delete', '', failure('rejected', 'CREATE_DELETE_VOLUME')],
  ] as const)('to %s is not sent unless it is advertised (%s)', async (type, expansion, result) => {
    responses = { GetPluginCapabilities: CONTROLLER + expansion };
    expect([await call(CALLS[type]), changes()]).toEqual([result, []]);
  });

  it('is rejected only with a status that proves that it had no effect', async () => {
    const rejected: number[] = [];
    for (let status = 1; status <= 17; status++) {
      responses.ControllerPublishVolume = status;
      const { type } = await call(CALLS.attach);
      if (type === 'rejected') rejected.push(status);
      else expect(type).toBe('unknown');
    }
    expect(rejected).toEqual([3, 5, 7, 8, 9, 11, 12, 16]);
  });

  it.each([
    ['delete', 'DeleteVolume', 5, { type: 'done' }],
    ['detach', 'ControllerUnpublishVolume', 5, failure('rejected', 'the machine exist')],
    ['create', 'CreateVolume', 3, failure('rejected', "Correct the class's parameters")],
    [
      'create',
      'CreateVolume',
      8,
      failure(
        'rejected',
        'disks on master m1: CreateVolume failed with RESOURCE_EXHAUSTED: "no: [redacted]". Raise the quota',
      ),
    ],
    ['detach', 'ControllerGetCapabilities', 13, failure('unsent', 'ControllerGetCapabilities failed')],
    ['detach', 'GetPluginCapabilities', '', failure('unsent', 'no controller service')],
    ['create', 'CreateVolume', '0aff', failure('unknown', 'an invalid message')],
    ['create', 'CreateVolume', '', failure('unknown', 'no printable ID')],
    ['expand', 'ControllerExpandVolume', { capacity_bytes: 2 * MB - 1 }, failure('unknown', '1 MB instead of 2 MB')],
  ] as const)('to %s handles %s with %j', async (type, method, response, result) => {
    responses[method] = response;
    expect(await call(CALLS[type])).toEqual(result);
  });

  const long = 'x'.repeat(9000);
  it.each([
    { volume_id: long },
    { volume_id: '\u001b[2J' },
    { volume_context: { long } },
    { accessible_topology: [{ segments: { long } }] },
    { capacity_bytes: -1 },
    { capacity_bytes: 2n ** 60n },
  ])('does not accept an invalid volume (%#)', async (fields) => {
    responses.CreateVolume = { volume: { volume_id: 'v', ...fields } };
    expect(await call(CALLS.create)).toEqual(failure('unknown', 'CreateVolume returned'));
  });

  it('does not accept an oversized context of an attachment', async () => {
    responses.ControllerPublishVolume = { publish_context: { long } };
    expect(await call(CALLS.attach)).toEqual(failure('unknown', 'a context of more than'));
  });

  it('deletes a new volume that is too small', async () => {
    responses.CreateVolume = { volume: { volume_id: 'v', capacity_bytes: MB } };
    expect(await call(CALLS.create)).toEqual(failure('rejected', 'so it was deleted'));
    expect(service.changes).toEqual(['Delete v']);
    responses.DeleteVolume = 9;
    expect(await call(CALLS.create)).toEqual(failure('unknown', '"v" with 1 MB instead of 2 MB, and it remains'));
  });

  it('never detaches a volume from all machines', async () => {
    expect([await call({ ...CALLS.detach, nodeId: '' }), changes()]).toEqual([failure('unsent', 'node ID'), []]);
  });

  it.each([
    [{ type: 'other' }, 'defines its controller. Every master needs'],
    [{ typo: 1 }, 'unknown key "typo"'],
    [{ secrets_file: '/nonexistent' }, 'invalid secrets_file'],
    [{ endpoints: [{ csi_service: 'CONTROLLER_SERVICE', endpoint: '/nonexistent' }] }, '(ENOENT). Start the plugin'],
  ])('is unsent until the file with %j is corrected', async (fields, message) => {
    writePlugin(fields);
    expect(await call(CALLS.delete)).toEqual(failure('unsent', message));
    writePlugin();
    expect(await call(CALLS.delete)).toEqual({ type: 'done' });
  });
});

it('lets the doctor check a controller', async () => {
  expect(await checkCsiPlugins(dir)).toMatchObject([{ state: 'ok', found: 'disks (controller)' }]);
  responses.GetPluginCapabilities = '';
  expect(await checkCsiPlugins(dir)).toMatchObject([{ state: 'missing' }]);
});

describe("the scheduler's shell", () => {
  function start(confirm = async () => true) {
    const term = createSharedAbortController();
    const events: ServicesEvent[] = [];
    const calls = new ControllerCalls({
      ...host(),
      lease: { confirm },
      signal: term.signal,
      post: (event) => events.push(event),
    });
    const perform = (id: string, given: ControllerCall) =>
      calls.perform({ type: 'afterPersist', kind: 'call-controller', id, call: given });
    return { events, perform, term };
  }

  function whenReceived(name: string, count: number): Promise<void> {
    const { promise, resolve } = deferred<void>();
    const { intercept } = service;
    service.intercept = (received) => {
      if (service.calls.filter((one) => one.name === name).length === count) resolve();
      return intercept(received);
    };
    return promise;
  }

  it.each([true, false])('changes a volume only if the lease is confirmed: %s', async (isHeld) => {
    const { events, perform } = start(async () => isHeld);
    await perform('1', CALLS.delete);
    expect(events).toMatchObject([
      { kind: 'controller-result', id: '1', result: { type: isHeld ? 'done' : 'unsent' } },
    ]);
    expect(changes()).toHaveLength(isHeld ? 1 : 0);
  });

  it('sends nothing if the term ends while the lease is in doubt', async () => {
    const { events, perform, term } = start(async () => {
      term.abort();
      return true;
    });
    await perform('1', CALLS.delete);
    expect([events, changes()]).toEqual([[], []]);
  });

  it('limits concurrent calls, lets others pass hanging ones, and cancels those when the term ends', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    responses.ControllerPublishVolume = null;
    const { events, perform, term } = start();
    const received = whenReceived('ControllerPublishVolume', 16);
    const hanging = Array.from({ length: 16 }, (_, i) => perform(`${i}`, CALLS.attach));
    const next = perform('next', CALLS.delete);
    await received;
    await perform('other', { ...CALLS.delete, plugin: 'other' });
    expect(service.calls).toHaveLength(3 * 16);
    vi.advanceTimersByTime(5000);
    await next;
    term.abort();
    await Promise.all(hanging);
    expect(events).toMatchObject([{ id: 'other' }, { id: 'next', result: { type: 'done' } }]);
  });
});
