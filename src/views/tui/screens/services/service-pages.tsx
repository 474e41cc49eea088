/** The data and the pages that the detail screens of projects, apps and jobs share. */
import type { ReactElement, ReactNode } from 'react';
import { formatCount, subjectName } from '../../../../base/text/format.js';
import type { ServicesUpdate, WorkloadRef } from '../../../control/services-updates.js';
import type { AppDetail, JobDetail, ProjectDetail } from '../../../fields/services/service-rows.js';
import type { AnyRow } from '../../../model/row-slot.js';
import { detailItems, FieldSummary, Headline } from '../../components/details.js';
import { Paragraph, Stack } from '../../components/layout.js';
import { DetailScreen, NEXT_PAGE_HINT, usePage } from '../../components/screen.js';
import { type FullIds, type KeyHint, type MenuAction, toast } from '../../effects.js';
import { useRetainedState, useTop } from '../../hooks/use-top.js';
import { FILTER_HINT, type List, ListStatus, ListView, REVERSE_SORT_HINT, SORT_HINT } from '../../tables/list-view.js';
import { formatShowCommand, taskIdFromRowKey } from '../commands.js';
import { type PageProps, ScrollPage, SummaryAbove } from '../detail-pages.js';
import { openShellEffects } from '../task-shell.js';
import { openActionMenuEffect } from './service-actions.js';
import { openTaskEffect } from './service-kinds.js';
import { unlessDisabled, useServices } from './use-services.js';

export const NO_TASK_MESSAGE = 'The selected row has no task.';

type ServiceDetail = AppDetail | JobDetail | ProjectDetail;

interface ServiceOptions<Found> {
  readonly pages: readonly string[];
  /** Returns the details in an update, or undefined if the app or job does not exist. */
  readonly read: (update: ServicesUpdate) => Found | undefined;
  readonly actions: (found: Found) => readonly MenuAction[];
}

/** Follows one app or job. After its deletion, `found` stays at the last known state. */
export function useService<Found extends ServiceDetail>(
  topic: WorkloadRef,
  { pages, read, actions }: ServiceOptions<Found>,
) {
  const { id, kind } = topic;
  const name = subjectName(kind, id);
  const [found, setFound] = useRetainedState<Found | undefined>('found', undefined);
  const [isGone, setIsGone] = useRetainedState('is gone', false);
  const services = useServices(topic, (update) => {
    if (update.kind !== kind) return;
    const latest = read(update);
    setIsGone(latest === undefined);
    if (latest !== undefined) setFound(latest);
  });
  const disabledReason = isGone ? `${name} no longer exists.` : services.disabledReason;
  const screen: PageProps = {
    path: [`${kind}s`, name],
    pages,
    keys: {
      ...services.keys,
      a: () => unlessDisabled(disabledReason, () => found && openActionMenuEffect(name, actions(found))),
      w: () => ({ kind: 'page', page: 'Why' }),
      i: () => ({ kind: 'ids', ids: { [kind]: id } }),
    },
    hints: disabledReason === undefined ? [{ key: 'a', label: 'actions' }] : [],
    help: [{ key: 'a', label: `open the ${kind}'s action menu` }],
    command: formatShowCommand(`${kind}s`, id),
  };
  const absence = found
    ? 'no longer exists; showing its last known state'
    : 'was not found, or you lack permission to view it.';
  const banner = (
    <>
      {services.banner}
      {isGone && <Paragraph severity="unknown">{`${name} ${absence}`}</Paragraph>}
    </>
  );
  return { page: usePage(pages), found, disabledReason, screen, banner };
}

export type Service<Found extends ServiceDetail = ServiceDetail> = ReturnType<typeof useService<Found>>;

/** The pages Why, Info and Definition, and every page until the data has arrived. */
export function ServiceTextPage({ page, found, screen, banner }: Service) {
  const { now } = useTop();
  return (
    <ScrollPage key={page} {...screen} items={found === undefined ? [] : textItems(page, found, now)}>
      {banner}
    </ScrollPage>
  );
}

export function textItems(
  page: string,
  { definition, details, explanation }: ServiceDetail,
  now: number,
): ReactElement[] {
  if (page === 'Info') return detailItems(details, now);
  if (page === 'Definition') return paragraphs(definition);
  const lines =
    explanation === null
      ? ['There is no problem to explain.']
      : [...causeAndRemedy(explanation), '', ...explanation.reasons];
  return [<Headline key="headline" details={details} />, ...paragraphs(lines)];
}

function causeAndRemedy({ summary, remedy, commands }: NonNullable<ServiceDetail['explanation']>): string[] {
  return [summary, remedy, ...commands.map((command) => `$ ${command}`)].filter((line) => line !== '');
}

function paragraphs(lines: readonly string[]): ReactElement[] {
  return lines.map((line, index) => <Paragraph key={index}>{line}</Paragraph>);
}

interface TaskListPageProps<R extends AnyRow> {
  readonly service: Service;
  readonly list: List<R>;
  readonly title: string;
  readonly empty: string;
  readonly ids: FullIds;
  /** Additions for the rows of this list. */
  readonly keys: PageProps['keys'];
  readonly hints: readonly KeyHint[];
  readonly help: readonly KeyHint[];
  /** More lines for the summary. */
  readonly children?: ReactNode;
}

/** A list of instances or runs, which link to their tasks. On the Details page, it is below the summary. */
export function TaskListPage<R extends AnyRow & { readonly task: string }>({
  service,
  list,
  ...props
}: TaskListPageProps<R>) {
  const top = useTop();
  const { page, found, screen, banner } = service;
  const taskKey = list.selected?.row.task ?? '';
  const task = top.model.tables.tasks.get(taskKey);
  const taskHints = [
    { key: 'Enter', label: 'task' },
    { key: 'l', label: 'log' },
  ];
  // The cause and the remedy come first, because a small terminal cuts off the end.
  const summary = page === 'Details' && found && (
    <Stack marginBottom={1}>
      <Headline details={found.details} />
      {found.explanation && paragraphs(causeAndRemedy(found.explanation))}
      {props.children}
      <FieldSummary fields={found.details.fields} />
    </Stack>
  );
  return (
    <DetailScreen
      {...screen}
      keys={{
        ...screen.keys,
        ...list.keys,
        ...props.keys,
        enter: () => openTaskEffect(top, taskKey, 'Details', NO_TASK_MESSAGE),
        l: () => openTaskEffect(top, taskKey, 'Log', NO_TASK_MESSAGE),
        e: () => (task === undefined ? toast(NO_TASK_MESSAGE) : openShellEffects(task, top)),
        i: () => ({
          kind: 'ids',
          ids: {
            ...props.ids,
            task: taskIdFromRowKey(taskKey),

            note: list.selected?.row.note,
          },
        }),
      }}
      hints={[
        ...screen.hints,
        ...(taskKey === '' ? [] : taskHints),
        ...props.hints,
        NEXT_PAGE_HINT,
        FILTER_HINT,
        SORT_HINT,
      ]}
      help={[
        ...screen.help,
        { key: 'Enter', label: 'open the selected task' },
        { key: 'l', label: "show the selected task's log" },
        ...props.help,
        { key: 'e', label: 'open a shell in the selected task' },
        { key: 'i', label: "show full IDs and the row's note" },
        FILTER_HINT,
        SORT_HINT,
        REVERSE_SORT_HINT,
      ]}
      status={<ListStatus list={list} />}
    >
      {banner}
      <SummaryAbove summary={summary}>
        <ListView
          list={list}
          title={`${props.title} ${formatCount(found && 'rows' in found ? found.rows.length : 0)}`}
          empty={props.empty}
        />
      </SummaryAbove>
    </DetailScreen>
  );
}
