/** Validates messages from browser clients. They are untrusted: anyone who can reach the master can send them. Pure. */

import { z } from 'zod';
import { isRejection } from '../../base/rejection.js';
import { tryParseJson } from '../../wire/json/json.js';
import { MAX_FOLLOWED_TASKS } from '../fields/services/log-tasks.js';

const MAX_TEXT_LENGTH = 4_096;

export const text = z.string().max(MAX_TEXT_LENGTH);
export const count = z.int().min(0);
export const names = z.array(text).max(100);
export const table = z.enum(['agents', 'frameworks', 'tasks', 'offers', 'roles']);
const severity = z.enum(['bad', 'unknown', 'waiting', 'normal']);

const part = z.discriminatedUnion('part', [
  z.object({ part: z.literal('cluster') }),
  z.object({ part: z.literal('totals') }),
  z.object({ part: z.literal('history') }),
  z.object({ part: z.literal('shares') }),
  z.object({ part: z.literal('problems'), count }),
  z.object({
    part: z.literal('events'),
    count,
    kinds: z.array(z.enum(['agent', 'framework', 'task', 'offer', 'role', 'master'])).optional(),
    severities: z.array(severity).optional(),
    text: text.optional(),
    about: text.optional(),
    hold: z.boolean().optional(),
  }),
  z.object({
    part: z.literal('table'),
    table,
    from: count,
    count,
    order: z.object({ column: text, descending: z.boolean() }).optional(),
    filter: text.optional(),
    columns: names.optional(),
    facts: names.optional(),
    openFolds: names.optional(),
    hold: z.boolean().optional(),
  }),
  z.object({ part: z.literal('thing'), table, key: text }),
  z.object({ part: z.literal('details'), table, key: text }),
  z.object({ part: z.literal('map'), by: text.optional(), group: text.optional() }),
  z.object({ part: z.literal('log'), task: text, file: z.enum(['stdout', 'stderr', 'auto']) }),
  z.object({ part: z.literal('daemonLog'), agent: text.optional() }),
  z.object({ part: z.literal('usage'), task: text }),
  z.object({ part: z.literal('secrets'), text }),
  z.object({ part: z.literal('secret'), name: text }),
  z.object({ part: z.literal('volumes'), text, all: z.boolean() }),
  z.object({ part: z.literal('routes'), text }),
  z.object({ part: z.literal('masters') }),
  z.object({ part: z.literal('maintenance') }),
  z.object({ part: z.literal('apps'), text, count }),
  z.object({ part: z.literal('app'), app: text }),
  z.object({
    part: z.literal('appLog'),
    app: text,
    tasks: z.array(z.object({ key: text, label: text, isLive: z.boolean() })).max(MAX_FOLLOWED_TASKS),
    file: z.enum(['stdout', 'stderr']).optional(),
  }),
  z.object({ part: z.literal('projects') }),
  z.object({ part: z.literal('project'), project: text }),
  z.object({ part: z.literal('jobs') }),
  z.object({ part: z.literal('job'), job: text }),
]);

/** The request's handler validates its other fields. */
const question = z.looseObject({ ask: text });
const id = z.int().min(0);
const cells = z.int().min(1).max(1_000);

const message = z.discriminatedUnion('type', [
  z.object({ type: z.literal('open'), id, part }),
  z.object({ type: z.literal('close'), id }),
  z.object({ type: z.literal('ask'), id, question }),
  z.object({ type: z.literal('forget'), id }),
  z.object({ type: z.literal('retry') }),
  z.object({ type: z.literal('shell'), id, task: text, columns: cells, rows: cells }),
  z.object({ type: z.literal('keys'), id, text: z.string() }),
  z.object({ type: z.literal('resize'), id, columns: cells, rows: cells }),
]);

export type ValidatedBrowserMessage = z.infer<typeof message>;
export type ValidatedSubscriptionRequest = z.infer<typeof part>;

/** Parses a client message. Returns undefined if it is malformed or of an unknown type. */
export function parseBrowserMessage(json: string): ValidatedBrowserMessage | undefined {
  // `JSON.parse` would lose precision on the nanosecond timestamps of maintenance windows.
  const value = tryParseJson(json);
  return isRejection(value) ? undefined : message.safeParse(value).data;
}

/** Extracts the ID of an invalid request, so that the client gets an error instead of waiting. */
export function parseRequestId(json: string): number | undefined {
  const value = tryParseJson(json);
  return isRejection(value) ? undefined : z.object({ type: z.literal('ask'), id }).safeParse(value).data?.id;
}
