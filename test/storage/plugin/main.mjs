// A CSI plugin for network block devices. It is written from the specification, and shares no code with mesoctl.
// node main.mjs --libraries DIR --provider DIR --node-id NAME --socket PATH [--no-staging]
// Each call and its result are printed as JSON lines. provider.ts describes the switches in SOCKET.switches.
import { rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual, parseArgs } from 'node:util';
import { createControllerService } from './controller.mjs';
import { Disks, readJson } from './disks.mjs';
import { loadCsi, StatusError } from './grpc.mjs';
import { createNodeService } from './node.mjs';

const { values: flags } = parseArgs({
  options: {
    libraries: { type: 'string' },
    provider: { type: 'string' },
    'node-id': { type: 'string' },
    socket: { type: 'string' },
    'no-staging': { type: 'boolean' },
  },
});
const { grpc, csi } = loadCsi(flags.libraries);
/** The volumes with a call in flight. */
const busyVolumes = new Set();

const identityService = {
  getPluginInfo: () => ({ name: 'nbd.csi.example.com', vendor_version: '1.0.0' }),
  getPluginCapabilities: () => ({ capabilities: [{ service: { type: 'CONTROLLER_SERVICE' } }] }),
  probe: () => ({ ready: { value: true } }),
};

async function applySwitches(method, volumeId, request) {
  const read = () => readJson(`${flags.socket}.switches`)?.[volumeId]?.[method] ?? {};
  // The call continues afterwards even if its caller has disconnected, as a mount in the kernel would.
  while (read().hangs) await sleep(20);
  const { failure, secrets } = read();
  if (failure) throw new StatusError(failure.status, failure.message);
  if (secrets && !isDeepStrictEqual(request.secrets, secrets))
    throw new StatusError('UNAUTHENTICATED', 'the provider rejected the credentials');
}

async function handle(method, volumeId, request, handler) {
  if (busyVolumes.has(volumeId)) throw new StatusError('ABORTED', `an operation is pending for ${volumeId}`);
  if (volumeId) busyVolumes.add(volumeId);
  try {
    await applySwitches(method, volumeId, request);
    return (await handler(request)) ?? {};
  } finally {
    busyVolumes.delete(volumeId);
  }
}

function serve(method, handler) {
  return async ({ request }, respond) => {
    const volumeId = request.volume_id ?? request.name;
    const log = (fields) => process.stdout.write(`${JSON.stringify({ method, volumeId, ...fields })}\n`);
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

const disks = new Disks(flags.provider);
const server = new grpc.Server();
for (const [{ service }, handlers] of [
  [csi.Identity, identityService],
  [csi.Controller, createControllerService(disks)],
  [csi.Node, createNodeService(disks, flags['node-id'], !flags['no-staging'])],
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
