/** Detail screen of a job: its schedule and its runs. */
import type { ServicesNews } from '../../control/services-news.js';
import { type ListedJob, type ListedRun, RUN_FIELDS } from '../../facts/service-fields.js';
import type { JobDetail } from '../../facts/service-rows.js';
import { taskIdOf } from './commands.js';
import type { Line } from './paint.js';
import { newestFirst } from './row-list.js';
import type { Action, Effect, KeyHint, ScreenWorld } from './screen.js';
import { jobActions, jobQuestion } from './service-actions.js';
import { type DetailPage, ServiceDetail } from './service-detail.js';
import { jobFactLines } from './service-facts.js';
import { JOBS } from './service-kinds.js';
import type { FactContext } from './thing-facts.js';
import { ToldList } from './told-list.js';

type Found = JobDetail<ListedJob>;

export class JobScreen extends ServiceDetail<ListedJob, Found> {
  private readonly runs = new ToldList<ListedRun>(this.world, {
    fields: RUN_FIELDS,
    nameOf: ({ key }) => key,
    order: newestFirst('place'),
  });
  protected readonly pages: readonly [DetailPage, ...DetailPage[]] = [
    { name: 'Facts', title: 'Runs', empty: 'It has not run yet.', list: this.runs },
    { name: 'Runs', title: 'Runs', empty: 'It has not run yet.', list: this.runs },
  ];
  protected readonly rowsHelp: readonly KeyHint[] = [
    { key: 'Enter', label: 'the task of a run' },
    { key: 'l', label: 'the log of a run' },
    { key: 'x', label: 'stop it (asks first)' },
  ];

  constructor(world: ScreenWorld, id: string) {
    super(world, JOBS, id);
  }

  protected foundIn(news: ServicesNews) {
    return news.kind === 'job' ? news : undefined;
  }

  protected fillLists({ rows }: Found): void {
    this.runs.take({ rows: rows.map((run, place) => ({ ...run, place })), gone: 'others' });
  }

  protected factLines(found: Found, context: FactContext): readonly Line[] {
    return jobFactLines(found, context);
  }

  protected idLines({ program, row }: Found): readonly string[] {
    const run = this.runs.selected;
    return [
      `job        ${row.key}`,
      ...(run === undefined ? [] : [`run        ${run.key}`]),
      ...(this.selectedTask() === '' ? [] : [`task       ${taskIdOf(this.selectedTask())}`]),
      `runs       ${program}`,
    ];
  }

  protected selectedTask(): string {
    return this.runs.selected?.row.task ?? '';
  }

  protected actions({ row }: Found): readonly Action[] {
    return jobActions(row, this.runs.selected?.row, this.world);
  }

  protected askToEnd({ row }: Found): readonly Effect[] {
    const run = this.runs.selected?.row;
    if (run?.step !== 'stop') return [{ kind: 'say', text: 'There is nothing to stop: choose a run that lives.' }];
    return [jobQuestion(row, { action: 'stop', run: run.key }, this.world)];
  }

  protected override rowHints(): readonly KeyHint[] {
    const mayStop = this.runs.selected?.row.step === 'stop' && this.whyNotChange() === undefined;
    return [...super.rowHints(), ...(mayStop ? [{ key: 'x', label: 'stop' }] : [])];
  }
}
