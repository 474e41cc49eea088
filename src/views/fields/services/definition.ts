/** Writes the stored definition of an app or job as a native document that `app deploy` accepts. Pure. */

import { stringify } from '../../../base/text/yaml.js';
import { toNativeDocument } from '../../../services/api/definition-rules.js';
import type { AppSpec, JobSpec } from '../../../services/api/definitions.js';

export function formatDefinition(spec: AppSpec | JobSpec): string {
  return stringify(toNativeDocument(spec), { lineWidth: 0 });
}
