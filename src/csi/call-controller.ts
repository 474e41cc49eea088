/** Performs the scheduler's calls to a plugin's controller service, and decides what each outcome proves. */
import { BYTES_PER_MB } from '../base/byte-units.js';
import { getErrorMessage } from '../base/error.js';
import type { GrpcErrorCode } from '../net/grpc.js';
import type { ControllerCall, ControllerResult } from '../wire/csi-controller.js';
import type { Int64 } from '../wire/int64.js';
import type { StringMap } from '../wire/network-volumes.js';
import {
  isPluginMap,
  isProviderId,
  MAX_PLUGIN_MAP_CHARS,
  MAX_PROVIDER_ID_CHARS,
} from '../wire/validation/mount-requests.js';
import { CsiConnectError, CsiError, callCsiPlugin, sanitizeCsiText } from './call-plugin.js';
import * as csi from './controller-methods.js';
import type { CsiMethod } from './methods.js';
import { type CsiController, readCsiPluginConfig } from './plugin-config.js';

/** The master on which the scheduler runs. */
export interface ControllerHost {
  readonly hostname: string;
  readonly csiPluginConfigDir?: string | undefined;
}

export interface ControllerCallOptions extends ControllerHost {
  /** Cancels the call. */
  readonly signal: AbortSignal;
  /** Awaited immediately before each request that changes something. False prevents the request. */
  mayChange(): Promise<boolean>;
}

type CallOf<Type> = Extract<ControllerCall, { readonly type: Type }>;
type Fixes = Readonly<Partial<Record<GrpcErrorCode, string>>>;

interface Session extends Awaited<ReturnType<typeof readCapabilities>> {
  send<Request extends object, Response extends object>(
    method: CsiMethod<Request, Response>,
    request: NoInfer<Request>,
  ): Promise<Response>;
}

/** The deadline of requests that involve only the plugin, and not the provider. */
const QUERY_TIMEOUT_MS = 10_000;
/**
 * The codes with which a plugin refuses a call before it has any effect. ALREADY_EXISTS is not among them, because it
 * means that the volume or attachment exists.
 */
const REFUSALS: readonly (GrpcErrorCode | undefined)[] = [
  'FAILED_PRECONDITION',
  'INVALID_ARGUMENT',
  'NOT_FOUND',
  'OUT_OF_RANGE',
  'PERMISSION_DENIED',
  'RESOURCE_EXHAUSTED',
  'UNAUTHENTICATED',
  'UNIMPLEMENTED',
];

const CHECK_LOG = "Check the plugin's log";
const CHECK_CREDENTIALS = "Check the plugin's credentials, its secrets_file and their permissions at the provider";
const CHECK_ENDPOINT = 'Check that the CONTROLLER_SERVICE endpoint is the controller of a plugin for CSI 1.x';
const CHECK_EXISTENCE = 'Check that the volume and the machine exist at the provider';
const CHECK_CLASS = "Correct the class's parameters or file system with mesoctl storage set";
const COMMON_FIXES: Fixes = {
  INVALID_ARGUMENT: "Check the class's file system, and the plugin's secrets_file and log",
  OUT_OF_RANGE: 'Choose a size that the provider supports',
  NOT_FOUND: 'Check that the volume exists at the provider',
  FAILED_PRECONDITION: 'Detach the volume from any other machine at the provider',
  PERMISSION_DENIED: CHECK_CREDENTIALS,
  UNAUTHENTICATED: CHECK_CREDENTIALS,
  RESOURCE_EXHAUSTED: 'Raise the quota at the provider, or delete other volumes',
  UNIMPLEMENTED: CHECK_ENDPOINT,
};
const FIXES: Readonly<Partial<Record<ControllerCall['type'], Fixes>>> = {
  create: {
    INVALID_ARGUMENT: CHECK_CLASS,
    NOT_FOUND: CHECK_CLASS,
    FAILED_PRECONDITION: CHECK_CLASS,
    ALREADY_EXISTS: 'The provider has a volume with this name and other settings: rename or delete it there',
  },
  attach: {
    NOT_FOUND: CHECK_EXISTENCE,
    ALREADY_EXISTS: 'The volume is attached to this machine with other settings: detach it at the provider',
    RESOURCE_EXHAUSTED: "Raise the machine's limit of attached volumes, or move other volumes away from it",
  },
  // A plugin returns OK if it can regard a missing volume or node as detached. NOT_FOUND says that it cannot.
  detach: { NOT_FOUND: CHECK_EXISTENCE, FAILED_PRECONDITION: CHECK_LOG },
  delete: { FAILED_PRECONDITION: 'Detach the volume and delete its snapshots at the provider' },
};

/** Reads the plugin's file and capabilities, and makes the call. Never rejects. */
export async function callController(call: ControllerCall, options: ControllerCallOptions): Promise<ControllerResult> {
  const { hostname, mayChange, signal } = options;
  const prefix = `CSI plugin ${call.plugin} on master ${hostname}: `;
  let failureType: 'rejected' | 'unknown' | 'unsent' = 'unsent';
  try {
    const plugin = await findController(call.plugin, options);
    const send: Session['send'] = async (method, request) => {
      if (!(await mayChange())) throw new Error('this process is no longer the active scheduler');
      failureType = 'unknown';
      return callCsiPlugin(plugin, method, request, undefined, signal).catch((error: unknown) => {
        // An error of another class is that of the secrets file.
        if (!(error instanceof CsiError) || error instanceof CsiConnectError) failureType = 'unsent';
        else if (REFUSALS.includes(error.finalCode)) failureType = 'rejected';
        throw error;
      });
    };
    const capabilities = await readCapabilities(plugin, signal);
    if (call.type === 'probe') return { type: 'done' };
    const result = await perform(call, { ...capabilities, send });
    return result.type === 'done' ? result : { ...result, message: prefix + result.message };
  } catch (error) {
    const isConflict = error instanceof CsiError && error.finalCode === 'FAILED_PRECONDITION';
    return { type: failureType, message: prefix + explain(error, FIXES[call.type]), ...(isConflict && { isConflict }) };
  }
}

/** Throws CsiError if the socket is not that of a working controller service. */
export async function readCapabilities(plugin: CsiController, signal?: AbortSignal, timeoutMs = QUERY_TIMEOUT_MS) {
  const { capabilities: general = [] } = await callCsiPlugin(plugin, csi.GetPluginCapabilities, {}, timeoutMs, signal);
  const services = general.map(({ service }) => service?.type);
  // This is an error, because a detach must not be skipped only because the plugin was started in the wrong mode.
  if (!services.includes(csi.SERVICE.CONTROLLER_SERVICE))
    throw new CsiError('the plugin has no controller service', CHECK_ENDPOINT);
  const { capabilities = [] } = await callCsiPlugin(plugin, csi.ControllerGetCapabilities, {}, timeoutMs, signal);
  return {
    has: (name: keyof typeof csi.RPC) => capabilities.some(({ rpc }) => rpc?.type === csi.RPC[name]),
    hasTopology: services.includes(csi.SERVICE.VOLUME_ACCESSIBILITY_CONSTRAINTS),
    expandsOnline: general.some(({ volume_expansion }) => volume_expansion?.type === csi.ONLINE_EXPANSION),
  };
}

async function findController(type: string, { csiPluginConfigDir: directory }: ControllerHost): Promise<CsiController> {
  const fix = 'Every master needs the plugin, and a file with its CONTROLLER_SERVICE endpoint in that directory';
  if (!directory) throw new CsiError('the master was started without --csi-plugin-config-dir', fix);
  const { controllers, errors } = await readCsiPluginConfig(directory);
  const plugin = controllers.get(type);
  if (plugin !== undefined) return plugin;
  const [invalid] = errors;
  const ignored = invalid === undefined ? '' : `. The master ignored ${invalid.path}: ${invalid.message}`;
  throw new CsiError(`no file in ${directory} defines its controller`, fix + ignored);
}

async function perform(call: Exclude<ControllerCall, { type: 'probe' }>, session: Session): Promise<ControllerResult> {
  const { expandsOnline, has, send } = session;
  if (call.type === 'create')
    return has('CREATE_DELETE_VOLUME') ? create(call, session) : lacks('CREATE_DELETE_VOLUME');
  const volume_id = call.providerId;
  switch (call.type) {
    case 'delete':
      return has('CREATE_DELETE_VOLUME') ? deleteVolume(volume_id, session) : lacks('CREATE_DELETE_VOLUME');
    case 'attach': {
      if (!has('PUBLISH_UNPUBLISH_VOLUME')) return { type: 'done' };
      const { publish_context = {} } = await send(csi.ControllerPublishVolume, {
        volume_id,
        node_id: call.nodeId,
        volume_capability: capabilityOf(call),
        volume_context: call.context,
      });
      if (!isPluginMap(publish_context))
        throw invalidResponse('ControllerPublishVolume', `a context of more than ${MAX_PLUGIN_MAP_CHARS} characters`);
      return { type: 'done', publishContext: unlessEmpty(publish_context) };
    }
    case 'detach':
      // Without a node ID, the plugin would detach the volume from every machine.
      if (call.nodeId === '') throw new Error('cannot detach a volume without a node ID');
      if (!has('PUBLISH_UNPUBLISH_VOLUME')) return { type: 'done' };
      await send(csi.ControllerUnpublishVolume, { volume_id, node_id: call.nodeId });
      return { type: 'done' };
    case 'expand': {
      // A plugin with online expansion that does not expand in its controller does so in NodeExpandVolume.
      if (!has('EXPAND_VOLUME')) return expandsOnline ? { type: 'done', size: call.size } : lacks('EXPAND_VOLUME');
      const request = { volume_id, capacity_range: rangeOf(call), volume_capability: capabilityOf(call) };
      const size = sizeOf('ControllerExpandVolume', await send(csi.ControllerExpandVolume, request), call);
      if (size < call.size) throw invalidResponse('ControllerExpandVolume', `${size} MB instead of ${call.size} MB`);
      return { type: 'done', size };
    }
  }
}

async function create(call: CallOf<'create'>, session: Session): Promise<ControllerResult> {
  const { hasTopology, send } = session;
  const place = hasTopology && unlessEmpty(call.topology) !== undefined ? [{ segments: call.topology }] : undefined;
  const { volume = {} } = await send(csi.CreateVolume, {
    name: call.name,
    capacity_range: rangeOf(call),
    volume_capabilities: [capabilityOf(call)],
    parameters: call.parameters,
    accessibility_requirements: place && { requisite: place, preferred: place },
  });
  const { accessible_topology = [], volume_context = {}, volume_id: id } = volume;
  if (!isProviderId(id))
    throw invalidResponse(
      'CreateVolume',
      `no printable ID of up to ${MAX_PROVIDER_ID_CHARS} characters for ${call.name}`,
    );
  const quoted = `the volume "${sanitizeCsiText(id)}"`;
  const topology = hasTopology ? accessible_topology.map(({ segments }) => ({ ...segments })) : [];
  if (!isPluginMap(volume_context) || JSON.stringify(topology).length > MAX_PLUGIN_MAP_CHARS)
    throw invalidResponse(
      'CreateVolume',
      `${quoted} with a context or topology of more than ${MAX_PLUGIN_MAP_CHARS} characters`,
    );
  const size = sizeOf('CreateVolume', volume, call);
  if (size >= call.size) {
    const context = unlessEmpty(volume_context);
    return { type: 'done', volume: { id, size, context, topology: topology.length > 0 ? topology : undefined } };
  }
  // The scheduler never learns this ID, so it could not delete the volume later.
  const reason = `CreateVolume returned ${quoted} with ${size} MB instead of ${call.size} MB`;
  return deleteVolume(id, session).then(
    () => ({ type: 'rejected', message: `${reason}, so it was deleted. ${COMMON_FIXES.OUT_OF_RANGE}` }),
    (error: unknown) => ({ type: 'unknown', message: `${reason}, and it remains: ${explain(error, FIXES.delete)}` }),
  );
}

async function deleteVolume(volume_id: string, { send }: Session): Promise<ControllerResult> {
  await send(csi.DeleteVolume, { volume_id }).catch((error: unknown) => {
    if (!(error instanceof CsiError && error.finalCode === 'NOT_FOUND')) throw error;
  });
  return { type: 'done' };
}

function capabilityOf({ fsType }: { readonly fsType: string }) {
  return { mount: { fs_type: fsType }, access_mode: { mode: 'SINGLE_NODE_WRITER' } } as const;
}

function rangeOf({ size }: CallOf<'create' | 'expand'>) {
  return { required_bytes: Math.ceil(size * BYTES_PER_MB) };
}

/** Returns a response's capacity in MB. A capacity of 0 means unknown, and counts as the requested one. */
function sizeOf(
  name: string,
  { capacity_bytes: bytes = 0 }: { capacity_bytes?: Int64 },
  call: CallOf<'create' | 'expand'>,
): number {
  if (typeof bytes !== 'number' || bytes < 0) throw invalidResponse(name, `a capacity of ${bytes} bytes`);
  const size = Math.floor(bytes / BYTES_PER_MB);
  return bytes === 0 || bytes >= rangeOf(call).required_bytes ? Math.max(size, call.size) : size;
}

function unlessEmpty(map: StringMap): StringMap | undefined {
  return Object.keys(map).length === 0 ? undefined : { ...map };
}

function lacks(capability: 'CREATE_DELETE_VOLUME' | 'EXPAND_VOLUME') {
  const message =
    capability === 'EXPAND_VOLUME'
      ? 'the plugin cannot expand volumes (no EXPAND_VOLUME). Keep the size, or enable expansion in the plugin'
      : 'the plugin cannot create or delete volumes (no CREATE_DELETE_VOLUME). Use a class with another plugin';
  return { type: 'rejected', message } as const;
}

function invalidResponse(name: string, what: string): CsiError {
  return new CsiError(`${name} returned ${what}`, CHECK_LOG);
}

/** Replaces the fixes that are worded for node calls. */
function explain(error: unknown, fixes: Fixes = {}): string {
  if (error instanceof CsiConnectError) return `${error.message}. Every master needs the plugin`;
  if (!(error instanceof CsiError) || error.finalCode === undefined) return getErrorMessage(error);
  return `${error.reason}. ${fixes[error.finalCode] ?? COMMON_FIXES[error.finalCode] ?? CHECK_LOG}`;
}
