/** Parses the flags that override what an image declares. Pure. */

import { invalidFlagError, unwrapParsedFlag } from '../../../../base/flags/bad-flag.js';
import { parseMegabytes } from '../../../../base/text/size.js';
import {
  type ImageOptions,
  toDockerParameterName,
  validateImageOptions,
} from '../../../../services/spec/images/image-options.js';

export interface ImageInput {
  readonly entrypoint?: string | undefined;
  readonly workdir?: string | undefined;
  readonly stopSignal?: string | undefined;
  readonly shmSize?: string | undefined;
  readonly hostname?: string | undefined;
  readonly hostUser?: string | undefined;
  readonly imageSemantics?: 'docker' | 'mesos' | undefined;
}

/** Parses the flags that override image settings. Throws BAD_INPUT naming the invalid flag. */
export function parseImageOptions(input: ImageInput, hasImage: boolean): ImageOptions {
  const { entrypoint, hostname, hostUser, imageSemantics, shmSize, stopSignal, workdir } = input;
  const shm_size = shmSize === undefined ? undefined : unwrapParsedFlag('--shm-size', parseMegabytes(shmSize));
  const options = { entrypoint, workdir, stop_signal: stopSignal, shm_size, hostname };
  const [error] = validateImageOptions(options, hasImage);
  if (error !== undefined) throw invalidFlagError(`--${toDockerParameterName(String(error.at[0]))}`, error.why);
  if (hostUser === '') throw invalidFlagError('--host-user', 'must not be empty');
  if (!hasImage && (hostUser ?? imageSemantics) !== undefined)
    throw invalidFlagError(hostUser === undefined ? '--image-semantics' : '--host-user', 'requires --image');
  return options;
}
