/** The detail screen of an app: its state, instances, logs, definition and versions. */
import { formatCount } from '../../../../base/text/format.js';
import { shortInstanceId } from '../../../fields/services/headlines.js';
import {
  INSTANCE_FIELDS,
  type ListedApp,
  type ListedVersion,
  toListedVersion,
  VERSION_FIELDS,
  withRolloutVersionNote,
} from '../../../fields/services/service-fields.js';
import type { AppDetail, InstanceRow } from '../../../fields/services/service-rows.js';
import type { AnyRow } from '../../../model/row-slot.js';
import { usageBar } from '../../../text/bars.js';
import { diffItems } from '../../components/details.js';
import { Paragraph, Rule, Stack, TALL_MIN_ROWS } from '../../components/layout.js';
import { DetailScreen, NEXT_PAGE_HINT } from '../../components/screen.js';
import { type ScreenEffect, toast } from '../../effects.js';
import { useTop } from '../../hooks/use-top.js';
import { confirmKillTasks } from '../../overlays/confirmations.js';
import { FILTER_HINT, ListStatus, ListView, SORT_HINT, useList } from '../../tables/list-view.js';
import { newestFirst, PROBLEMS_THEN_NEWEST, type RowList } from '../../tables/row-list.js';
import { APP_LOG_KEY, useLog } from '../log-pane.js';
import { AppUsageHistory } from './app-usage.js';
import { appActions, confirmAppChange } from './service-actions.js';
import { APP_SCREEN_SPEC } from './service-kinds.js';
import { NO_TASK_MESSAGE, type Service, ServiceTextPage, TaskListPage, useService } from './service-pages.js';
import { useServiceRows } from './service-row-list.js';
import { unlessDisabled } from './use-services.js';

const PAGES = ['Details', 'Instances', 'Logs', 'Why', 'Info', 'Definition', 'Versions'];
const BAR_CELLS = 20;

export function AppScreen({ id }: { readonly id: string }) {
  const top = useTop();
  const instances = useServiceRows('instances', {
    fields: INSTANCE_FIELDS,
    nameOf: ({ key, member }) => member ?? shortInstanceId(key),
    order: PROBLEMS_THEN_NEWEST,
  });
  const versions = useServiceRows('versions', { fields: VERSION_FIELDS, order: newestFirst('age') });
  const service = useService(
    { kind: 'app', id },
    {
      pages: PAGES,
      read(update) {
        if (update.kind !== 'app' || update.found === undefined) return undefined;
        const { rollout, rows } = update.found;
        instances.apply({ rows: rows.map((row) => withRolloutVersionNote(row, rollout !== null)), removed: 'others' });
        versions.apply({ rows: update.found.versions.map(toListedVersion), removed: 'others' });
        return update.found;
      },
      actions: ({ row }) => appActions(row, top, { kind: 'page', page: 'Versions' }),
    },
  );
  const { found, page } = service;
  if (found === undefined) return <ServiceTextPage {...service} />;
  if (page === 'Details' || page === 'Instances')
    return <InstancesPage service={service} app={found} rows={instances} />;
  if (page === 'Versions') return <VersionsPage service={service} app={found} rows={versions} />;
  return page === 'Logs' ? <LogsPage {...service} /> : <ServiceTextPage {...service} />;
}

interface AppPageProps<R extends AnyRow> {
  readonly service: Service;
  readonly app: AppDetail<ListedApp>;
  readonly rows: RowList<R>;
}

function InstancesPage({ service, app, rows }: AppPageProps<InstanceRow>) {
  const { explanation, rollout, row } = app;
  const hasMembers = app.rows.some(({ member }) => member !== undefined);
  const top = useTop();
  const list = useList(rows);
  const task = top.model.tables.tasks.get(list.selected?.row.task ?? '');
  const kill = () => (task === undefined ? toast(NO_TASK_MESSAGE) : confirmKillTasks([task], top));
  return (
    <TaskListPage
      service={service}
      list={list}
      title={hasMembers ? 'Members' : 'Instances'}
      empty="No instances."
      ids={{ app: row.key, instance: list.selected?.key }}
      keys={{ f: () => APP_SCREEN_SPEC.openLog(row, top), x: () => unlessDisabled(service.disabledReason, kill) }}
      hints={row.failure === null ? [] : [{ key: 'f', label: 'last failure' }]}
      help={[
        { key: 'f', label: 'show the log of the last failure' },
        { key: 'x', label: "kill and replace the instance's task (with confirmation)" },
      ]}
    >
      {explanation === null && row.note !== '' && <Paragraph>{row.note}</Paragraph>}
      {rollout && row.isLocked && (
        <Paragraph>
          {usageBar(row.wanted === 0 ? 1 : rollout.done / row.wanted, BAR_CELLS, top.theme.unicode)}
          {`  ${formatCount(rollout.done)} of ${formatCount(row.wanted)} done`}
        </Paragraph>
      )}
      <AppUsageHistory />
    </TaskListPage>
  );
}

export function LogsPage({ banner, screen }: Service) {
  const log = useLog(APP_LOG_KEY);
  return (
    <DetailScreen {...log.addTo(screen)}>
      {banner}
      {log.pane}
    </DetailScreen>
  );
}

/** The numbered versions, above the selected one's diff against its predecessor. */
function VersionsPage({ service: { banner, disabledReason, screen }, app, rows }: AppPageProps<ListedVersion>) {
  const top = useTop();
  const list = useList(rows);
  const version = list.selected?.row;
  const title = `Changes in version ${version?.number ?? '-'}`;

  function rollBack(): ScreenEffect {
    const from = app.versions[0]?.version;
    if (version === undefined || from === undefined || version.key === from)
      return toast('This is the current version. Select an older one.');
    return confirmAppChange(
      app.row,
      { action: 'rollback', version: version.key, from, force: app.row.isLocked },
      top,
      version,
    );
  }

  const hints = [
    ...(disabledReason === undefined ? [{ key: 'Enter', label: 'roll back' }] : []),
    { key: 'd', label: 'full diff' },
  ];
  return (
    <DetailScreen
      {...screen}
      keys={{
        ...screen.keys,
        ...list.keys,
        enter: () => unlessDisabled(disabledReason, rollBack),
        d: () => version && { kind: 'diff', title, lines: version.diff },
      }}
      hints={[...screen.hints, ...hints, NEXT_PAGE_HINT, FILTER_HINT, SORT_HINT]}
      help={[...screen.help, ...hints, FILTER_HINT, SORT_HINT]}
      status={<ListStatus list={list} />}
    >
      {banner}
      <ListView list={list} title={`Versions ${formatCount(app.versions.length)}`} empty="None." />
      {top.rows >= TALL_MIN_ROWS && (
        <Stack height={Math.floor(top.rows / 2) - 1}>
          <Rule tone="secondary">{title}</Rule>
          {diffItems(version?.diff.slice(0, top.rows / 2) ?? [])}
        </Stack>
      )}
    </DetailScreen>
  );
}
