/** Request context for routes: the caller, the query and body, and the active scheduler. */

import { isJsonObject } from '../../base/json-object.js';
import { HTTP_STATUS_OF_REJECTION, isRejection } from '../../base/rejection.js';
import { decodeText } from '../../base/text/decode-text.js';
import { formatCount } from '../../base/text/format.js';
import type { Exchange } from '../../http/exchange.js';
import { CHANGE_MESSAGE_HEADER, decodeChangeMessage } from '../api/headers.js';
import {
  appIdsInChange,
  authorizeAppChanges,
  authorizeJobChange,
  authorizeProjectChange,
} from '../auth/authorize-change.js';
import type { Permissions } from '../auth/permissions.js';
import { jobIdInChange, specsInChanges } from '../core/protocol/job-change.js';
import type { JobChange } from '../core/protocol/job-protocol.js';
import type { PublishedEvent, ServicesChange } from '../core/protocol/protocol.js';
import { toDefinitionChange } from '../core/read/project-definitions.js';
import type { ChangeAuthorAndMessage } from '../records/apps.js';
import type { ActiveScheduler, OnAccepted } from '../shell/services.js';
import type { AppSpec } from '../spec/app-spec.js';
import { measureDefinition, measureJson } from '../spec/rules/definition-size.js';
import type { OnWarnings, SpecWarning } from '../spec/warnings.js';
import { buildAuditLine } from './audit-line.js';
import { authorizeParents } from './authorize-parents.js';
import { ErrorReply, isErrorReply, wrongJsonTypeReply } from './reply.js';

/** An unvalidated JSON object from a request. */
export type JsonFields = Readonly<Record<string, unknown>>;

const APP_ID = /(?<!\S)\/[\w./-]*\w/g;
/** Maximum validation work per request, in the units of `JsonSize.work`. It allows about 10,000 apps. */
const MAX_WORK = 500_000;
const ORDINARY_DEFINITION_WORK = 200;

export class ApiRequest {
  /** Set by `runRouteDurably`. Routes pass it on with their change. */
  onAccepted: OnAccepted | undefined;
  /** Warnings about the definitions that the current attempt of `change` has read. */
  warnings: SpecWarning[] = [];
  /** The definitions that the last authorized change of apps creates or removes. */
  #subjects: PublishedEvent['subjects'];
  #work = 0;
  #body: ReturnType<Exchange['readBody']> | undefined;

  constructor(
    readonly exchange: Exchange,
    readonly services: ActiveScheduler,
    readonly permissions: Permissions,
    private readonly onEvent: (event: Pick<PublishedEvent, 'body' | 'subjects' | 'type'>) => void,
  ) {}

  /** Publishes an event about this request's change, with details that only the HTTP layer has. */
  readonly publish = (type: string, body: PublishedEvent['body']): void =>
    this.onEvent({ type, body, subjects: this.#subjects });

  readonly warn: OnWarnings = (warnings) => {
    for (const warning of warnings) this.warnings.push(warning);
  };

  /** The request method, with HEAD mapped to GET. */
  get method(): string {
    return this.exchange.method === 'HEAD' ? 'GET' : this.exchange.method;
  }

  get query(): URLSearchParams {
    return this.exchange.query;
  }

  /** Returns the absolute URL of `path` for a Location header, or `path` itself if the request has no Host header. */
  urlOf(path: string): string {
    const host = this.exchange.header('host');
    return host === undefined ? path : `${this.exchange.isEncrypted ? 'https' : 'http'}://${host}${path}`;
  }

  /**
   * Reads a boolean query parameter. Only "true" in any case is true: clients also send `force=undefined`, and Python
   * clients send "True".
   */
  flag(name: string, otherwise = false): boolean {
    const value = this.query.get(name);
    return value === null || value === '' ? otherwise : value.toLowerCase() === 'true';
  }

  /** Reads a query parameter that is a non-negative integer. */
  integer(name: string, otherwise: number): number | ErrorReply {
    const value = this.query.get(name);
    if (value === null) return otherwise;
    return /^\d{1,15}$/.test(value) ? Number(value) : new ErrorReply(422, `"${name}" must be a non-negative integer`);
  }

  /** Whether the client wants app routes to handle pods too. The CLI and web UI do; Marathon clients do not. */
  get treatsPodsAsApps(): boolean {
    return this.exchange.header('mesoctl-pods') === 'as-apps';
  }

  /** Whether the client is a command of 0.3.0 or earlier. These versions send the same headers. */
  get isEarlierCommand(): boolean {
    return this.treatsPodsAsApps && this.exchange.header('mesoctl-volumes') !== 'shared';
  }

  /** The author and message of the change, for the app's history. */
  get note(): ChangeAuthorAndMessage {
    const message = decodeChangeMessage(this.exchange.header(CHANGE_MESSAGE_HEADER));
    return { principal: this.permissions.caller.principal, message };
  }

  /**
   * Authorizes a change, and returns an error reply if it is denied. Records the affected ids for the audit log either
   * way.
   */
  authorize(requested: ServicesChange): ErrorReply | undefined {
    const { permissions, services } = this;
    const { view } = services;
    if (requested.type === 'project') {
      const refusal = this.#decide(
        [requested.name],
        authorizeProjectChange(permissions, view, services.jobs, requested),
      );
      if (refusal !== undefined) return refusal;
    }
    const change = toDefinitionChange(view, services.jobs, requested);
    const definitions = change.type === 'apps' ? change.apps : [];
    this.#subjects = definitions.flatMap(({ id, spec }) => spec ?? view.apps.get(id)?.spec ?? []);
    const ids = appIdsInChange(view, change);
    const groups = change.type === 'apps' ? (change.groups ?? []) : [];
    const jobs = change.type === 'apps' ? (change.jobs ?? []).map((one) => one.change) : [];
    const named = [
      ...(requested.type === 'project' || requested.type === 'storage-class' ? [requested.name] : []),
      ...ids,
      ...groups.map(({ id }) => id),
      ...new Set(jobs.map(jobIdInChange)),
    ];
    return this.#decide(named, authorizeAppChanges(permissions, view, change)) ?? this.#authorizeJobs(jobs);
  }

  authorizeJob(change: JobChange): ErrorReply | undefined {
    return this.#decide([jobIdInChange(change)], undefined) ?? this.#authorizeJobs([change]);
  }

  #authorizeJobs(changes: readonly JobChange[]): ErrorReply | undefined {
    const { jobs, view } = this.services;
    const defined = specsInChanges(changes);
    for (const change of changes) {
      const whyNot = authorizeJobChange(this.permissions, view, jobs, change);
      const refusal =
        whyNot === undefined ? authorizeParents(this.permissions, jobs, change, defined) : new ErrorReply(403, whyNot);
      if (refusal !== undefined) return refusal;
    }
    return undefined;
  }

  /**
   * Redacts the ids of apps that the caller may not see. The core is unaware of callers, so its errors can name any
   * app, as in a dependency cycle.
   */
  withoutHiddenIds(message: string): string {
    return message.replace(APP_ID, (id) => {
      const spec = this.services.view.apps.get(id)?.spec;
      return spec === undefined || this.permissions.maySee(spec) ? id : '(an app that you may not see)';
    });
  }

  #decide(ids: readonly string[], whyNot: string | undefined): ErrorReply | undefined {
    this.exchange.setAuditLine(() => buildAuditLine(this.exchange, ids));
    return whyNot === undefined ? undefined : new ErrorReply(403, whyNot);
  }

  /** Reads and caches the request body. Safe to call more than once. */
  readBody(): ReturnType<Exchange['readBody']> {
    this.#body ??= this.exchange.readBody();
    return this.#body;
  }

  async readFields(): Promise<JsonFields | ErrorReply> {
    const read = await this.readJson();
    if (isErrorReply(read)) return read;
    return isJsonObject(read.value) ? read.value : wrongJsonTypeReply('an object');
  }

  async readJson(): Promise<{ readonly value: unknown } | ErrorReply> {
    const bytes = await this.readBody();
    if (isRejection(bytes)) return new ErrorReply(HTTP_STATUS_OF_REJECTION[bytes.code], bytes.message);
    const text = decodeText(bytes);
    if (isRejection(text)) return new ErrorReply(400, 'Invalid JSON', { details: text.message });
    let value: unknown;
    try {
      value = JSON.parse(text);
    } catch (error) {
      return new ErrorReply(400, 'Invalid JSON', { details: (error as Error).message });
    }
    this.#work = 0;
    return this.#charge(measureJson(value).work) ?? { value };
  }

  /**
   * Charges the revalidation of a stored definition to the request's work limit. A definition of ordinary size costs
   * nothing, so that one request can scale all apps.
   */
  chargeInherited(spec: AppSpec): ErrorReply | undefined {
    return this.#charge(Math.max(0, measureDefinition(spec).work - ORDINARY_DEFINITION_WORK));
  }

  /**
   * Adds to the request's work, and returns a 422 above `MAX_WORK`. A larger request could block the scheduler until
   * its lease expires.
   */
  #charge(work: number): ErrorReply | undefined {
    this.#work += work;
    if (this.#work <= MAX_WORK) return undefined;
    return new ErrorReply(
      422,
      `The request is too large to process at once: the limit is about ${formatCount(MAX_WORK)} JSON values. Change fewer apps at a time, or shorten their lists and constraint patterns`,
    );
  }
}
