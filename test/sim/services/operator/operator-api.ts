/** The operator's side of the product: the real routes and the functions behind the commands, called without sockets. */
import { assertPresent } from '../../../../src/base/assert.js';
import { joinParts } from '../../../../src/http/body-parts.js';
import type { Exchange } from '../../../../src/http/exchange.js';
import { ANONYMOUS_CALLER } from '../../../../src/security/caller.js';
import { ALLOW_ALL_APPROVER } from '../../../../src/security/rules/approver.js';
import { Permissions } from '../../../../src/services/auth/permissions.js';
import type { ServicesChange } from '../../../../src/services/core/protocol/protocol.js';
import type { appStatusOf } from '../../../../src/services/core/read/problems.js';
import { ApiRequest } from '../../../../src/services/http/api-request.js';
import { buildAppReport } from '../../../../src/services/http/extension/apps.js';
import { handleExtensionRequest } from '../../../../src/services/http/extension/extension-api.js';
import { AppJsonCache } from '../../../../src/services/http/marathon/app-json-cache.js';
import type { SchedulerInfo } from '../../../../src/services/http/marathon/info.js';
import { handleMarathonRequest } from '../../../../src/services/http/marathon/marathon-api.js';
import type { ServerContext } from '../../../../src/services/http/native/route.js';
import { handleNativeRequest } from '../../../../src/services/http/native/router.js';
import type { Reply } from '../../../../src/services/http/reply.js';
import { previousReleaseOf } from '../../../../src/services/records/app-versions.js';
import { taskIdOf } from '../../../../src/services/records/instances.js';
import type { ActiveScheduler } from '../../../../src/services/shell/services.js';
import { explainAppState } from '../../../../src/views/explain/explain-app.js';
import type { ServicesSimulation } from '../services-simulation.js';
import type { Reports } from './check-reports.js';

export interface Response {
  readonly status: number;
  readonly json: Readonly<Record<string, unknown>>;
}

/** The functions of the core that routes and commands call directly. */
export interface Rules {
  readonly appStatusOf: typeof appStatusOf;
  readonly previousReleaseOf: typeof previousReleaseOf;
}

export class OperatorApi {
  /** `planted` replaces the real functions. With `isNative`, the core takes Marathon's requests for native ones. */
  constructor(
    private readonly world: ServicesSimulation,
    private readonly planted: Partial<Rules>,
    private readonly isNative = false,
  ) {}

  /** Sends a Marathon API request. `target` is relative to /v2. */
  async marathon(method: string, target: string, body?: object, force = false): Promise<Response> {
    const [path = '', query = ''] = target.split('?');
    const request = this.#request(method, body, `force=${force}&${query}`);
    const jsonCache = new AppJsonCache(this.world.core.view);
    return responseOf(await handleMarathonRequest({ request, jsonCache, about: {} as SchedulerInfo }, path));
  }

  steer(id: string, action: 'promote' | 'pause' | 'resume' | 'abort'): Promise<Response> {
    return this.extension(`rollouts${id}`, { action });
  }

  /** Sends an extension API request: a POST with a body, and a GET without one. `path` is relative to /mesoctl/v1. */
  async extension(path: string, body?: object): Promise<Response> {
    return responseOf(await handleExtensionRequest(this.#request(body === undefined ? 'GET' : 'POST', body, ''), path));
  }

  /** Posts to a path below /mesoctl/v2. */
  async native(path: string, body: object): Promise<Response> {
    return responseOf(await handleNativeRequest(this.#request('POST', body, ''), path, {} as ServerContext));
  }

  /** `mesoctl app rollback`. Resolves to undefined if the command finds no version to go back to. */
  async rollBack(id: string, force: boolean): Promise<Response | undefined> {
    const choose = this.planted.previousReleaseOf ?? previousReleaseOf;
    const version = choose(this.world.core.view.versionsOf(id))?.version;
    if (version === undefined) return undefined;
    return this.marathon('PUT', `apps${id}?keepInstances=true`, { version }, force);
  }

  reports(id: string): Reports {
    const { core, unixMs } = this.world;
    const { view } = core;
    const instances = Array.from(view.instancesOf(id).values(), (it) => ({
      ...it,
      version: it.configId,
      taskId: taskIdOf(it),
    }));
    const stored = assertPresent(view.apps.get(id), id);
    const report = buildAppReport(view, stored, unixMs);
    const { outdated, problem, state } = this.planted.appStatusOf?.(view, stored, unixMs) ?? report;
    const app = { ...report, outdated, problem, state, instances };
    return { app, isFine: explainAppState(app).first_step === 'No action needed.' };
  }

  #request(method: string, body: object | undefined, query: string): ApiRequest {
    const { world } = this;
    const exchange: Partial<Exchange> = {
      method,
      query: new URLSearchParams(query),
      header: () => undefined,
      setAuditLine: () => {},
      extendAuditLine: () => {},
      readBody: async () => Buffer.from(JSON.stringify(body)),
    };
    const submitChange = async (change: ServicesChange) => {
      const id = world.ask(
        this.isNative && change.type === 'apps' ? { ...change, rollsBackOnCrashLoop: true } : change,
      );
      world.settle();
      return assertPresent(world.answers.get(id), 'the core answers every request');
    };
    // A takeover that has not been stepped yet would show an empty view.
    world.settle();
    const services: Partial<ActiveScheduler> = {
      view: world.core.view,
      jobs: world.core.jobs,
      submitChange,
      onPublished: () => () => {},
      termEnded: AbortSignal.abort(),
    };
    return new ApiRequest(
      exchange as Exchange,
      services as ActiveScheduler,
      new Permissions(ANONYMOUS_CALLER, ALLOW_ALL_APPROVER, 'nobody'),
      () => {},
    );
  }
}

function responseOf({ body, status }: Reply): Response {
  const text = typeof body === 'string' ? body : body && joinParts(body).toString();
  return { status, json: text ? JSON.parse(text) : {} };
}
