/** Chooses the volume that an import fills. With `--agent`, it has the scheduler create one if necessary. */

import { MesoError } from '../../../base/error.js';
import { pause } from '../../../base/system/pause.js';
import { workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { outlivesApp } from '../../../services/records/reservations.js';
import type { AppSpec } from '../../../services/spec/app-spec.js';
import { persistentVolumesOf, volumeMountPathOf } from '../../../services/spec/app-traits.js';
import { parseMemberIndex } from '../../../services/spec/members.js';
import type { VolumeRow } from '../../fields/services/volume-rows.js';
import { type NameUse, NON_DESTRUCTIVE } from '../deleted-names.js';
import { resolveAppAndInstance } from '../resolve-app.js';
import { volumeInUseError } from '../volumes.js';
import { AgentVolumes } from './agent-volumes.js';
import { untilMounted } from './network-mounts.js';
import type { VolumeCatalog } from './volume-catalog.js';
import {
  chooseVolume,
  hasPath,
  isCurrent,
  isOfInstance,
  parseSharedReference,
  preferNamed,
  requireOne,
  splitVolumeReference,
} from './volume-reference.js';

export interface ImportTarget {
  readonly row: VolumeRow;
  readonly agent: AgentVolumes;
  /** The volume on another agent whose place `row` takes. */
  readonly replaced?: VolumeRow | undefined;
}

const POLL_MS = 250;
/** Exceeds the time after which the scheduler gives up on a reservation, including a preemption's default grace period. */
const CREATE_TIMEOUT_MS = 210_000;

/** Calls `fill` with the target. A reservation that was created for it is deleted again if `fill` rejects. */
export async function withImportTarget<T>(
  {
    agent: agentName,
    isDestructive,
    isNewInstance,
    reference,
    signal,
  }: NameUse & {
    readonly reference: string;
    readonly agent: string | undefined;
    /** Adds an instance on `agent`, instead of moving one there. */
    readonly isNewInstance?: boolean | undefined;
    readonly signal: AbortSignal;
  },
  catalog: VolumeCatalog,
  fill: (target: ImportTarget) => Promise<T>,
): Promise<T> {
  const use = { isDestructive };
  // With an agent, the name may mean an app without volumes, so the matches may be irrelevant.
  const matches = await catalog.find(reference, agentName === undefined ? use : NON_DESTRUCTIVE);
  if (agentName === undefined || matches.some(({ id }) => id === reference)) {
    const row = chooseExisting(
      agentName === undefined ? matches : await catalog.find(reference, { ...use, agent: agentName }),
      reference,
    );
    return fill({ row, agent: await AgentVolumes.of(row, catalog) });
  }
  const { appId, instance, memberIndex, volumeName } = await resolveMovedVolume(reference, matches, catalog, use);
  if (isDestructive && matches.some((row) => row.appId === appId)) await catalog.find(reference, use);
  const readRows = async () => (await catalog.ofApp(appId)).filter(({ name }) => name === volumeName);
  const agent = await AgentVolumes.find(agentName, catalog, use);
  const candidates = (await readRows()).filter(({ state }) => !isNewInstance || state === 'importing');
  const { existing, replaced } = planMove(candidates, { agentId: agent.agentId, instance, memberIndex, reference });
  if (replaced?.state === 'in-use') throw volumeInUseError(replaced);
  if (existing !== undefined) return fill({ row: existing, agent, replaced });
  return withNewReservation({ agent, appId, insteadOf: replaced?.instanceId, memberIndex, signal }, catalog, (rows) =>
    fill({
      row: requireOne(
        rows.filter(({ name }) => name === volumeName),
        reference,
      ),
      agent,
      replaced,
    }),
  );
}

/**
 * Creates the volumes of an instance for an import, and passes them to `fill`. Tries to delete them again if their
 * creation or `fill` fails.
 */
export async function withNewReservation<T>(
  {
    agent,
    appId,
    insteadOf,
    memberIndex,
    signal,
  }: {
    readonly agent: AgentVolumes;
    readonly appId: string;
    readonly insteadOf?: string | undefined;
    readonly memberIndex?: number | undefined;
    readonly signal: AbortSignal;
  },
  catalog: VolumeCatalog,
  fill: (rows: readonly VolumeRow[]) => Promise<T>,
): Promise<T> {
  // Probes the agent first, so that nothing is reserved on an agent that is unreachable or too old.
  await agent.list();
  const request = { agentId: agent.agentId, insteadOf, memberIndex };
  const instanceId = await catalog.callServices((services, timeout) =>
    services.createReservation(appId, request, timeout),
  );
  try {
    await untilCreated(catalog, { appId, instanceId, host: agent.host }, signal);
    const read = async () => (await catalog.ofApp(appId)).filter((row) => row.instanceId === instanceId);
    return await fill(await untilMounted(read, { signal }));
  } catch (error) {
    // If this fails too, the volume stays listed as importing, and the next import reuses it.
    await catalog
      .callServices((services, timeout) =>
        services.wipe(outlivesApp({ appId }) ? undefined : appId, instanceId, timeout),
      )
      .catch(() => undefined);
    throw error;
  }
}

interface MovedVolume {
  readonly appId: string;
  readonly instance: string | undefined;
  /** Set if `instance` is the index of a member, which need not have volumes yet. */
  readonly memberIndex?: number | undefined;
  readonly volumeName: string | undefined;
}

/**
 * Resolves a reference to its app id, instance and volume name. A shared volume need not exist yet, because the import
 * can create its first copy.
 */
async function resolveMovedVolume(
  reference: string,
  matches: readonly VolumeRow[],
  catalog: VolumeCatalog,
  use: NameUse,
): Promise<MovedVolume> {
  const { path, target } = splitVolumeReference(reference);
  const apps = await catalog.callServices((services, timeout) => services.apps(timeout));
  const shared = parseSharedReference(reference);
  const isNew = matches.length === 0 && !apps.some(({ id }) => id === target || id.endsWith(`/${target}`));
  if (shared !== undefined && (isNew || matches.some(({ appId }) => appId === shared.appId)))
    return { ...shared, volumeName: splitVolumeReference(shared.appId).path };
  const { app, instance } = await catalog.callServices((services, signal) =>
    resolveAppAndInstance(services, apps, target, { ...use, signal }),
  );
  if (matches.some(({ mount }) => mount !== undefined)) {
    const volumes = new Map(preferNamed(matches).map((row) => [row.appId, row]));
    const { appId = '', name } = requireOne([...volumes.values()], reference);
    return { appId, instance, volumeName: name };
  }
  const memberIndex = app.spec.hasMembers && parseMemberIndex(instance);
  return { appId: app.id, instance, memberIndex, volumeName: chooseVolumeName(app.spec, path) };
}

/** An import never overwrites an orphan, which may be the only copy of its data. */
function isImportable({ state }: VolumeRow): boolean {
  return !['orphaned', 'deleting', 'failed'].includes(state);
}

function chooseExisting(matches: readonly VolumeRow[], reference: string): VolumeRow {
  const usable = matches.filter(isImportable);
  if (usable.length > 0) return chooseVolume(usable, reference);
  throw new MesoError('NOT_FOUND', `"${reference}" has no volume to import into`, {
    suggestions: ['mesoctl volume list', '--agent AGENT to create the volume of an app there'],
  });
}

function chooseVolumeName(spec: AppSpec, wanted: string | undefined): string {
  const app = workloadName(spec.id);
  const volumes = persistentVolumesOf(spec).map(({ containerPath: name }) => ({
    name,
    path: volumeMountPathOf(spec, name),
  }));
  const [first, second] = volumes.filter((volume) => hasPath(volume, wanted));
  if (first !== undefined && second === undefined) return first.name;
  const suggestions = volumes.map(({ path }) => sh`${`${app}:${path}`}`);
  if (first !== undefined)
    throw new MesoError('AMBIGUOUS', `${app} has several persistent volumes: name one`, { suggestions });
  throw new MesoError('NOT_FOUND', `${app} has no persistent volume${wanted === undefined ? '' : ` at ${wanted}`}`, {
    suggestions,
  });
}

/** Finds the volume to reuse on the agent and the one that moves there. `rows` has one volume of each instance. */
function planMove(
  rows: readonly VolumeRow[],
  {
    agentId,
    instance,
    memberIndex,
    reference,
  }: Pick<MovedVolume, 'instance' | 'memberIndex'> & { readonly agentId: string; readonly reference: string },
): { readonly existing: VolumeRow | undefined; readonly replaced: VolumeRow | undefined } {
  // A lost volume counts, or its backup would replace the data of the only other instance.
  const isReplaceable = (row: VolumeRow) => isCurrent(row) || row.state === 'lost';
  const matches = rows.filter((row) => (instance === undefined ? isReplaceable(row) : isOfInstance(row, instance)));
  const mayBeNew = instance === undefined || memberIndex !== undefined;
  const source = mayBeNew && matches.length === 0 ? undefined : requireOne(matches, reference);
  const onAgent = rows
    .filter((row) => row.agentId === agentId && isImportable(row) && row.state !== 'lost')
    .filter((row) => memberIndex === undefined || row.memberIndex === memberIndex);
  if (source !== undefined && onAgent.includes(source)) return { existing: source, replaced: undefined };
  const replaced = source !== undefined && isReplaceable(source) ? source : undefined;
  const unfinished = onAgent.find(
    ({ insteadOf, state }) => state === 'importing' && insteadOf === replaced?.instanceId,
  );
  const oldCopy = mayBeNew ? onAgent.find(({ state }) => state === 'outdated') : undefined;
  return { existing: unfinished ?? oldCopy, replaced };
}

async function untilCreated(
  catalog: VolumeCatalog,
  { appId, host, instanceId }: { readonly appId: string; readonly instanceId: string; readonly host: string },
  signal: AbortSignal,
): Promise<void> {
  const failure = `cannot create the volumes of ${workloadName(appId)} on ${host}`;
  for (let waitedMs = 0; waitedMs < CREATE_TIMEOUT_MS; waitedMs += POLL_MS) {
    await pause(POLL_MS, signal);
    signal.throwIfAborted();
    const all = outlivesApp({ appId })
      ? await catalog.ofApp(appId)
      : (await catalog.callServices((services, timeout) => services.app(appId, timeout)))?.reservations;
    const found = all?.find((one) => one.instanceId === instanceId);
    const { reason, state = 'deleted' } = found ?? {};
    if (state === 'created' || state === 'importing') return;
    const network = found && ('place' in found ? found.networkVolumes?.find((one) => one.failure) : found.storage);
    if (network?.failure !== undefined) throw new MesoError('REFUSED', `${failure}: ${network.failure.message}`);
    if (state === 'lost')
      throw new MesoError('REFUSED', `${failure}: the agent has left the cluster`, {
        suggestions: ['mesoctl agent list', 'choose another --agent'],
      });
    if (state !== 'creating' && state !== 'failed')
      throw new MesoError('REFUSED', `${failure}: their reservation was deleted meanwhile`, {
        suggestions: ['mesoctl volume list', 'repeat the command if the app or project still exists'],
      });
    if (state === 'failed')
      throw new MesoError('REFUSED', `${failure}: ${reason ?? 'the reservation has failed'}`, {
        suggestions: [
          sh`mesoctl agent show ${host}`,
          'free resources there, for example with "mesoctl job stop JOB --requeue", or choose another --agent',
        ],
      });
  }
  throw new MesoError('TIMEOUT', `${failure}: the agent has not confirmed them`, {
    suggestions: [sh`mesoctl agent show ${host}`],
  });
}
