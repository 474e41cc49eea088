/** Derives the state of the secrets of an app or job from the view. Pure. */

import { getOrInsert } from '../../../base/get-or-insert.js';
import type { SecretReference } from '../../../security/secrets/secret-rules.js';
import { findLastHealthyVersion } from '../../records/app-versions.js';
import type { App } from '../../records/apps.js';
import { isQueued } from '../../records/instances.js';
import type { Job, Run } from '../../records/jobs.js';
import { hasWaitingTask } from '../../records/jobs.js';
import type { SecretStatus, SecretUpdate, UnavailableSecret } from '../../records/secrets.js';
import { secretVersionIn } from '../../spec/secrets/secret-references.js';
import { dueSecretVersions, isSecretUpdateBlocked, restartsOnSecretChange } from '../model/pinned-versions.js';
import { pullOnlySecretsOf, type SecretCatalogView, secretsNamedBy } from '../model/secret-catalog.js';
import type { ServicesView } from '../model/view.js';
import { isRolloutHalted } from '../rollouts/rollouts.js';
import { cacheByRevision } from './instance-summary.js';

/** Returns undefined if the job names no secret. */
export function jobSecretStatuses(catalog: SecretCatalogView, job: Job): readonly SecretStatus[] | undefined {
  const { run } = job.spec;
  const references = secretsNamedBy(run);
  return references.length === 0 ? undefined : references.map((it) => unpinnedStatusOf(catalog, it, run.role, job));
}

/** Returns undefined if the app names no secret. */
export function appSecretStatuses(view: ServicesView, app: App): readonly SecretStatus[] | undefined {
  const references = secretsNamedBy(app.spec);
  return references.length === 0 ? undefined : references.map((it) => appSecretStatusOf(view, app, it));
}

function unpinnedStatusOf(
  catalog: SecretCatalogView,
  reference: SecretReference,
  role: string,
  job?: Job,
): SecretStatus {
  return {
    ...reference,
    onChange: reference.version === undefined ? 'none' : 'fixed',
    newest: catalog.newestOf(reference.name, role),
    unavailable: catalog.unavailabilityOf(reference, role, job),
    tie: catalog.withholdingTieOf(reference.name, role, job),
    running: [],
  };
}

function appSecretStatusOf(view: ServicesView, app: App, reference: SecretReference): SecretStatus {
  const { name } = reference;
  const { role } = app.spec;
  if (pullOnlySecretsOf(app.spec).has(name)) return unpinnedStatusOf(view.secrets, reference, role);
  const unpinned = {
    ...unpinnedStatusOf(view.secrets, reference, role),
    running: runningVersionsOf(view, app, reference),
  };
  if (reference.version !== undefined || !restartsOnSecretChange(app.spec)) return unpinned;
  const version = secretVersionIn(app.secretVersions, name);
  const status = { ...unpinned, onChange: 'restart', version } as const;
  if (status.unavailable !== undefined || app.isDeleting) return status;
  return {
    ...status,
    isPinExpired: view.secrets.unavailabilityOf({ name, version }, role) !== undefined || undefined,
    update: version === status.newest ? startedUpdateOf(view, app, status) : pendingUpdateOf(view, app),
  };
}

const runningByReference = cacheByRevision(() => new Map<string, SecretStatus['running']>());

function runningVersionsOf(view: ServicesView, app: App, reference: SecretReference): SecretStatus['running'] {
  const known = runningByReference(view, app.spec.id);
  const key = `${reference.name} ${reference.version}`;
  return getOrInsert(known, key, () => countRunning(view, app, reference));
}

function countRunning(view: ServicesView, { spec }: App, reference: SecretReference): SecretStatus['running'] {
  const isSame = ({ name, version }: SecretReference) => name === reference.name && version === reference.version;
  const users = view.versionsOf(spec.id).filter((app) => secretsNamedBy(app.spec).some(isSame));
  const configurations = new Set(users.map(({ lastConfigChangeAt }) => lastConfigChangeAt));
  const counts = new Map<number, number>();
  for (const { phase, place, configId: configuration } of view.instancesOf(spec.id).values()) {
    if (place === undefined || phase === 'replaced' || !configurations.has(configuration)) continue;
    const version = reference.version ?? secretVersionIn(place.secretVersions, reference.name);
    if (version !== undefined) counts.set(version, (counts.get(version) ?? 0) + 1);
  }
  return Array.from(counts, ([version, instances]) => ({ version, instances })).sort((a, b) => b.version - a.version);
}

/** Returns the update of a secret whose newest version the current configuration does not have. */
function pendingUpdateOf(view: ServicesView, app: App): SecretUpdate {
  const { failedSecretUpdate, spec } = app;
  if (view.secrets.findUnavailable(spec) !== undefined) return { state: 'held', by: 'secret' };
  if (failedSecretUpdate !== undefined && dueSecretVersions(view.secrets, app) === undefined)
    return { state: 'failed', reason: failedSecretUpdate.reason };
  return isSecretUpdateBlocked(view.versionsOf(spec.id), view.rolloutOf(spec.id))
    ? { state: 'held', by: 'rollout' }
    : { state: 'queued' };
}

/** Returns the update of a secret whose newest version the current configuration has. Undefined once it is complete. */
function startedUpdateOf(view: ServicesView, { spec }: App, status: SecretStatus): SecretUpdate | undefined {
  const { name, newest, running } = status;
  const rollout = view.rolloutOf(spec.id);
  if (rollout === undefined || rollout.state === 'returned') return undefined;
  const proven = secretVersionIn(findLastHealthyVersion(view.versionsOf(spec.id))?.secretVersions, name);
  if (proven === newest && running.every(({ version }) => version === newest)) return undefined;
  const { deploymentId, reason, state } = rollout;
  const hasFailed = isRolloutHalted(rollout) || (state === 'paused' && reason !== undefined);
  return hasFailed ? { state: 'failed', reason: reason ?? state } : { state: 'deploying', deploymentId };
}

/** Returns the secret for which an instance or the rollout of the app is waiting. */
export function findSecretAwaitedByApp(view: ServicesView, app: App): UnavailableSecret | undefined {
  const { id, instances } = app.spec;
  if (app.isDeleting || instances === 0) return undefined;
  if (view.versionsOf(id).every(({ spec }) => view.secrets.findUnavailable(spec) === undefined)) return undefined;
  const state = view.rolloutOf(id)?.state;
  const needed = new Set(state === 'rolling' || state === 'returning' ? [app.lastConfigChangeAt] : []);
  for (const instance of view.instancesOf(id).values()) if (isQueued(instance)) needed.add(instance.configId);
  if (needed.size === 0) return undefined;
  return view
    .versionsOf(id)
    .filter(({ lastConfigChangeAt }) => needed.delete(lastConfigChangeAt))
    .flatMap(({ spec }) => view.secrets.findUnavailable(spec) ?? [])[0];
}

/** Returns the secret for which one of the runs is waiting. */
export function findSecretAwaitedByRuns(
  catalog: SecretCatalogView,
  runs: readonly Run[],
): UnavailableSecret | undefined {
  return runs.filter(hasWaitingTask).flatMap((run) => catalog.findUnavailableFor(run) ?? [])[0];
}
