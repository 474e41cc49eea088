/**
 * Pins the images of a request's apps and jobs to digests, and asks the agents to resolve tags whose digest is not
 * known yet.
 */

import { MesoError } from '../../../base/error.js';
import { architectureOf } from '../../../wire/agent-features.js';
import { isClusterImage } from '../../../wire/cluster-images.js';
import type { ResolvedImage } from '../../../wire/gen/mesoctl-images.js';
import { runsNatively } from '../../../wire/image-platform.js';
import { MAX_PREFERRED_AGENTS } from '../../../wire/validation/extension-limits.js';
import type { PlanRequest } from '../../api/changes.js';
import { invalidFieldsError } from '../../api/invalid-fields.js';
import { shortDigest } from '../../api/messages/image-messages.js';
import type { ServicesView } from '../../core/model/view.js';
import { agentMeetsConstraint, isAgentOnlyConstraint } from '../../placement/fixed-constraints.js';
import { buildImageCall, mayFetchLogin } from '../../shell/image-calls.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { persistentVolumesOf } from '../../spec/app-traits.js';
import { digestOf, type ImageDigests, type ImageUse, imagesOf, pinnedName } from '../../spec/image-digests.js';
import type { JobSpec, RunSpec } from '../../spec/job-spec.js';
import type { FieldPath } from '../../spec/spec-errors.js';
import type { SpecWarning } from '../../spec/warnings.js';
import type { ApiRequest } from '../api-request.js';

export interface WorkloadToPin {
  readonly spec: AppSpec | JobSpec;
  /** The position of the definition in the request, for errors and warnings. */
  readonly at: FieldPath;
  /** The image digests already pinned for the app or job, or for its whole project. */
  readonly pinned: ImageDigests | undefined;
  /**
   * True if the request changes nothing in the workload that needs new tasks. Its unpinned images are then pinned only
   * with the `pull` option.
   */
  readonly isUnchanged: boolean;
}

export interface PinOptions {
  /** True to resolve pinned tags again. The request then fails instead of keeping an image that may be outdated. */
  readonly pull: boolean;
  /** True to accept an image that no agent seems able to run. */
  readonly force?: boolean | undefined;
  /** True for a plan, which queries the registries to warn about pinned tags that have moved. */
  readonly isPlan: boolean;
  /**
   * True for a project. The ports of its apps' pinned images are then read too, and an unresolvable new tag is normally
   * refused instead of left unpinned (see `decideByAnswer`).
   */
  readonly isProject: boolean;
  /**
   * The secrets that the client will set before it applies the plan. An image lookup that fails with their current
   * values causes only a warning.
   */
  readonly pendingSecrets?: readonly { readonly name: string }[] | undefined;
  readonly pendingImages?: PlanRequest['pending_images'];
}

export interface PinnedImages {
  /** The pins of each workload, in the order of the input. */
  readonly digests: readonly ImageDigests[];
  /** The ports that each image exposes, by reference as written. An image is absent if no agent could read it. */
  readonly exposedPorts: ReadonlyMap<string, readonly { readonly port: number; readonly protocol: string }[]>;
  readonly warnings: readonly SpecWarning[];
}

interface Decision {
  readonly digest?: string | undefined;
  /** The lookup result for the chosen image. */
  readonly image?: ResolvedImage | undefined;
  readonly warning?: string | undefined;
  readonly error?: string | undefined;
  /** True if the error is an outage of the registry or the agents, so that the same request can succeed later. */
  readonly isTemporary?: boolean;
}

/** Time limit for a request's image lookups. It is below the 30 s that clients and standbys wait for a response. */
const REQUEST_TIMEOUT_MS = 25_000;
/** Timeout for best-effort image lookups. The request continues if such a lookup times out. */
const OPTIONAL_TIMEOUT_MS = 5_000;

/**
 * Per-request cache of image lookups. It is shared by the request's workloads, and by retries after a concurrent
 * change.
 */
const lookups = new WeakMap<
  ApiRequest,
  { readonly signal: AbortSignal; readonly answers: Map<string, Promise<ResolvedImage>> }
>();

/**
 * Resolves the workloads' images to digests. Throws BAD_INPUT with the path of every unusable image, or REFUSED if all
 * errors are temporary. Skips workloads that the caller may not run, which authorization refuses later.
 */
export async function pinImages(
  request: ApiRequest,
  workloads: readonly WorkloadToPin[],
  options: PinOptions,
): Promise<PinnedImages> {
  const decideAll = (workload: WorkloadToPin) => {
    const spec = runnableOf(workload);
    const at = 'pod' in spec && spec.pod !== undefined ? workload.at : [...workload.at, 'image'];
    const images = request.permissions.whyNotRun(spec) === undefined ? imagesOf(spec) : [];
    return Promise.all(
      images.map(async (image) => ({ at, name: image.name, ...(await decide(request, workload, image, options)) })),
    );
  };
  const decisions = await Promise.all(workloads.map(decideAll));
  const all = decisions.flat();
  const errors = all.flatMap(({ at, error, isTemporary }) =>
    error === undefined ? [] : { at, why: error, isTemporary },
  );
  if (errors.length > 0)
    throw invalidFieldsError(errors, errors.every(({ isTemporary }) => isTemporary) ? 'REFUSED' : 'BAD_INPUT');
  return {
    digests: decisions.map((own) =>
      Object.fromEntries(own.flatMap(({ digest, name }) => (digest ? [[name, digest]] : []))),
    ),
    exposedPorts: new Map(
      all.flatMap(({ image, name }) =>
        image?.outcome === 'FOUND' || image?.is_cached ? [[name, image.exposed_ports ?? []]] : [],
      ),
    ),
    warnings: all.flatMap(({ at, warning }) => (warning === undefined ? [] : { at, why: warning })),
  };
}

/**
 * Throws REFUSED if a rollback needs an image that is missing from the masters' image store. The rollback could
 * otherwise stop tasks that it cannot replace.
 */
export async function requireRollbackImages(
  request: ApiRequest,
  targets: readonly { readonly spec: AppSpec | JobSpec; readonly imageDigests?: ImageDigests | undefined }[],
): Promise<void> {
  for (const { imageDigests: pinned, spec } of targets) {
    const workload = { spec, pinned, at: [], isUnchanged: false };
    if (request.permissions.whyNotRun(runnableOf(workload)) !== undefined) continue;
    for (const use of imagesOf(runnableOf(workload)).filter(({ name }) => isClusterImage(name))) {
      const name = pinnedName(pinned, use.name);
      const { outcome } = await lookUp(request, workload, { ...use, name }, { isProject: false }, OPTIONAL_TIMEOUT_MS);
      if (outcome === 'REFUSED')
        throw new MesoError(
          'REFUSED',
          `cannot roll back ${spec.id}: the masters no longer have the image ${name} for its role. Choose another version, or build and deploy this one again`,
          { suggestions: ['mesoctl image list --cluster'] },
        );
    }
  }
}

async function decide(
  request: ApiRequest,
  workload: WorkloadToPin,
  use: ImageUse,
  options: PinOptions,
): Promise<Decision> {
  const { name } = use;
  const pending = options.pendingImages?.find((one) => one.name === name);
  if (pending !== undefined) return { image: { outcome: 'FOUND', exposed_ports: pending.ports } };
  const pin = digestOf(workload.pinned, name);
  const ask = (reference: string, timeoutMs?: number) =>
    lookUp(request, workload, { ...use, name: reference }, options, timeoutMs);
  // Re-resolve a pinned tag of the cluster's own image store even without `pull`. Only the cluster's users move such
  // tags, and they expect the next deployment to use the new image.
  const followsTag = use.isAlwaysPulled || isClusterImage(name);
  const isResolved = options.pull || (pin === undefined ? !workload.isUnchanged : followsTag);
  const isChecked = !isResolved && options.isPlan && pin !== undefined;
  const current = isResolved || isChecked ? await ask(name, isChecked ? OPTIONAL_TIMEOUT_MS : undefined) : undefined;
  let decision: Decision = { digest: pin };
  if (current !== undefined && isResolved) {
    decision = decideByAnswer(current, workload, use, options);
    const isNew = decision.error === undefined && (pin === undefined || decision.digest !== pin);
    if (isNew) decision = { ...decision, ...checkPlatforms(request.services.view, workload, name, current, options) };
  } else if (current?.outcome === 'FOUND' && current.digest !== undefined && current.digest !== pin) {
    const pinned = { ...use, name: pinnedName(workload.pinned, name) };
    const { outcome } = await lookUp(
      request,
      workload,
      pinned,
      { isProject: false, skipsCache: true },
      OPTIONAL_TIMEOUT_MS,
    );
    const loss =
      outcome === 'REFUSED'
        ? ', and the registry no longer has the pinned digest, so tasks start only where it is cached'
        : '';
    decision = {
      digest: pin,
      warning: `the tag ${name} has moved to ${shortDigest(current.digest)}${loss}. Deploy with --pull to run that image`,
    };
  }
  if (decision.image !== undefined || decision.error !== undefined || !options.isProject || 'run' in workload.spec)
    return decision;
  return { ...decision, image: await ask(pinnedName(workload.pinned, name), OPTIONAL_TIMEOUT_MS) };
}

function decideByAnswer(image: ResolvedImage, workload: WorkloadToPin, use: ImageUse, options: PinOptions): Decision {
  const { is_cached: isCached = false, message = 'the agents gave no reason', outcome } = image;
  const digest = use.name.includes('@') ? undefined : image.digest;
  if (outcome === 'FOUND') return { digest, image };
  const spec = runnableOf(workload);
  const secret = buildImageCall(spec, use).pull_secret?.name;
  const awaitsSecret = options.pendingSecrets?.some(({ name }) => name === secret) === true;
  const isDoubtful = mayFetchLogin(spec) || awaitsSecret;
  const pin = digestOf(workload.pinned, use.name);
  // Outside a project, ignore a registry's refusal if an agent has the image cached, because it may have been built
  // there.
  const isRefused = outcome === 'REFUSED' && (options.isProject || !isCached);
  if (!isDoubtful && (isRefused || (options.isProject && pin === undefined && !isCached)))
    return { error: message, isTemporary: image.is_rate_limited === true };
  // A tag whose login is a fetched file is always refused here, so it can never be pinned.
  const keptDigest = pin ?? (outcome === 'REFUSED' && mayFetchLogin(spec) ? undefined : digest);
  if (options.pull && keptDigest !== undefined && !awaitsSecret)
    return {
      error: `cannot pull the tag (omit --pull to use the digest ${shortDigest(keptDigest)}): ${message}`,
      isTemporary: outcome !== 'REFUSED',
    };
  if (pin !== undefined)
    return { digest: pin, warning: `${use.name} keeps the digest ${shortDigest(pin)}: ${message}` };
  if (digest !== undefined && outcome !== 'REFUSED' && !workload.isUnchanged)
    return {
      digest,
      image,
      warning: `${use.name} takes the digest ${shortDigest(digest)} from an agent's cache: ${message}`,
    };
  return { image, warning: `${use.name} is not pinned to a digest, so each agent resolves it: ${message}` };
}

/** Refuses an image that none of the workload's agents can run, and warns if only some can. */
function checkPlatforms(
  view: ServicesView,
  workload: WorkloadToPin,
  name: string,
  { is_cached: isCached, outcome, platforms = [] }: ResolvedImage,
  { force }: PinOptions,
): Pick<Decision, 'error' | 'warning'> {
  if (platforms.length === 0) return {};
  const { spec } = workload;
  const constraints = runnableOf(workload).constraints.filter(isAgentOnlyConstraint);
  const hasVolumes = !('run' in spec) && persistentVolumesOf(spec).length + (spec.sharedVolumes?.length ?? 0) > 0;
  const homes = new Set(hasVolumes ? agentIdsOf(view, spec.id) : []);
  const agents = [...view.agents.values()].filter(
    (agent) =>
      (homes.size === 0 || homes.has(agent.id)) && constraints.every((one) => agentMeetsConstraint(one, agent)),
  );
  // Emulation does not help with an index, from which an agent pulls only its own platform.
  const isSingle = outcome === 'FOUND' || isCached === true;
  const unfit = agents.flatMap(({ features }) => {
    const own = isSingle && features?.emulation ? undefined : architectureOf(features);
    return own === undefined || platforms.some((one) => runsNatively(one, own)) ? [] : own;
  });
  if (unfit.length === 0) return {};
  const cause = `${name} is built for ${platforms.join(', ')}, but`;
  const others = [...new Set(unfit)].join(' or ');
  if (unfit.length < agents.length)
    return { warning: `${cause} some agents run ${others}: exclude them with an attribute and a constraint` };
  const message = `${cause} its agents run ${others}: build it for that platform`;
  return force ? { warning: message } : { error: `${message}, or deploy it anyway with --force` };
}

function agentIdsOf(view: ServicesView, appId: string): readonly string[] {
  return [...view.instancesOf(appId).values()].flatMap(({ place }) => place?.agentId ?? []);
}

function lookUp(
  request: ApiRequest,
  workload: WorkloadToPin,
  use: ImageUse,
  { isProject, skipsCache }: Pick<PinOptions, 'isProject'> & { readonly skipsCache?: true },
  timeoutMs?: number,
): Promise<ResolvedImage> {
  const { permissions, services } = request;
  const { answers, signal } = lookups.get(request) ?? {
    answers: new Map<string, Promise<ResolvedImage>>(),
    signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS),
  };
  lookups.set(request, { answers, signal });
  const call = {
    ...buildImageCall(runnableOf(workload), use),
    wants_ports: isProject,
    skips_cache: skipsCache,
    timeout_ms: timeoutMs,
  };
  const key = JSON.stringify(call);
  const answer =
    answers.get(key) ??
    services.resolveImage(
      { ...call, agent_ids: preferredAgentsOf(services.view, workload) },
      `lookup ${permissions.caller.roles?.join()}`,
      signal,
    );
  answers.set(key, answer);
  return answer;
}

/**
 * Returns the preferred agents for an image lookup: those that run the app, or else those that meet its agent
 * constraints, if it has any. The tasks will use these agents' credentials and image caches.
 */
function preferredAgentsOf(view: ServicesView, workload: WorkloadToPin) {
  const constraints = runnableOf(workload).constraints.filter(isAgentOnlyConstraint);
  const ids = new Set(agentIdsOf(view, workload.spec.id));
  if (ids.size === 0 && constraints.length > 0)
    for (const [id, agent] of view.agents)
      if (constraints.every((one) => agentMeetsConstraint(one, agent))) ids.add(id);
  return [...ids].slice(0, MAX_PREFERRED_AGENTS).map((value) => ({ value }));
}

function runnableOf({ spec }: WorkloadToPin): AppSpec | RunSpec {
  return 'run' in spec ? spec.run : spec;
}
