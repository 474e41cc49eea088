/** Detail screen of an app: its status, its instances, and the versions to which it can be rolled back. */
import type { ServicesNews } from '../../control/services-news.js';
import { shortInstance } from '../../facts/app-words.js';
import {
  INSTANCE_FIELDS,
  type ListedApp,
  type ListedVersion,
  listedInstance,
  listedVersion,
  VERSION_FIELDS,
} from '../../facts/service-fields.js';
import type { AppDetail, InstanceRow } from '../../facts/service-rows.js';
import { taskIdOf } from './commands.js';
import type { Line } from './paint.js';
import { killQuestion } from './questions.js';
import { newestFirst, PROBLEMS_THEN_NEWEST } from './row-list.js';
import type { Action, Area, Effect, KeyHint, KeyName, ScreenWorld } from './screen.js';
import { appActions, appQuestion } from './service-actions.js';
import { type DetailPage, NO_TASK, ServiceDetail } from './service-detail.js';
import { appFactLines } from './service-facts.js';
import { APPS } from './service-kinds.js';
import type { FactContext } from './thing-facts.js';
import { ToldList } from './told-list.js';

type Found = AppDetail<ListedApp>;

export class AppScreen extends ServiceDetail<ListedApp, Found> {
  private readonly instances = new ToldList<InstanceRow>(this.world, {
    fields: INSTANCE_FIELDS,
    nameOf: ({ key }) => shortInstance(key),
    order: PROBLEMS_THEN_NEWEST,
  });
  private readonly versions = new ToldList<ListedVersion>(this.world, {
    fields: VERSION_FIELDS,
    nameOf: ({ key }) => key,
    order: newestFirst('age'),
  });
  protected readonly pages: readonly [DetailPage, ...DetailPage[]] = [
    { name: 'Facts', title: 'Instances', empty: 'It has none now.', list: this.instances },
    { name: 'Instances', title: 'Instances', empty: 'It has none now.', list: this.instances },
    { name: 'Versions', title: 'Versions', empty: 'None.', list: this.versions },
  ];
  protected readonly rowsHelp: readonly KeyHint[] = [
    { key: 'Enter', label: 'the task of an instance; bring back a version (asks first)' },
    { key: 'l', label: 'the log of an instance' },
    { key: 'f', label: 'the log of the last failure' },
    { key: 'x', label: 'kill its task; another one starts (asks first)' },
  ];

  constructor(world: ScreenWorld, id: string) {
    super(world, APPS, id);
  }

  protected foundIn(news: ServicesNews) {
    return news.kind === 'app' ? news : undefined;
  }

  protected fillLists({ rollout, rows, versions }: Found): void {
    this.instances.take({ rows: rows.map((row) => listedInstance(row, rollout !== null)), gone: 'others' });
    this.versions.take({ rows: versions.map(listedVersion), gone: 'others' });
  }

  protected factLines(found: Found, context: FactContext): readonly Line[] {
    return appFactLines(found, context);
  }

  protected idLines({ addresses, program, row }: Found): readonly string[] {
    const instance = this.showsVersions ? undefined : this.instances.selected?.row;
    return [
      `app        ${row.key}`,
      ...(instance === undefined ? [] : [`instance   ${instance.key}`]),
      ...(this.selectedTask() === '' ? [] : [`task       ${taskIdOf(this.selectedTask())}`]),
      `runs       ${program}`,
      ...(addresses.length === 0 ? [] : [`addresses  ${addresses.join(' ')}`]),
    ];
  }

  protected selectedTask(): string {
    return this.showsVersions ? '' : (this.instances.selected?.row.task ?? '');
  }

  protected actions({ row }: Found): readonly Action[] {
    return appActions(row, this.world, { kind: 'open-service', topic: { kind: 'app', id: row.key }, page: 'Versions' });
  }

  protected askToEnd(): readonly Effect[] {
    const task = this.world.model.tables.tasks.get(this.selectedTask());
    return task === undefined ? [{ kind: 'say', text: NO_TASK }] : killQuestion([task], this.world);
  }

  protected override rowHints(): readonly KeyHint[] {
    if (this.showsVersions) return this.whyNotChange() === undefined ? [{ key: 'Enter', label: 'bring back' }] : [];
    return [...super.rowHints(), ...(this.found?.row.failure == null ? [] : [{ key: 'f', label: 'last failure' }])];
  }

  protected override thingKey(key: KeyName, found: Found, area: Area): readonly Effect[] | undefined {
    if (key === 'f') return [APPS.openLog(found.row, this.world)];
    if (key === 'enter' && this.showsVersions) return this.ifAllowed(() => [this.askToBringBack(found)]);
    return super.thingKey(key, found, area);
  }

  private get showsVersions(): boolean {
    return this.page.name === 'Versions';
  }

  private askToBringBack({ row, versions: [now] }: Found): Effect {
    const version = this.versions.selected?.key;
    if (version === undefined || now === undefined || version === now.version)
      return { kind: 'say', text: 'That is the version of now: choose an older one.' };
    return appQuestion(row, { action: 'rollback', version, from: now.version, force: row.isLocked }, this.world);
  }
}
