// A CSI plugin for network block devices. It is written from the specification, and shares no code with mesoctl.
// node main.mjs --libraries DIR --provider DIR --socket PATH [--address IP | --no-controller]
//   [--node-id NAME [--zone NAME] [--max-volumes N] [--no-staging]]
// Each call and its result are printed as JSON lines. provider.ts describes the switches in SOCKET.switches.
import { rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual, parseArgs } from 'node:util';
import { DEFAULT_ZONE } from './capability.mjs';
import { createControllerService, idOfNewVolume } from './controller.mjs';
import { Disks, readJson } from './disks.mjs';
import { loadCsi, StatusError } from './grpc.mjs';
import { createNodeService } from './node.mjs';

const { values: flags } = parseArgs({
  options: {
    libraries: { type: 'string' },
    provider: { type: 'string' },
    socket: { type: 'string' },
    address: { type: 'string' },
    'no-controller': { type: 'boolean' },
    'node-id': { type: 'string' },
    zone: { type: 'string' },
    'max-volumes': { type: 'string' },
    'no-staging': { type: 'boolean' },
  },
});
const { grpc, csi } = loadCsi(flags.libraries);
/** The volumes with a call in flight. */
const busyVolumes = new Set();

const identityService = {
  getPluginInfo: () => ({ name: 'nbd.csi.example.com', vendor_version: '1.0.0' }),
  getPluginCapabilities: () => ({
    capabilities: [
      { service: { type: 'CONTROLLER_SERVICE' } },
      { service: { type: 'VOLUME_ACCESSIBILITY_CONSTRAINTS' } },
      { volume_expansion: { type: 'OFFLINE' } },
    ],
  }),
  probe: () => ({ ready: { value: true } }),
};

function readSwitches(method, volumeId) {
  const all = readJson(`${flags.socket}.switches`);
  return all?.[volumeId]?.[method] ?? all?.['*']?.[method] ?? {};
}

function print(entry) {
  process.stdout.write(`${JSON.stringify(entry)}\n`);
}

/** The call continues afterwards even if its caller has disconnected, as a mount in the kernel would. */
async function hangWhile(name, method, volumeId, request) {
  const isSet = () => readSwitches(method, volumeId)[name];
  if (isSet()) print({ method, volumeId, isHanging: true, nodeId: flags['node-id'] ?? request.node_id });
  while (isSet()) await sleep(20);
}

function rejectIfSwitched({ failure, secrets }, request) {
  if (failure) throw new StatusError(failure.status, failure.message);
  if (secrets && !isDeepStrictEqual(request.secrets, secrets))
    throw new StatusError('UNAUTHENTICATED', 'the provider rejected the credentials');
}

async function handle(method, volumeId, request, handler) {
  if (busyVolumes.has(volumeId)) throw new StatusError('ABORTED', `an operation is pending for ${volumeId}`);
  if (volumeId) busyVolumes.add(volumeId);
  try {
    await hangWhile('hangs', method, volumeId, request);
    const switches = readSwitches(method, volumeId);
    rejectIfSwitched(switches, request);
    const response = (await handler(request, switches)) ?? {};
    await hangWhile('hangsAfter', method, volumeId, request);
    return response;
  } finally {
    busyVolumes.delete(volumeId);
  }
}

function serve(method, handler) {
  return async ({ request }, respond) => {
    const volumeId = method === 'CreateVolume' ? idOfNewVolume(request) : request.volume_id;
    const log = (fields) => print({ method, volumeId, ...fields });
    log({ request: { ...request, secrets: request.secrets && Object.keys(request.secrets) } });
    try {
      const response = await handle(method, volumeId, request, handler);
      log({ status: 'OK' });
      respond(null, response);
    } catch (error) {
      const status = error instanceof StatusError ? error.status : 'INTERNAL';
      log({ status, message: error.message });
      respond({ code: grpc.status[status], details: error.message });
    }
  };
}

const disks = new Disks(flags.provider, flags.address);
const node = {
  nodeId: flags['node-id'],
  zone: flags.zone ?? DEFAULT_ZONE,
  maxVolumes: Number(flags['max-volumes'] ?? 0),
  hasStaging: !flags['no-staging'],
};
const server = new grpc.Server();
for (const [{ service }, handlers] of [
  [csi.Identity, identityService],
  [csi.Controller, flags['no-controller'] ? {} : createControllerService(disks)],
  [csi.Node, node.nodeId === undefined ? {} : createNodeService(disks, node)],
]) {
  const methods = Object.entries(service)
    .filter(([, { originalName }]) => originalName in handlers)
    .map(([method, { originalName }]) => [method, serve(method, handlers[originalName])]);
  server.addService(service, Object.fromEntries(methods));
}
rmSync(flags.socket, { force: true });
server.bindAsync(`unix://${flags.socket}`, grpc.ServerCredentials.createInsecure(), (error) => {
  if (error) throw error;
});
