/** The detail screen of a task: its state and log, resource usage, status updates and events. */

import { workloadName } from '../../../base/text/format.js';
import { isTerminal } from '../../../wire/task-state.js';
import { taskUsageSection } from '../../fields/details/resources.js';
import { taskDetails } from '../../fields/details/task.js';
import { taskIoSection } from '../../fields/entities/task-io.js';
import { isServicesTaskId, ownerOrFrameworkName, taskOwner } from '../../fields/entities/task-owner.js';
import { detailItems, FieldSummary, Headline, sectionItems } from '../components/details.js';
import { Fill, Stack, useBorder, WIDE_MIN_COLUMNS } from '../components/layout.js';
import { DetailScreen, usePage } from '../components/screen.js';
import { type KeyHint, openEffect } from '../effects.js';
import { useTop } from '../hooks/use-top.js';
import { confirmKillTasks } from '../overlays/confirmations.js';
import { taskIdFromRowKey, taskLogsCommandLine } from './commands.js';
import { eventItems, MissingEntityPage, type PageProps, ScrollPage, SummaryAbove, useEntity } from './detail-pages.js';
import { useLog } from './log-pane.js';
import { openShellEffects } from './task-shell.js';

const PAGES = ['Details', 'Log', 'Resources', 'Events', 'Info'];
const SHELL_HINT: KeyHint = { key: 'e', label: 'shell' };
/** The summary's share of the width, next to the log. */
const SUMMARY_SHARE = 0.47;
const STATUSES_MIN_COLUMNS = 160;

export function TaskScreen({ taskKey }: { readonly taskKey: string }) {
  const top = useTop();
  const { columns, model, now } = top;
  const page = usePage(PAGES);
  const border = useBorder('left');
  const { row, isGone, found, refresh, screen: base } = useEntity('tasks', taskKey);
  const log = useLog(taskKey);
  const path = [row ? ownerOrFrameworkName(row) : 'tasks', taskIdFromRowKey(taskKey)];
  const logPage = (screen: PageProps) => (
    <DetailScreen
      {...log.addTo(screen)}
      command={taskLogsCommandLine(taskKey, log.file === 'stderr' ? 'stderr' : 'stdout')}
    >
      {log.pane}
    </DetailScreen>
  );
  if (row === undefined) {
    const bare = { ...base, path, pages: PAGES, keys: {}, hints: [], help: [] };
    if (!isServicesTaskId(taskIdFromRowKey(taskKey))) return <MissingEntityPage {...bare} />;
    // The scheduler can still locate the log of a task that the master has evicted.
    return logPage({ ...bare, pages: ['Log'], keys: { r: log.refresh }, status: undefined });
  }

  const framework = model.tables.frameworks.get(row.task.framework_id.value)?.framework;
  const owner = taskOwner(row);
  const ownerHints = owner === undefined ? [] : [{ key: 'a', label: owner.table === 'apps' ? 'app' : 'job' }];
  const mayChange = !isGone && !isTerminal(row.task.state) && top.changesDisabledReason() === undefined;
  const screen: PageProps = {
    ...base,
    path: owner === undefined ? path : path.with(0, workloadName(owner.key)),
    pages: PAGES,
    keys: {
      l: () => ({ kind: 'page', page: 'Log' }),
      r: () => {
        refresh();
        log.refresh();
      },
      x: () => confirmKillTasks([row], top),
      e: () => openShellEffects(row, top),
      a: () => owner && openEffect(owner),
    },
    hints: [...ownerHints, { key: 'w', label: 'why' }, ...(mayChange ? [{ key: 'x', label: 'kill' }, SHELL_HINT] : [])],
    help: [
      { key: 'a', label: "open the task's app or job" },
      SHELL_HINT,
      { key: 'x', label: 'kill the task (with confirmation)' },
    ],
  };
  const details = taskDetails(row, found?.match ?? { framework });
  const usage = sectionItems([taskUsageSection(row.task, found?.usage), taskIoSection(found?.usage?.io)], now);
  const statuses = sectionItems(
    details.sections.filter(({ title }) => title === 'Statuses'),
    now,
  );
  if (page === 'Info') return <ScrollPage key={page} {...screen} items={detailItems(details, now, isGone)} />;
  if (page === 'Resources') return <ScrollPage key={page} {...screen} items={usage} />;
  if (page === 'Events')
    return <ScrollPage key={page} {...screen} items={[...eventItems(model.events, taskKey), ...statuses]} />;
  if (page === 'Log') return logPage(screen);

  const summary = (
    <>
      <Headline details={details} isGone={isGone} />
      <FieldSummary fields={details.fields} />
    </>
  );
  return (
    <DetailScreen {...log.addTo(screen)}>
      {columns < WIDE_MIN_COLUMNS ? (
        <SummaryAbove summary={summary}>{log.pane}</SummaryAbove>
      ) : (
        <Fill flexDirection="row">
          <Stack width={Math.floor(columns * SUMMARY_SHARE)} paddingRight={1} overflow="hidden">
            <Stack>
              {summary}
              {usage}
              {columns >= STATUSES_MIN_COLUMNS && statuses}
            </Stack>
          </Stack>
          <Fill {...border} paddingLeft={1}>
            {log.pane}
          </Fill>
        </Fill>
      )}
    </DetailScreen>
  );
}
