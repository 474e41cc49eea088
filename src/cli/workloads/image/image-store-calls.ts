/** Client helpers for the masters' image store API. */
import { isUnknownCall, LOGIN_REQUIRED_CODES, MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import type * as api from '../../../wire/gen/mesoctl-api.js';
import type { ClusterImage } from '../../../wire/gen/mesoctl-images.js';
import { type ClusterSession, withinTimeout } from '../../shared/sessions/session.js';

export function callImageStore(call: api.Call, { client, timeoutMs }: ClusterSession): Promise<api.Response> {
  return withinTimeout(timeoutMs, 'the response', (signal) => client.callExtension(call, { signal })).catch(
    (error: unknown) => {
      throw error instanceof MesoError ? explainStoreError(error) : error;
    },
  );
}

/**
 * Rewrites an image store error for the user. Suggests an upgrade if the master has no image store. Otherwise shortens
 * the message to the master's reason, if there is one, unless the error calls for a login.
 */
export function explainStoreError(error: MesoError): MesoError {
  const { code, details, suggestions } = error;
  if (isUnknownCall(error))
    return new MesoError(
      'REFUSED',
      `master ${String(details.address)} runs a version without an image store. Upgrade all masters first`,
      { details, suggestions: ['mesoctl upgrade check'] },
    );
  if (typeof details.reason !== 'string' || LOGIN_REQUIRED_CODES.has(code)) return error;
  return new MesoError(code, details.reason, { cause: error, details, suggestions });
}

/** Resolves a tag or digest. Throws NOT_FOUND if the image is missing or belongs to other roles. */
export async function findClusterImage(name: string, session: ClusterSession): Promise<ClusterImage> {
  const [image] = (await callImageStore({ type: 'LIST_IMAGES', list_images: { name } }, session)).images ?? [];
  if (image !== undefined) return image;
  throw new MesoError('NOT_FOUND', `the masters have no image ${name}`, {
    suggestions: ['mesoctl image list --cluster', sh`mesoctl image push ${name.replace(/@.*/, '')}`],
  });
}
