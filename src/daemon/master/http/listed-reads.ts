/**
 * Renders GET_OPERATIONS and GET_ROLES. Each captures its data in one tick and serializes it incrementally. core/read
 * defines their content.
 */
import { type BodyPart, bytesAsText } from '../../../http/body-parts.js';
import * as master from '../../../wire/gen/master.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { MessageFormat } from '../../../wire/media-type.js';
import type { MasterView } from '../core/model/view.js';
import { type RoleReport, reportRoles } from '../core/read/role-reports.js';
import { describeRole, operationsOf } from '../core/read/v1.js';
import type { Writing } from '../documents/document-desk.js';
import type { Draft } from '../documents/draft.js';
import { EntryForm, fieldsOf, MessagePart, WrittenEntries, wholeMessage } from '../documents/message-parts.js';
import { writeEach } from '../documents/write-each.js';
import { roleFactsOf } from './role-facts.js';

/** The response field for each call. */
const FIELDS = { GET_OPERATIONS: 'get_operations', GET_ROLES: 'get_roles' } as const;
export type ListedRead = keyof typeof FIELDS;

export function isListedRead(type: master.Call_Type): type is ListedRead {
  return type in FIELDS;
}

export interface ListedQuestion {
  readonly type: ListedRead;
  readonly format: MessageFormat;
  /** The value of `--roles`. */
  readonly roles: readonly string[] | undefined;
}

export function writeListed(view: MasterView, question: ListedQuestion, draft: Draft): Writing {
  return question.type === 'GET_ROLES' ? writeRoles(view, question, draft) : writeOperations(view, question, draft);
}

function* writeOperations(view: MasterView, { format, type }: ListedQuestion, draft: Draft): Writing {
  const operations = operationsOf(view);
  yield;
  const field = { format, type: master.Response_GetOperations, name: 'operations' };
  return wholeAnswer(
    type,
    yield* listOf(new EntryForm(field, (operation: mesos.Operation) => [operation]), operations),
    draft,
  );
}

function* writeRoles(view: MasterView, { format, type, roles }: ListedQuestion, draft: Draft): Writing {
  const facts = roleFactsOf(view, roles, draft);
  yield;
  const field = { format, type: master.Response_GetRoles, name: 'roles' };
  const form = new EntryForm(field, (role: RoleReport) => [describeRole(role)]);
  return wholeAnswer(type, yield* listOf(form, yield* reportRoles(facts)), draft);
}

function* listOf<Item>(form: EntryForm<Item>, items: readonly Item[]): Generator<void, WrittenEntries, void> {
  return new WrittenEntries(form.field, yield* writeEach(items, (item) => bytesAsText(form.write(item))));
}

function wholeAnswer(type: ListedRead, list: WrittenEntries, draft: Draft): readonly BodyPart[] {
  const { format, type: message, name } = list.field;
  const field = { format, type: master.Response, name: FIELDS[type] };
  const answer = new MessagePart(field, fieldsOf(format, message, { [name]: list }));
  return wholeMessage(format, draft.fill(fieldsOf(format, master.Response, { type, [field.name]: answer })));
}
