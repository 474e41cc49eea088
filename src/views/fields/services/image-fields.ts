/** Fields of `app show` and `job show` that describe how an image runs. Pure. */

import { hasDockerSemantics, type ImageWorkload, ROOT_USER } from '../../../services/api/definitions.js';
import type { AppReport } from '../../../services/api/reports.js';
import { codeSpan, type FieldEntry } from '../details/details.js';

/** Returns the image semantics in effect, or null if the workload has no image. */
export function effectiveImageSemantics({ container, imageSemantics }: ImageWorkload): 'docker' | 'mesos' | null {
  return container?.docker === undefined ? null : (imageSemantics ?? 'mesos');
}

export function buildImageDetailFields(
  spec: ImageWorkload,
  digests: AppReport['imageDigests'] = {},
): readonly FieldEntry[] {
  const docker = spec.container?.docker;
  const pins = Object.entries(digests).map(
    ([name, digest]): FieldEntry => ['Digest', codeSpan(docker ? digest : `${name}@${digest}`)],
  );
  if (docker === undefined) return pins;
  return [
    ['Image', codeSpan(docker.image)],
    ...pins,
    [
      'Semantics',
      hasDockerSemantics(spec) ? 'docker' : 'mesos; "imageSemantics: docker" runs the image as Docker does',
    ],
    ['User', hasDockerSemantics(spec) ? userText(spec) : spec.user],
    ['Options', docker.parameters.map(({ key, value }) => `${key}=${value}`).join(' ')],
  ];
}

function userText({ hostUser = ROOT_USER, user = "the image's USER, or root" }: ImageWorkload): string {
  return hostUser === ROOT_USER ? user : `${user}, in a user namespace of host user ${hostUser}`;
}
