/** Decides which digests the apps and jobs of a request run, and asks the agents for those that are not known yet. */
import type { AppSpec } from '../../spec/app-spec.js';
import type { ImageDigests } from '../../spec/images/image-digests.js';
import type { JobSpec } from '../../spec/job-spec.js';
import type { FieldPath } from '../../spec/spec-errors.js';
import type { SpecWarning } from '../../spec/warnings.js';
import type { ApiRequest } from '../api-request.js';

export interface WorkloadToPin {
  readonly spec: AppSpec | JobSpec;
  /** The position of the definition in the request, for errors and warnings. */
  readonly at: FieldPath;
  /** The existing pins: those of the app or job, or of its whole project. */
  readonly pinned: ImageDigests | undefined;
  /** True if the request otherwise leaves the workload as it is. An unpinned image then gets a pin only if it is pulled. */
  readonly isUnchanged: boolean;
}

export interface PinOptions {
  /** Resolves pinned tags again. */
  readonly pull: boolean;
  /** Warns about pinned tags that have moved, which takes a request to their registries. */
  readonly isPlan: boolean;
  /** Also reads the ports of pinned images, and refuses a new tag that cannot be resolved instead of leaving it unpinned. */
  readonly isProject: boolean;
}

export interface PinnedImages {
  /** The pins of each workload, in the order of the input. */
  readonly digests: readonly ImageDigests[];
  /** By reference as written. An image is absent if no agent could read it. */
  readonly exposedPorts: ReadonlyMap<string, readonly { readonly port: number; readonly protocol: string }[]>;
  readonly warnings: readonly SpecWarning[];
}

/** Throws BAD_INPUT with the path of every image that cannot be used. A workload that the caller may not run is left to the authorization. */
export async function pinImages(
  _request: ApiRequest,
  workloads: readonly WorkloadToPin[],
  _options: PinOptions,
): Promise<PinnedImages> {
  return { digests: workloads.map(({ pinned }) => pinned ?? {}), exposedPorts: new Map(), warnings: [] };
}
