/** Sends RESOLVE_IMAGE: for requests that pin tags, and for the core's `pull-image` effects. */
import { setMaxListeners } from 'node:events';
import { getErrorMessage, isUnknownCall } from '../../base/error.js';
import { Semaphore } from '../../base/system/semaphore.js';
import type { OperatorClient } from '../../client/operator-client.js';
import type { ResolvedImage, ResolveImage } from '../../wire/gen/mesoctl-images.js';
import type { ServicesEffect } from '../core/protocol/protocol.js';
import type { AppSpec } from '../spec/app-spec.js';
import { type ImageUse, imagesOf, pinnedName } from '../spec/image-digests.js';
import { mayUseDockerEngine } from '../spec/images/docker-requirements.js';
import type { RunSpec } from '../spec/job-spec.js';
import { buildSecretReference } from '../spec/secrets/secret-volumes.js';

export type PullEffect = Extract<ServicesEffect, { readonly kind: 'pull-image' }>;

const MAX_CALLS_PER_QUEUE = 8;
/**
 * Timeout of an image pull. It is shorter than a project release's ten-minute deadline, so that a slow pull is reported
 * as a pull failure.
 */
const PULL_TIMEOUT_MS = 9 * 60_000;
const RESPONSE_MARGIN_MS = 5_000;

export function buildImageCall(spec: AppSpec | RunSpec, { name, pullSecret }: ImageUse): ResolveImage {
  const pull_secret = pullSecret === undefined ? undefined : buildSecretReference(spec, pullSecret).reference;
  return { name, role: spec.role, pull_secret, prefers_engine: mayUseDockerEngine(spec) };
}

/**
 * Whether the workload fetches files, which may contain registry credentials. The files are fetched only at task
 * launch, so a failed RESOLVE_IMAGE does not prove that the image is unavailable.
 */
export function mayFetchLogin(spec: AppSpec | RunSpec): boolean {
  return (
    spec.fetch.length > 0 ||
    ('pod' in spec && spec.pod?.containers.some(({ artifacts }) => artifacts.length > 0) === true)
  );
}

export class ImageCalls {
  readonly #queues = new Map<string, Semaphore>();

  constructor(private readonly operator: Pick<OperatorClient, 'callExtension'>) {}

  /** Sends RESOLVE_IMAGE. Never rejects. Calls in different queues do not delay each other. */
  async resolve(call: ResolveImage, queue: string, signal: AbortSignal): Promise<ResolvedImage> {
    const permits = this.#queues.get(queue) ?? new Semaphore(MAX_CALLS_PER_QUEUE);
    this.#queues.set(queue, permits);
    setMaxListeners(0, signal);
    const options = { signal, timeoutMs: call.timeout_ms && call.timeout_ms + RESPONSE_MARGIN_MS };
    try {
      const send = () => this.operator.callExtension({ type: 'RESOLVE_IMAGE', resolve_image: call }, options);
      return (await permits.run(send, signal)).resolve_image ?? { outcome: 'UNKNOWN' };
    } catch (error) {
      if (isUnknownCall(error)) return { outcome: 'NO_AGENT', message: 'the leading master is older than 0.3.0' };
      return {
        outcome: 'UNAVAILABLE',
        message: `cannot ask the agents for image ${call.name}: ${getErrorMessage(error)}`,
      };
    }
  }

  /**
   * Pulls the definition's images on the given agents, and resolves to the first failure's message, if any. Ignores the
   * outcome NO_AGENT, and all failures of a workload that may fetch its registry credentials at launch.
   */
  async pull({ agentIds, imageDigests, spec }: PullEffect, termEnded: AbortSignal): Promise<string | undefined> {
    const signal = AbortSignal.any([termEnded, AbortSignal.timeout(PULL_TIMEOUT_MS + RESPONSE_MARGIN_MS)]);
    const pulls = imagesOf(spec).flatMap((image) => {
      const call = buildImageCall(spec, { ...image, name: pinnedName(imageDigests, image.name) });
      return agentIds.map((value) =>
        this.resolve(
          { ...call, agent_ids: [{ value }], pull: true, timeout_ms: PULL_TIMEOUT_MS },
          `pull ${spec.role}`,
          signal,
        ),
      );
    });
    const failed = (await Promise.all(pulls)).find(({ outcome }) => outcome !== 'FOUND' && outcome !== 'NO_AGENT');
    return mayFetchLogin(spec) ? undefined : failed?.message;
  }
}
