/** The detail screen of a job: its schedule, its runs and its definition. */
import { RUN_FIELDS } from '../../../fields/services/service-fields.js';
import { toast } from '../../effects.js';
import { useTop } from '../../hooks/use-top.js';
import { useList } from '../../tables/list-view.js';
import { newestFirst } from '../../tables/row-list.js';
import { confirmJobChange, jobActions } from './service-actions.js';
import { ServiceTextPage, TaskListPage, useService } from './service-pages.js';
import { useServiceRows } from './service-row-list.js';
import { unlessDisabled } from './use-services.js';

const PAGES = ['Details', 'Runs', 'Why', 'Info', 'Definition'];

export function JobScreen({ id }: { readonly id: string }) {
  const top = useTop();
  const runs = useServiceRows('runs', { fields: RUN_FIELDS, order: newestFirst('index') });
  const list = useList(runs);
  const run = list.selected?.row;
  const service = useService(
    { kind: 'job', id },
    {
      pages: PAGES,
      read(update) {
        const found = update.kind === 'job' ? update.found : undefined;
        // The members follow the run that they belong to.
        const rows = found?.rows.toSpliced(1, 0, ...found.members);
        if (rows) runs.apply({ rows: rows.map((row, index) => ({ ...row, index })), removed: 'others' });
        return found;
      },
      actions: ({ row }) => jobActions(row, run, top),
    },
  );
  const { disabledReason, found, page } = service;
  if (found === undefined || (page !== 'Details' && page !== 'Runs')) return <ServiceTextPage {...service} />;

  const stop = () =>
    run?.step === 'stop'
      ? confirmJobChange(found.row, { action: 'stop', run: run.key }, top)
      : toast('Select an active run to stop.');
  return (
    <TaskListPage
      service={service}
      list={list}
      title="Runs"
      empty="No runs yet."
      ids={{ job: id, run: run?.key }}
      keys={{ x: () => unlessDisabled(disabledReason, stop) }}
      hints={run?.step === 'stop' && disabledReason === undefined ? [{ key: 'x', label: 'stop' }] : []}
      help={[{ key: 'x', label: 'stop the run (with confirmation)' }]}
    />
  );
}
