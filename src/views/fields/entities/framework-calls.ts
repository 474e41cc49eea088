/** JSON output for a framework's recent scheduler calls and their outcomes. Pure. */
import * as api from '../../../wire/gen/mesoctl-api.js';
import { type JsonField, json, jsonEnum, jsonList } from '../json.js';

const OUTCOMES = [...api.Response_SchedulerCall_Outcome.numberOf.keys()];
const KINDS = [...api.Response_Named_Kind.numberOf.keys()];

export interface FrameworkCallHistory {
  readonly framework: api.Framework;
  readonly answer: api.Response_FrameworkCalls;
}

const NAMED_JSON: readonly JsonField<api.Response_Named>[] = [
  jsonEnum('kind', KINDS, ({ kind }) => kind),
  json('total', 'count', ({ total }) => total),
  json('first', 'texts', ({ first }) => first, 'At most three of them.'),
];

const REJECTION_JSON: readonly JsonField<api.Response_Refusal>[] = [
  jsonEnum('kind', KINDS, ({ kind }) => kind),
  json('name', 'text', ({ name }) => name),
  json('message', 'text', ({ message }) => message, 'Of a task: as in the status update that told of it.'),
];

const CALL_JSON: readonly JsonField<api.Response_SchedulerCall>[] = [
  json('type', 'text', ({ type }) => type),
  jsonEnum('outcome', OUTCOMES, ({ outcome }) => outcome),
  json('time', 'time', ({ time }) => time),
  json('count', 'count', ({ count }) => count, 'Calls alike in a row; all but this and first_time is of the newest.'),
  json('first_time', 'time', ({ first_time }) => first_time),
  jsonList('named', NAMED_JSON, ({ named }) => named ?? [], 'What the call is about.'),
  json('refuse_seconds', 'number?', ({ refuse_seconds }) => refuse_seconds),
  json('reason', 'text?', ({ reason }) => reason, 'Why it was not carried out, or not wholly.'),
  json('http_status', 'count?', ({ http_status }) => http_status, 'Of the answer that refused it.'),
  jsonList(
    'refused',
    REJECTION_JSON,
    ({ refused }) => refused ?? [],
    'The first five parts that were not carried out.',
  ),
  json('refused_total', 'count', ({ refused_total }) => refused_total),
];

export const FRAMEWORK_CALLS_JSON: readonly JsonField<FrameworkCallHistory>[] = [
  json('id', 'text', ({ framework }) => framework.framework_id.value),
  json('name', 'text?', ({ framework }) => framework.name),
  json('since', 'time', ({ answer }) => answer.since, 'Calls from before are not known.'),
  json('has_earlier', 'flag', ({ answer }) => answer.has_earlier, 'There may have been some: the leader has changed.'),
  json('total', 'count', ({ answer }) => answer.total, 'Since then; not all of them are among the calls.'),
  jsonList('calls', CALL_JSON, ({ answer }) => answer.calls ?? [], 'The newest last.'),
];
