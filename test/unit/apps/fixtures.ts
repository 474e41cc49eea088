import type { AppReport } from '../../../src/services/api/reports.js';
import { withAppVerdict } from '../../../src/services/compat/add-verdicts.js';
import { readApp } from '../../../src/services/formats/marathon/read-app.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import { isSpecErrors } from '../../../src/services/spec/spec-errors.js';

export const VERSION = '2026-12-24T10:00:00.000Z';

export function specOf(json: object): AppSpec {
  const spec = readApp({ id: '/web', cmd: './serve', ...json }, { isPartial: false });
  if (isSpecErrors(spec)) throw new Error(JSON.stringify(spec.details));
  return spec;
}

/** Builds the report of a running app whose instances are all ready. */
export function reportOf(json: object, more: Partial<AppReport> = {}): AppReport {
  const spec = specOf(json);
  const report = {
    id: spec.id,
    state: 'running',
    spec,
    version: VERSION,
    versions: [{ version: VERSION }],
    wanted: spec.instances,
    ready: spec.instances,
    addresses: [],
    deployments: [],
    ...more,
  } as const;
  return { verdict: withAppVerdict(report, Date.now()).verdict, ...report };
}
