/** Requests and polled lists with the credentials of a browser's user, and with a deadline. */
import { withinTimeout } from '../../../client/within-timeout.js';
import { findServicesClient } from '../../../services/api/connection/find-client.js';
import type { ServicesClient } from '../../../services/api/services-client.js';
import { deepEqualIgnoringUndefined } from '../../model/same-value.js';
import type { ListPayload, ListRow, OperationSubscriptionRequest } from '../../web/operations-protocol.js';
import { MAX_TABLE_ROWS } from '../../web/protocol.js';
import { createPollingSubscription } from '../subscriptions/polling-subscription.js';
import type { BrowserClientContext, BrowserSubscription } from '../subscriptions/subscription.js';
import { reuseEqualItems, type SubscriptionValue } from '../subscriptions/subscription-diff.js';

const TIMEOUT_MS = 30_000;
export const POLL_INTERVAL_MS = 2_000;

export function masterSessionOf({ client }: BrowserClientContext) {
  return { client, timeoutMs: TIMEOUT_MS };
}

export function withDeadline<T>(request: (signal: AbortSignal) => Promise<T>): Promise<T> {
  return withinTimeout(TIMEOUT_MS, 'the built-in scheduler', request);
}

/** Returns undefined if the cluster has no services scheduler. */
export function findScheduler(context: BrowserClientContext): Promise<ServicesClient | undefined> {
  return withDeadline((signal) => findServicesClient(context, signal));
}

type ListRequest = Extract<OperationSubscriptionRequest, { readonly text: string }>;

/** Polls a list, and publishes the rows of which a `searchable` field contains the text. A new text causes no request. */
export function createListSubscription<Row extends ListRow>(
  { clock }: BrowserClientContext,
  { request, searchable }: { readonly request: ListRequest; readonly searchable: readonly (keyof Row)[] },
  list: () => Promise<readonly Row[]>,
): BrowserSubscription {
  type Polled = Pick<ListPayload<Row>, 'error' | 'rows'>;
  const polling = createPollingSubscription<Polled>(
    { clock, intervalMs: POLL_INTERVAL_MS },
    async (before) => ({ error: '', rows: reuseEqualItems(before?.rows ?? [], await list()) }),
    { error: '', rows: [] },
  );
  let { text } = request;
  let source: Polled | undefined;
  let value: SubscriptionValue | undefined;
  return {
    ...polling,
    value() {
      const polled = polling.value() as Polled | undefined;
      if (polled !== source) value = polled && { error: polled.error, ...filterRows(polled.rows, searchable, text) };
      source = polled;
      return value;
    },
    change(next) {
      if (!('text' in next) || !deepEqualIgnoringUndefined({ ...next, text: request.text }, request)) return false;
      text = next.text ?? '';
      source = undefined;
      return true;
    },
  };
}

export function filterRows<Row extends ListRow>(
  all: readonly Row[],
  searchable: readonly (keyof Row)[],
  text: string,
): Omit<ListPayload<Row>, 'error'> {
  const wanted = text.trim().toLowerCase();
  const hasProblem = ({ severity }: Row) => severity !== 'normal';
  const fitting = all.filter((row) =>
    searchable.some((field) =>
      String(row[field] ?? '')
        .toLowerCase()
        .includes(wanted),
    ),
  );
  fitting.sort((a, b) => Number(hasProblem(b)) - Number(hasProblem(a)));
  const rows = fitting.slice(0, MAX_TABLE_ROWS);
  return { total: all.length, problems: all.filter(hasProblem).length, fitting: fitting.length, rows };
}
