/**
 * Refuses a change that starts to use a feature (`spec/rules/definition-features.ts`) while a master of an earlier release could become the scheduler.
 * It uses the feature levels that the masters announce to each other, which also guard the operations of the registry.
 */

import { getErrorMessage, MesoError } from '../../base/error.js';
import { describeFeatureRemedy, findMissingForPrivatePorts, lacksFeature } from '../../wire/agent-features.js';
import type * as extension from '../../wire/gen/mesoctl-api.js';
import type { ServicesView } from '../core/model/view.js';
import { jobIdInChange } from '../core/protocol/job-change.js';
import type { JobChange, JobsView } from '../core/protocol/job-protocol.js';
import type { ProjectChange } from '../core/protocol/project-protocol.js';
import type { AppChange, ServicesChange } from '../core/protocol/protocol.js';
import { servesScope } from '../placement/required-features.js';
import { hasPrivatePorts } from '../spec/app-traits.js';
import { type JobSpec, withRunSettings } from '../spec/job-spec.js';
import {
  CONDITION_GROUPS_FEATURE,
  featureLevelOf,
  JOURNAL_FEATURE_LEVEL,
  newFeaturesOfApp,
  newFeaturesOfJob,
  newFeaturesOfProject,
  newFeaturesOfRun,
  PROJECTS_FEATURE,
  RUN_CHANGES_FEATURE,
  STOPPED_INDEXES_FEATURE,
} from '../spec/rules/definition-features.js';
import { hasFileOwners } from '../spec/secrets/file-map.js';
import { usesSecretsOrFiles } from '../spec/secrets/secret-references.js';

type Master = Pick<extension.Response_Member, 'features' | 'name'>;

export interface FeatureGateOptions {
  readonly machine: { readonly view: ServicesView; readonly jobs: JobsView };
  listMasters(signal: AbortSignal): Promise<readonly Master[]>;
}

/** Resolves to the reason for a 409, or to undefined if the change may proceed. Rejects if the masters do not respond. */
type PendingCheck = Promise<string | undefined>;

const TIMEOUT_MS = 10_000;

export class FeatureGate {
  readonly #options: FeatureGateOptions;
  /** The request in flight, which concurrent changes share. */
  #masters: Promise<readonly Master[]> | undefined;

  constructor(options: FeatureGateOptions) {
    this.#options = options;
  }

  /**
   * Checks that the cluster supports the features that `change` starts to use. `requested` is the project request from
   * which it was derived, if any.
   */
  checkChange(change: ServicesChange, requested = change): PendingCheck | undefined {
    // An earlier scheduler would start a task on the reservation before its import has finished.
    if (change.type === 'create-reservation') return this.#checkMasters(change.appId, ['an import into new volumes']);
    if (change.type !== 'apps') return undefined;
    const services = requested.type === 'project' && requested.action === 'deploy' ? requested.spec.services : {};
    const unchanged = Object.values(services).flatMap(({ deferred, spec }) => (deferred ? spec.id : []));
    return this.#checkApps(change.apps.filter(({ id }) => !unchanged.includes(id)));
  }

  /**
   * Checks that the cluster supports projects if the change creates a project, and the keys that the project starts to
   * use. The features of the project's apps and jobs are checked separately.
   */
  checkProjectChange(change: ProjectChange): PendingCheck | undefined {
    const { action, name } = change;
    const before = this.#options.machine.view.projects.get(name)?.[0].plan.spec;
    const used = before === undefined ? [PROJECTS_FEATURE] : newFeaturesOfProject(before);
    const added = action === 'deploy' ? newFeaturesOfProject(change.spec).filter((one) => !used.includes(one)) : [];
    const checkKeys = () => (added.length === 0 ? undefined : this.#checkMasters(name, added));
    if (action === 'delete' || before !== undefined) return checkKeys();
    return this.checkReleases(name).then((conflict) => conflict ?? checkKeys());
  }

  async checkReleases(subject: string): PendingCheck {
    const conflict = await this.#checkMasters(subject, [PROJECTS_FEATURE]);
    if (conflict !== undefined) return conflict;
    // Ignore disconnected agents, whose version may be unknown. If no agents remain, assume the cluster is up to date.
    const known = [...this.#options.machine.view.agents.values()].filter(({ isAway }) => isAway !== true);
    if (known.length === 0 || known.some(({ features }) => features?.projects !== false)) return undefined;
    return `${subject} uses ${PROJECTS_FEATURE}, but every agent runs a version before 0.3.0: upgrade one first`;
  }

  /** Resolves to whether a run with a group of conditions would be accepted. False if the masters do not respond. */
  allowsConditionGroups(): Promise<boolean> {
    return this.#checkMasters('a run', [CONDITION_GROUPS_FEATURE]).then(
      (conflict) => conflict === undefined,
      () => false,
    );
  }

  /**
   * Resolves to whether all masters can read the instance journal, or to undefined if they do not respond. Masters that
   * are down are ignored, because the journal matters most during a failover. If such a master restarts with an earlier
   * release, its scheduler rejects the journal, and a newer scheduler takes the lease and empties the journal.
   */
  async allowsJournal(): Promise<boolean | undefined> {
    const masters = await this.#options.listMasters(AbortSignal.timeout(TIMEOUT_MS)).catch(() => undefined);
    return masters?.every(({ features }) => features === undefined || features >= JOURNAL_FEATURE_LEVEL);
  }

  /** Returns undefined at once if no app starts to use a feature. An app that already uses one can therefore always be scaled or restarted. */
  #checkApps(changes: readonly AppChange[]): PendingCheck | undefined {
    const [stranded] = changes.flatMap(
      (change) =>
        this.#checkVolumeAgents(change) ?? this.#checkAddresses(change) ?? this.#checkScopeAgents(change) ?? [],
    );
    if (stranded !== undefined) return Promise.resolve(stranded);
    const uses = changes.flatMap(({ id, spec }) => {
      const before = this.#options.machine.view.apps.get(id)?.spec;
      const used = spec === null ? [] : newFeaturesOfApp(spec, before);
      const added = used.filter((name) => before === undefined || !newFeaturesOfApp(before).includes(name));
      return added.length === 0 ? [] : { id, added, level: featureLevelOf(added) };
    });
    const [newest] = uses.sort((a, b) => b.level - a.level);
    return newest && this.#checkMasters(newest.id, newest.added);
  }

  /**
   * Checks that the masters support the features that a job starts to use. `pending` is the job's new definition, if
   * the same request also creates or replaces the job.
   */
  checkJobChange(change: JobChange, pending?: JobSpec): PendingCheck | undefined {
    const id = jobIdInChange(change);
    const before = this.#options.machine.jobs.findJob(id)?.spec;
    const used = before === undefined ? [] : newFeaturesOfJob(before);
    const added = featuresOfJobChange(change, pending ?? before).filter((name) => !used.includes(name));
    return added.length === 0 ? undefined : this.#checkMasters(id, added);
  }

  /** An instance with volumes is stopped before its replacement starts, and cannot move to an agent that supports secrets or scopes. */
  #checkVolumeAgents({ id, spec }: AppChange): string | undefined {
    const { view } = this.#options.machine;
    const before = view.apps.get(id)?.spec;
    if (spec === null || before === undefined) return undefined;
    const addsSecrets = usesSecretsOrFiles(spec) && !usesSecretsOrFiles(before);
    const addsScope = spec.scope !== undefined && before.scope === undefined;
    const addsOwners = hasFileOwners(spec) && !hasFileOwners(before);
    for (const { place, state } of addsSecrets || addsScope || addsOwners ? view.reservationsOf(id) : []) {
      if (state !== 'created' && state !== 'creating') continue;
      const agent = view.agents.get(place.agentId);
      if (agent?.isAway === true) continue;
      const lacksSecrets = addsSecrets && agent?.features?.secrets === false;
      if (lacksSecrets || (addsOwners && lacksFeature(agent?.features, 'file-owners')))
        return `${id} uses ${lacksSecrets ? 'secrets or files' : 'uid or gid in files'}, but its volumes are on agent ${place.host}, which runs an earlier version: upgrade that agent first`;
      if (addsScope && agent?.features?.scopes === false)
        return `${id} has a scope, but its volumes are on agent ${place.host}, which does not support scopes: upgrade that agent and run it as root first`;
    }
    return undefined;
  }

  /** Returns an error if an app starts to serve its scope while every agent advertises an IPv6 address. */
  #checkAddresses({ id, spec }: AppChange): string | undefined {
    const { agents, apps } = this.#options.machine.view;
    const before = apps.get(id)?.spec;
    if (spec === null || !servesScope(spec) || (before && servesScope(before))) return undefined;
    for (const { features } of agents.values()) if (features?.ipv4 !== false) return undefined;
    const [agent] = agents.values();
    return (
      agent &&
      `${id} has ports in a scope, which need IPv4, but every agent advertises an IPv6 address, such as ${agent.ip}: restart one with an IPv4 address in --ip or --advertise-ip`
    );
  }

  /**
   * Returns an error if an app gains private ports while a member of its scope is on an agent that does not support
   * them. That member would lose access.
   */
  #checkScopeAgents({ id, spec }: AppChange): string | undefined {
    const { view } = this.#options.machine;
    const before = view.apps.get(id)?.spec;
    if (spec?.scope === undefined || !hasPrivatePorts(spec) || (before && hasPrivatePorts(before))) return undefined;
    for (const member of new Set([id, ...view.scopes.appsIn({ role: spec.role, name: spec.scope })]))
      for (const { place } of [...view.instancesOf(member).values(), ...view.reservationsOf(member)]) {
        const agent = view.agents.get(place?.agentId ?? '');
        const missing = findMissingForPrivatePorts(agent?.features);
        if (agent === undefined || missing === undefined || agent.isAway === true) continue;
        const conflict = `${id} has private ports, but ${member} of its scope is on agent ${agent.host}, which does not support them`;
        if (missing === 'private-ports') return `${conflict}: upgrade that agent first, or set "private: false"`;
        return `${conflict}. ${describeFeatureRemedy(missing)}`;
      }
    return undefined;
  }

  async #checkMasters(id: string, features: readonly string[]): PendingCheck {
    this.#masters ??= this.#options.listMasters(AbortSignal.timeout(TIMEOUT_MS)).finally(() => {
      this.#masters = undefined;
    });
    const masters = await this.#masters.catch((cause: unknown) => {
      throw new MesoError(
        'NO_LEADER',
        `cannot check the versions of the masters, so nothing was changed: ${getErrorMessage(cause)}`,
        { cause },
      );
    });
    const subject = `${id} uses ${features.join(' and ')}`;
    const needed = featureLevelOf(features);
    const older = masters.find(({ features: level }) => level !== undefined && level < needed);
    if (older !== undefined)
      return `${subject}, but master ${older.name} runs an earlier version and could take over: upgrade it first`;
    const unknown = masters.find(({ features: level }) => level === undefined);
    if (unknown === undefined || this.#hasPassedBefore(needed)) return undefined;
    return `${subject}, but the version of master ${unknown.name} is unknown because it is not connected: start it or remove it first`;
  }

  /**
   * Whether a stored definition already uses a feature of `level` or higher. That proves that all masters have reached
   * the level, so the check can pass even while a master is down.
   */
  #hasPassedBefore(level: number): boolean {
    const { jobs, view } = this.#options.machine;
    const isProof = (features: readonly string[]) => features.length > 0 && featureLevelOf(features) >= level;
    return (
      [...view.projects.values()].some(([{ plan }]) => isProof(newFeaturesOfProject(plan.spec))) ||
      [...view.apps.keys()].some((id) =>
        view.versionsOf(id).some(({ spec }, i, all) => isProof(newFeaturesOfApp(spec, all[i + 1]?.spec))),
      ) ||
      [...jobs.jobs.values()].some(({ spec }) => isProof(newFeaturesOfJob(spec)))
    );
  }
}

function featuresOfJobChange(change: JobChange, job: JobSpec | undefined): readonly string[] {
  if (change.type === 'put-job') return newFeaturesOfJob(change.spec);
  if (change.type === 'stop-run' && change.indexes !== undefined) return [STOPPED_INDEXES_FEATURE];
  if (change.type === 'change-run') return change.action === 'resume' ? [] : [RUN_CHANGES_FEATURE];
  if (change.type === 'set-priority') return ['priority'];
  if (change.type !== 'run-job' || job === undefined) return [];
  const features = newFeaturesOfRun({ ...job, run: withRunSettings(job.run, change.settings) }, change.after);
  return change.isSuspended ? [...features, RUN_CHANGES_FEATURE] : features;
}
