/** Writes the stored definition of an app or job as a native document that `app deploy` accepts. Pure. */

import { stringify } from '../../../base/text/yaml.js';
import { withImageCheckKey } from '../../../services/formats/native/image-check.js';
import { toNativeDocument } from '../../../services/formats/native/print-document.js';
import type { AppSpec } from '../../../services/spec/app-spec.js';
import type { JobSpec } from '../../../services/spec/job-spec.js';

export function formatDefinition(spec: AppSpec | JobSpec): string {
  return stringify(withImageCheckKey(toNativeDocument(spec)), { lineWidth: 0 });
}
