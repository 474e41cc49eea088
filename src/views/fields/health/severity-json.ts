/** The `severity` and `note` fields that come last in every entity's JSON record. */

import { type JsonField, json, jsonEnum } from '../json.js';
import type { Severity } from '../rows.js';
import { SEVERITIES } from './health.js';

export const SEVERITY_JSON: readonly JsonField<{ readonly severity: Severity; readonly note: string }>[] = [
  { ...jsonEnum('severity', SEVERITIES, ({ severity }) => severity), about: 'How bad it is, worst first.' },
  json('note', 'text', ({ note }) => note, 'Why it is not normal, in a word or two; empty if it is.'),
];
