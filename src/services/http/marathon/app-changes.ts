/**
 * Routes that change apps. The request body is merged with the current definition, validated as a whole, and sent to
 * the core with the version that it is based on.
 */

import { isJsonObject } from '../../../base/json-object.js';
import { systemClock } from '../../../base/system/clock.js';
import { forbiddenIdMessage } from '../../auth/permissions.js';
import { desiredInstancesOf, type ServicesView } from '../../core/model/view.js';
import type { AppChange, ServicesChange } from '../../core/protocol/protocol.js';
import { readApp } from '../../formats/marathon/read-app.js';
import { readAppOrPod } from '../../formats/marathon/read-pod.js';
import type { App } from '../../records/apps.js';
import { absoluteId, segmentsOf } from '../../spec/app-id.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { toRollbackSpec } from '../../spec/completion/rollback-spec.js';
import { isSpecErrors } from '../../spec/spec-errors.js';
import { prefixWarningPaths } from '../../spec/warnings.js';
import type { ApiRequest, JsonFields } from '../api-request.js';
import { change, deploymentHeader, replyToChangeResult } from '../change.js';
import {
  appNotFoundReply,
  ErrorReply,
  invalidFieldReply,
  isErrorReply,
  type Reply,
  wrongJsonTypeReply,
} from '../reply.js';
import { normalizeVersionTimestamp } from '../times.js';
import { type AppJsonCache, writeAppVersion } from './app-json-cache.js';
import { findApp } from './apps.js';
import { SINGLE_APP_EMBED } from './embed.js';

type AppsChange = Extract<ServicesChange, { readonly type: 'apps' }>;

interface UpdateOptions {
  /** Index of the app in the request body, if the body is a list. */
  readonly index?: number | undefined;
  readonly id: string;
  readonly isPartial: boolean;
  /** If true, a missing app is an error rather than being created. */
  readonly mustExist?: boolean | undefined;
  /** The result of earlier entries for the same app in this request. */
  readonly earlier?: AppChange['spec'] | undefined;
}

export async function createApp(request: ApiRequest, jsonCache: AppJsonCache): Promise<Reply> {
  const fields = await request.readFields();
  if (isErrorReply(fields)) return fields;
  // Ignore `version`, which is present if the client copied the definition from a response.
  const { version: _, ...body } = fields;
  let created = '';
  const plan = (view: ServicesView) => {
    const spec = specOf(request, view, body, { isPartial: false });
    if (isErrorReply(spec)) return spec;
    const before = view.apps.get(spec.id);
    if (before !== undefined && !before.isDeleting)
      return new ErrorReply(409, `An app with id [${spec.id}] already exists.`);
    created = spec.id;
    return appsChange(request, [{ id: spec.id, spec, basedOn: before?.version ?? null }]);
  };
  return change(request, plan, (answer) => {
    const app = request.services.view.apps.get(created);
    if (answer.type !== 'deployed' || app === undefined) return replyToChangeResult(answer);
    publishApiPost(request, app);
    const embed = { ...SINGLE_APP_EMBED, lastTaskFailure: false };
    // Clients expect the deployment here even if it has already finished, as it has for an app without instances.
    const text = jsonCache.textOf(app, embed, [answer.deploymentId], systemClock.now().unixMs);
    return { status: 201, body: text, headers: { ...deploymentHeader(answer), Location: request.urlOf(created) } };
  });
}

export async function updateApp(request: ApiRequest, id: string): Promise<Reply> {
  const fields = await request.readFields();
  if (isErrorReply(fields)) return fields;
  const isPatch = request.method === 'PATCH';
  const options = { id, isPartial: isPatch || request.flag('partialUpdate', true), mustExist: isPatch };
  let isNew = false;
  const reply = await change(request, (view) => {
    const stale = versionRefusal(request, view.apps.get(id));
    if (stale !== undefined) return stale;
    const planned = updateOf(request, view, fields, options);
    if (isErrorReply(planned)) return planned;
    isNew = present(view, id) === undefined;
    return appsChange(request, [planned]);
  });
  const changed = request.services.view.apps.get(id);
  if (reply.status === 200 && changed !== undefined) publishApiPost(request, changed);
  return reply.status === 200 && isNew
    ? { ...reply, status: 201, headers: { ...reply.headers, Location: request.urlOf(id) } }
    : reply;
}

/** Updates several apps atomically, in one deployment. */
export async function updateApps(request: ApiRequest, { isDryRun = false } = {}): Promise<Reply> {
  const read = await request.readJson();
  if (isErrorReply(read)) return read;
  if (!Array.isArray(read.value)) return wrongJsonTypeReply('an array of apps');
  const items: readonly unknown[] = read.value;
  const mustExist = request.method === 'PATCH';
  const isPartial = mustExist || request.flag('partialUpdate', true);
  return change(request, (view) => {
    const changes = new Map<string, AppChange>();
    for (const [at, fields] of items.entries()) {
      if (!isJsonObject(fields)) return wrongJsonTypeReply('an array of apps');
      if (typeof fields.id !== 'string') return invalidFieldReply('Invalid JSON', `/(${at})/id`, 'is required');
      const id = absoluteId(fields.id);
      const earlier = changes.get(id)?.spec;
      const existing = earlier ?? present(view, id)?.spec;
      const tooLarge = isPartial && existing !== undefined ? request.chargeInherited(existing) : undefined;
      if (tooLarge !== undefined) return tooLarge;
      const planned = updateOf(request, view, fields, { id, index: at, isPartial, mustExist, earlier });
      if (isErrorReply(planned)) return planned;
      changes.set(id, planned);
    }
    const planned = appsChange(request, [...changes.values()]);
    return isDryRun ? { ...planned, isDryRun } : planned;
  });
}

/** Deletes an app. This is the only route on which `force` defaults to true. */
export function deleteApp(request: ApiRequest, id: string): Promise<Reply> {
  return change(request, () => {
    const app = findApp(request, id);
    if (app === undefined) return appNotFoundReply(id);
    const refusal = versionRefusal(request, app);
    if (refusal !== undefined) return refusal;
    return { ...appsChange(request, [{ id, spec: null, basedOn: app.version }]), force: request.flag('force', true) };
  });
}

export function restartApp(request: ApiRequest, id: string): Promise<Reply> {
  return change(request, () => {
    const app = findApp(request, id);
    if (app === undefined) return appNotFoundReply(id);
    return appsChange(request, [{ id, spec: app.spec, basedOn: app.version, restarts: true }]);
  });
}

/* ---------------------------------------------------------------- what a client sends */

function updateOf(
  request: ApiRequest,
  view: ServicesView,
  fields: JsonFields,
  options: UpdateOptions,
): AppChange | ErrorReply {
  const { id } = options;
  const app = present(view, id);
  if (app === undefined && options.mustExist === true) return appNotFoundReply(id);
  if (app !== undefined && !request.permissions.maySee(app.spec)) return new ErrorReply(403, forbiddenIdMessage(id));
  if (app?.spec.pod !== undefined && !request.treatsPodsAsApps)
    return new ErrorReply(409, `${id} is a pod: update it at /v2/pods${id}`);
  const basedOn = view.apps.get(id)?.version ?? null;
  const { version, ...others } = fields;
  if (app === undefined || version === undefined || version === null || version === app.version) {
    const spec = specOf(request, view, others, { ...options, existing: options.earlier ?? app?.spec });
    return isErrorReply(spec) ? spec : { id, spec, basedOn };
  }
  if (Object.keys(others).some((key) => key !== 'id'))
    return invalidFieldReply(
      'Object is not valid',
      '/version',
      "The 'version' field may only be combined with the 'id' field.",
    );
  const wanted = normalizeVersionTimestamp(String(version));
  if (isErrorReply(wanted)) return wanted;
  const older = view.versionsOf(id).find((candidate) => candidate.version === wanted);
  if (older === undefined) return appNotFoundReply(id, wanted);
  // Marathon restores the instance count, too. `keepInstances` is our extension for `app rollback`.
  const spec = request.flag('keepInstances') ? toRollbackSpec(older.spec, app.spec) : older.spec;
  return { id, spec, basedOn, isRollback: true, imageDigests: older.imageDigests ?? {} };
}

/** Returns the complete, validated definition. */
function specOf(
  request: ApiRequest,
  view: ServicesView,
  fields: JsonFields,
  {
    existing,
    id,
    index,
    isPartial,
  }: Partial<UpdateOptions> & { readonly existing?: AppSpec | undefined; readonly isPartial: boolean },
): AppSpec | ErrorReply {
  const [top] = segmentsOf(absoluteId(id ?? String(fields.id ?? '')));
  const enforceRole = view.groups.get(`/${top}`)?.enforceRole;
  const read = request.treatsPodsAsApps ? readAppOrPod : readApp;
  const spec = read(fields, {
    existing,
    isPartial,
    id,
    enforceRole,
    defaults: request.permissions.defaults,
    reportedInstancesOf: (current) => desiredInstancesOf(view, current),
    onWarnings: (warnings) => request.warn(prefixWarningPaths(index === undefined ? [] : [index], warnings)),
  });
  return isSpecErrors(spec) ? new ErrorReply(422, spec.message, { details: spec.details }) : spec;
}

/* ---------------------------------------------------------------- shared */

/** Publishes the event that names the client of a change, which only the HTTP layer knows. */
function publishApiPost({ exchange, publish, services }: ApiRequest, app: App): void {
  const origin = { clientIp: exchange.remoteIp, uri: exchange.path };
  if (app.spec.pod === undefined)
    publish('api_post_event', { ...origin, appDefinition: writeAppVersion(services.view, app) });
  else publish('pod_updated_event', origin);
}

function present({ apps }: ServicesView, id: string): App | undefined {
  const app = apps.get(id);
  return app?.isDeleting === true ? undefined : app;
}

function appsChange(request: ApiRequest, apps: readonly AppChange[]): AppsChange {
  return { type: 'apps', apps, force: request.flag('force') };
}

/** Enforces `If-Match: "VERSION"`. Returns an error if the app has a different version. */
function versionRefusal({ exchange, permissions }: ApiRequest, app: App | undefined): ErrorReply | undefined {
  const wanted = exchange.header('if-match');
  if (wanted === undefined || wanted === '*') return undefined;
  if (app !== undefined && !permissions.maySee(app.spec)) return new ErrorReply(403, forbiddenIdMessage(app.spec.id));
  const versions = wanted.split(',').map((tag) => tag.trim().replace(/^(?:W\/)?"(.*)"$/, '$1'));
  if (app !== undefined && versions.includes(app.version)) return undefined;
  return new ErrorReply(
    412,
    app === undefined
      ? 'If-Match failed: the app does not exist'
      : `If-Match failed: the current version of the app is ${app.version}`,
  );
}
