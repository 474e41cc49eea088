/** The list that the pages for accounts, teams, tokens and notifications have in common. */
import './access.css';
import { type ReactNode, useState } from 'react';
import { formatCount } from '../../../../base/text/format.js';
import type { AccessList, AccessListRequest, AccessResponses } from '../../access-protocol.js';
import { EmptyState, LoadingSkeleton } from '../../components/empty-state.js';
import { SearchInput } from '../../components/search-input.js';
import { formatRequestError, useRequest } from '../../live/hooks.js';
import { usePeriodicRefresh } from '../../live/use-periodic-refresh.js';
import type { ListRow } from '../../operations-protocol.js';
import { useQueryParam } from '../../shell/router.js';
import type { GridColumn } from '../../table/columns.js';
import { Grid } from '../../table/grid.js';

interface ListState<Value> {
  /** The latest list, which an error does not replace. Undefined until it arrives. */
  readonly value: Value | undefined;
  readonly error: string;
  /** Fetches the list again. Call it after a change. */
  readonly refresh: () => void;
  readonly pauseHandlers: ReturnType<typeof usePeriodicRefresh>['pauseHandlers'];
}

/** Fetches a list with the filter of the URL, and keeps it current. */
export function useAccessList<Ask extends AccessListRequest['ask']>(ask: Ask): ListState<AccessResponses[Ask]> {
  const [text] = useQueryParam('filter');
  const { pauseHandlers, refreshCount } = usePeriodicRefresh();
  const [changes, setChanges] = useState(0);
  const state = useRequest<AccessListRequest>({ ask, text }, refreshCount + changes);
  const [value, setValue] = useState<unknown>();
  if (state.state === 'success' && state.value !== value) setValue(state.value);
  return {
    value: value as AccessResponses[Ask] | undefined,
    error: state.state === 'error' ? formatRequestError(state.error) : '',
    refresh: () => setChanges((count) => count + 1),
    pauseHandlers,
  };
}

interface AccessTableProps<Row extends ListRow> {
  /** The plural name of the rows, such as `accounts`. */
  readonly nouns: string;
  readonly list: ListState<AccessList<Row> | null>;
  readonly columns: readonly GridColumn<Row>[];
  readonly placeholder: string;
  /** The explanation of an empty list. */
  readonly children: ReactNode;
}

export function AccessTable<Row extends ListRow>({
  nouns,
  list,
  columns,
  placeholder,
  children,
}: AccessTableProps<Row>) {
  const [text, setText] = useQueryParam('filter');
  const { error, pauseHandlers, value } = list;
  const failure = error !== '' && (
    <EmptyState title={`Cannot list the ${nouns}`} severity="unknown">
      {error}
    </EmptyState>
  );
  if (value === undefined) return failure || <LoadingSkeleton lines={6} />;
  if (value === null)
    return (
      <EmptyState title={`This cluster has no ${nouns}, because it is not secured`}>
        Any client that reaches a master has full access. To manage {nouns}, start the masters with{' '}
        <code>--security required</code>. The manual’s guide to securing a cluster has the steps.
      </EmptyState>
    );
  const { fitting, rows, total } = value;
  if (total === 0) return failure || <EmptyState title={`No ${nouns} yet`}>{children}</EmptyState>;
  return (
    <>
      {failure}
      <div className="filters">
        <SearchInput aria-label="Filter" placeholder={placeholder} value={text} onFind={setText} />
      </div>
      {fitting === 0 ? (
        <EmptyState title={`No ${nouns} match ${text}`} />
      ) : (
        <div {...pauseHandlers}>
          <Grid className="wraps-status" caption={nouns} columns={columns} rows={rows} keyOf={({ key }) => key} />
        </div>
      )}
      {fitting > rows.length && (
        <p className="hint">
          {formatCount(rows.length)} of {formatCount(fitting)} are shown. Use the filter to find the others.
        </p>
      )}
    </>
  );
}

/** Defines the last column of a table, which has the buttons of a row. */
export function actionsColumn<Row>(buttons: (row: Row) => ReactNode): GridColumn<Row> {
  return {
    heading: 'Actions',
    isHeadingHidden: true,
    cardSlot: 'right',
    style: 'num',
    cell: (row) => <div className="row-actions">{buttons(row)}</div>,
  };
}
