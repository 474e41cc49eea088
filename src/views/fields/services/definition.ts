/** Writes the stored definition of an app or job as a native document that `app deploy` accepts. Pure. */

import { stringify } from '../../../base/text/yaml.js';
import { toNativeDocument, withImageCheckKey } from '../../../services/api/definition-rules.js';
import type { AppSpec, JobSpec } from '../../../services/api/definitions.js';

export function formatDefinition(spec: AppSpec | JobSpec): string {
  return stringify(withImageCheckKey(toNativeDocument(spec)), { lineWidth: 0 });
}
