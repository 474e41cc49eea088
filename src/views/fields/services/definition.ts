/** Writes the stored definition of an app or job as a native document that `app deploy` accepts. Pure. */

import { stringify } from '../../../base/text/yaml.js';
import type { AppSpec } from '../../../services/spec/app-spec.js';
import type { JobSpec } from '../../../services/spec/job-spec.js';
import { withImageCheckKey } from '../../../services/spec/native/image-check.js';
import { toNativeDocument } from '../../../services/spec/native/print-document.js';

export function formatDefinition(spec: AppSpec | JobSpec): string {
  return stringify(withImageCheckKey(toNativeDocument(spec)), { lineWidth: 0 });
}
