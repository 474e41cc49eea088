/** Fields of `app show` and `job show` that describe how an image runs. Pure. */

import { shortImageName } from '../../../base/text/format.js';
import type { AppReport, JobReport } from '../../../services/api/reports.js';
import { toNativeDocument } from '../../../services/formats/native/print-document.js';
import { hasDockerSemantics } from '../../../services/spec/app-traits.js';
import { definedImageOptionKeys } from '../../../services/spec/images/image-options.js';
import { type ImageWorkload, ROOT_USER } from '../../../services/spec/images/image-semantics.js';
import { codeSpan, type FieldEntry } from '../details/details.js';
import { formatKeys } from '../details/workload.js';

type Spec = (AppReport | JobReport)['spec'];

/** Returns the image semantics in effect, or null if the workload has no image. */
export function effectiveImageSemantics({ container, imageSemantics }: ImageWorkload): 'docker' | 'mesos' | null {
  return container?.docker === undefined ? null : (imageSemantics ?? 'mesos');
}

export function buildImageDetailFields(stored: Spec, digests: AppReport['imageDigests'] = {}): readonly FieldEntry[] {
  const spec = 'run' in stored ? stored.run : stored;
  const docker = spec.container?.docker;
  const pins = Object.entries(digests).map(
    ([name, digest]): FieldEntry => ['Digest', codeSpan(docker ? digest : `${name}@${digest}`)],
  );
  if (docker === undefined) return pins;
  return [
    ['Image', codeSpan(shortImageName(docker.image))],
    ...pins,
    [
      'Semantics',
      hasDockerSemantics(spec) ? 'docker' : 'mesos; "imageSemantics: docker" runs the image as Docker does',
    ],
    ['User', hasDockerSemantics(spec) ? userText(spec) : spec.user],
    ['Options', formatOptions(stored, spec)],
  ];
}

/** Formats the Docker parameters with the keys of the native document, followed by those that have no key. */
function formatOptions(stored: Spec, { container }: ImageWorkload): string {
  // Without the checks and mounts, which have their own sections, `health` and `volumes` come only from parameters.
  const bare = { container: container && { ...container, volumes: [] }, healthChecks: [], sharedVolumes: [] };
  const spec = 'run' in stored ? { ...stored, run: { ...stored.run, ...bare } } : { ...stored, ...bare };
  const document = toNativeDocument(spec) as unknown as Record<string, Record<string, typeof container>>;
  const keys = [...definedImageOptionKeys(document), 'health', 'volumes'];
  const others = (document.marathon?.container ?? document.metronome?.run)?.docker?.parameters ?? [];
  const native = formatKeys(Object.fromEntries(keys.map((key) => [key, document[key]])));
  return [...native, ...others.map(({ key, value }) => `${key}=${value}`)].join(', ');
}

function userText({ hostUser = ROOT_USER, user = "the image's USER, or root" }: ImageWorkload): string {
  return hostUser === ROOT_USER ? user : `${user}, in a user namespace of host user ${hostUser}`;
}
