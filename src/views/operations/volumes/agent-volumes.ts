/** Client of an agent's `/volumes` routes (docs/reference/extension-api.md#volumes). */

import type { IncomingMessage } from 'node:http';
import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import { accessForRole } from '../../../client/access.js';
import {
  ConnectionFailure,
  type HttpRequest,
  type HttpResponse,
  readBody,
  sendRequest,
} from '../../../client/http-request.js';
import { connectionFailureToError, readResponseError } from '../../../client/response-error.js';
import { DEFAULT_AGENT_PORT } from '../../../net/address.js';
import { sharedVolumeIn } from '../../../services/records/reservations.js';
import type { AppSpec } from '../../../services/spec/app-spec.js';
import { hasDockerSemantics } from '../../../services/spec/app-traits.js';
import {
  type AgentVolume,
  TAR_MEDIA_TYPE,
  TRANSFER_FLUSH_TIMEOUT_MS,
  TRANSFER_IDLE_TIMEOUT_MS,
  type VolumeImportResult,
} from '../../../wire/volume-transfer.js';
import type { VolumeRow } from '../../fields/services/volume-rows.js';
import { type NameUse, NON_DESTRUCTIVE } from '../deleted-names.js';
import { volumeInUseError } from '../volumes.js';
import { requireMounted } from './network-mounts.js';
import type { VolumeCatalog } from './volume-catalog.js';

const CONNECT_TIMEOUT_MS = 10_000;
/** Added to the agent's deadlines, so that its more specific error arrives first. */
const DEADLINE_MARGIN_MS = 30_000;
const MAX_JSON_BYTES = 64 * 1024 ** 2;

/** Time for an import whose archive the agent reads from a task. It matches the longest run of restic. */
const TASK_IMPORT_TIMEOUT_MS = 24 * 3_600_000;

/** An archive to upload, or the container of a backup task on the same agent that offers one. */
type ImportSource = AsyncIterable<Buffer> | { readonly containerId: string };

export interface AgentImportOptions {
  readonly replace: boolean;
  readonly signal: AbortSignal;
  readonly warn: (message: string) => void;
}

type Target = Pick<HttpRequest, 'access' | 'address'>;

export class AgentVolumes {
  private constructor(
    readonly agentId: string,
    readonly host: string,
    private readonly target: Target,
    private readonly catalog: VolumeCatalog,
    private readonly isUnreachable: boolean,
  ) {}

  /** Resolves an agent's hostname or id. Throws NOT_FOUND, AMBIGUOUS or AGENT_UNREACHABLE. */
  static async find(reference: string, catalog: VolumeCatalog, use: NameUse): Promise<AgentVolumes> {
    const agent = await catalog.findAgent(reference, use);
    const host = agent?.ip ?? agent?.hostname;
    if (agent === undefined || host === undefined)
      throw new MesoError('AGENT_UNREACHABLE', `the address of agent ${reference} is unknown`);
    const { agent_id, port = DEFAULT_AGENT_PORT } = agent;
    const access = accessForRole('agent', catalog.cluster.client.accessToAgent(agent_id.value));
    return new AgentVolumes(
      agent_id.value,
      agent.hostname || agent_id.value,
      { address: { host, port }, access },
      catalog,
      agent.state === 'UNREACHABLE',
    );
  }

  /** Finds the agent that has a volume. Throws AGENT_UNREACHABLE if it has left the cluster, and like `requireMounted`. */
  static async of(row: VolumeRow, catalog: VolumeCatalog): Promise<AgentVolumes> {
    requireMounted(row);
    const { agentId, appId, host, reference } = row;
    return AgentVolumes.find(agentId, catalog, NON_DESTRUCTIVE).catch((error: unknown) => {
      if (!(error instanceof MesoError) || error.code !== 'NOT_FOUND') throw error;
      throw new MesoError('AGENT_UNREACHABLE', `${reference} is on ${host}, which is no longer in the cluster`, {
        suggestions: appId === undefined ? [] : [sh`mesoctl volume import ${reference} BACKUP --agent AGENT`],
      });
    });
  }

  /** Throws REFUSED if the agent's release has no volume routes. */
  async list(signal?: AbortSignal): Promise<readonly AgentVolume[]> {
    try {
      return (await this.#json<{ volumes: AgentVolume[] }>('the list of volumes', { path: '/volumes', signal }))
        .volumes;
    } catch (error) {
      if (!(error instanceof MesoError) || error.code !== 'NOT_FOUND') throw error;
      // The master issues no ticket for an unreachable agent.
      if (this.isUnreachable)
        throw new MesoError('AGENT_UNREACHABLE', `the agent on ${this.host} is unreachable: reconnect it`, {
          suggestions: ['--agent AGENT to import or restore its data on another agent'],
        });
      throw new MesoError(
        'REFUSED',
        `the agent on ${this.host} is too old to export, import or measure volumes: upgrade it first`,
      );
    }
  }

  async describe(row: VolumeRow): Promise<AgentVolume> {
    requireMounted(row);
    const { id, reference, role, state } = row;
    const volume = (await this.list()).find((one) => one.id === id && one.role === role);
    if (volume === undefined) throw new MesoError('NOT_FOUND', `${reference} (${state}) has no data on ${this.host}`);
    return volume;
  }

  /** Returns the volume's disk usage in bytes. */
  async measure({ id, reference, role }: VolumeRow): Promise<number> {
    const path = `/volumes/usage?${new URLSearchParams({ role, id })}`;
    return (await this.#json<{ used_bytes: number }>(`the measurement of ${reference}`, { path })).used_bytes;
  }

  /** Whether the volume has a file with content at the relative path `file`. */
  async hasData({ id, reference, role }: VolumeRow, file: string): Promise<boolean> {
    const path = `/volumes/file?${new URLSearchParams({ role, id, path: file })}`;
    return (await this.#json<{ has_data: boolean }>(`the lookup of ${file} in ${reference}`, { path })).has_data;
  }

  /**
   * Starts a volume export. With `maxPauseMs`, the agent exports a clone of the live volume. The returned stream fails
   * if the export fails or stalls.
   */
  async openExport(row: VolumeRow, signal: AbortSignal, maxPauseMs?: number): Promise<IncomingMessage> {
    const live = maxPauseMs === undefined ? '' : `&live=true&max_pause=${maxPauseMs}ms`;
    const path = `/volumes/export?${await this.#prepareTransfer(row, live !== '')}${live}`;
    const responseTimeoutMs = TRANSFER_IDLE_TIMEOUT_MS + DEADLINE_MARGIN_MS;
    return this.#send(
      `the export of ${row.reference}`,
      { path, body: '', responseTimeoutMs, signal },
      async ({ body }) => body.setTimeout(responseTimeoutMs, () => body.destroy(new Error('the transfer stalled'))),
    );
  }

  async import(
    row: VolumeRow,
    source: ImportSource,
    { replace, signal, warn }: AgentImportOptions,
  ): Promise<VolumeImportResult> {
    const onSeveralUsers = (users: readonly string[]) =>
      warn(
        `Warning: the files of ${row.reference} keep their owners, because its containers run as ${users.join(' and ')}. Check that each can open them.`,
      );
    const query = await this.#prepareTransfer(row, false, onSeveralUsers);
    if ('containerId' in source) query.set('container', source.containerId);
    const content =
      'containerId' in source
        ? { body: '', responseTimeoutMs: TASK_IMPORT_TIMEOUT_MS }
        : {
            headers: { 'Content-Type': TAR_MEDIA_TYPE },
            upload: { chunks: source, idleTimeoutMs: TRANSFER_IDLE_TIMEOUT_MS + DEADLINE_MARGIN_MS },
            responseTimeoutMs: TRANSFER_FLUSH_TIMEOUT_MS + DEADLINE_MARGIN_MS,
          };
    const path = `/volumes/import?${query}&replace=${replace}`;
    return this.#json(`the import into ${row.reference}`, { path, method: 'PUT', signal, ...content });
  }

  /** Checks that the volume is available, and returns the query that names it and the user of its app. */
  async #prepareTransfer(
    row: VolumeRow,
    isLive: boolean,
    onSeveralUsers?: (users: readonly string[]) => void,
  ): Promise<URLSearchParams> {
    const { appId, id, owner, role, state } = row;
    const { used_by } = await this.describe(row);
    if (used_by !== undefined && !isLive) throw volumeInUseError(row, used_by);
    const query = new URLSearchParams({ role, id });
    if (appId === undefined) return query;
    await this.catalog.callServices(async (services, signal) => {
      const spec = sharedVolumeIn(row) ? owner : (await services.app(appId, signal))?.spec;
      if (spec === undefined) return;
      if (hasDockerSemantics(spec)) query.set('host_user', spec.hostUser || (await services.defaultUser(signal)));
      else {
        const users = usersOfVolume(spec, row.name, spec.user || (await services.defaultUser(signal)));
        if (users.length > 1) onSeveralUsers?.(users);
        else query.set('user', users[0] ?? 'root');
      }
    });
    if (state === 'orphaned') query.set('presumed', 'true');
    return query;
  }

  #json<T>(what: string, request: Partial<HttpRequest> & { readonly path: string }): Promise<T> {
    const limits = { maxBytes: MAX_JSON_BYTES, timeoutMs: this.catalog.cluster.timeoutMs };
    return this.#send(
      what,
      request,
      async (response) => JSON.parse((await readBody(response, limits)).toString()) as T,
    );
  }

  async #send<T>(
    what: string,
    request: Partial<HttpRequest> & { readonly path: string },
    read: (response: HttpResponse) => Promise<T>,
  ): Promise<T> {
    const timeouts = { connectTimeoutMs: CONNECT_TIMEOUT_MS, responseTimeoutMs: this.catalog.cluster.timeoutMs };
    try {
      const response = await sendRequest({ ...this.target, ...timeouts, headers: {}, ...request });
      if (response.status !== 200) throw await readResponseError(response, what, 'agent');
      return await read(response);
    } catch (error) {
      // The source of the upload has failed. An agent imports only a whole request, so the outcome is known.
      if (request.upload && error instanceof ConnectionFailure && error.cause instanceof MesoError) throw error.cause;
      throw connectionFailureToError(error, what, request.method !== 'PUT');
    }
  }
}

/** Returns the users that need to own the volume's files: those of the containers that mount it, except root. */
function usersOfVolume({ pod }: Pick<AppSpec, 'pod' | 'user'>, name: string, defaultUser: string): readonly string[] {
  const mounting = pod?.containers.filter(({ volumeMounts }) => volumeMounts.some((mount) => mount.name === name));
  const users = mounting?.map(({ user }) => user || defaultUser) ?? [defaultUser];
  return [...new Set(users)].filter((user) => user !== 'root');
}
