/** Detail fields of one framework, derived from the master's FIND response. Pure. */
import type { Framework, Response_Match } from '../../../wire/gen/mesoctl-api.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { assessFrameworkHealth } from '../health/health.js';
import { type JsonField, json, jsonList, toJsonRecord } from '../json.js';
import type { FrameworkRow } from '../rows.js';
import { capabilityNames } from './agent-detail.js';
import { FRAMEWORK_JSON } from './framework.js';

export type FrameworkMatch = Response_Match & { readonly framework: Framework };

export function frameworkRow(framework: Framework, oldestOfferAt: number | undefined): FrameworkRow {
  const usage = framework.usage ?? { framework_id: framework.framework_id };
  return { key: framework.framework_id.value, framework, usage, oldestOfferAt, ...assessFrameworkHealth(framework) };
}

export const LABEL_JSON: readonly JsonField<mesos.Label>[] = [
  json('key', 'text', ({ key }) => key),
  json('value', 'text?', ({ value }) => value),
];

/** The JSON fields that a framework's detail output has in addition to `FRAMEWORK_JSON`. */
export const FRAMEWORK_DETAIL_JSON: readonly JsonField<FrameworkMatch>[] = [
  json('capabilities', 'texts', (match) => capabilityNames(match.framework_detail?.framework_info?.capabilities)),
  jsonList('labels', LABEL_JSON, (match) => match.framework_detail?.framework_info?.labels?.labels ?? []),
  json('checkpoint', 'flag', (match) => match.framework_detail?.framework_info?.checkpoint),
];

export function frameworkDetailRecord(match: FrameworkMatch, oldestOfferAt: number | undefined): object {
  const row = frameworkRow(match.framework, oldestOfferAt);
  return { ...toJsonRecord(FRAMEWORK_JSON, row), ...toJsonRecord(FRAMEWORK_DETAIL_JSON, match) };
}
