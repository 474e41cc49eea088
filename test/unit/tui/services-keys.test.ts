/** Tests the key bindings of the app and job screens and the requests that they send to the services. */
import { describe, expect, it } from 'vitest';
import { compareApps } from '../../../src/services/api/app-order.js';
import type { AppReport, JobReport } from '../../../src/services/api/reports.js';
import { appListUpdate } from '../../../src/views/control/services-updates.js';
import { NOW_MS } from './mockup-cluster.js';
import { FRAMEWORK, ServicesDriver } from './services-driver.js';

const MAIL = '8';
const SEARCH = '8 j';
const WEB = '8 j j';
const REPORT = '8 8';
const RUN = 'report.20260102T030000Z';

function names(driver: ServicesDriver): readonly string[] {
  return driver.frame().flatMap((line) => /^..([a-z]\S*) +[A-Z]+ /.exec(line)?.[1] ?? []);
}

function changeApp(driver: ServicesDriver, id: string, change: (app: AppReport) => Partial<AppReport>): ServicesDriver {
  const app = driver.apps.get(id) as AppReport;
  driver.apps.set(id, { ...app, ...change(app) });
  return driver.publishServices();
}

function changeJob(driver: ServicesDriver, change: (job: JobReport) => Partial<JobReport>): ServicesDriver {
  const job = driver.jobs.get('report') as JobReport;
  driver.jobs.set('report', { ...job, ...change(job) });
  return driver.publishServices();
}

describe('the followed services topic', () => {
  it('matches the current screen and is unset on other screens', () => {
    const driver = new ServicesDriver();
    const topics = ['5', '8', 'j', 'enter', 'enter', 'escape', 'escape', '8', 'enter', '1'].map(
      (key) => driver.press(key).topic,
    );
    const search = { kind: 'app', id: '/shop/search' };
    const apps = { kind: 'apps' };
    expect(topics).toEqual([
      undefined,
      apps,
      apps,
      search,
      undefined,
      search,
      apps,
      { kind: 'jobs' },
      { kind: 'job', id: 'report' },
      undefined,
    ]);
  });

  it('is requested once while navigating, and again with r', () => {
    const driver = new ServicesDriver();
    const follow = { kind: 'follow-services', topic: { kind: 'apps' } };
    expect(driver.press('8 j k ? escape s escape').takeCommands()).toEqual([follow]);
    expect(driver.press('r').takeCommands()).toEqual([follow]);
  });

  it('is requested at startup if the first screen needs it', () => {
    expect(new ServicesDriver({ screen: 'jobs' }).commands).toEqual([
      { kind: 'follow-services', topic: { kind: 'jobs' } },
    ]);
    expect(new ServicesDriver({ screen: 'tasks' }).commands).toEqual([]);
  });
});

describe('the list of apps', () => {
  it('has the order of the web UI and of the command line', () => {
    const driver = changeApp(new ServicesDriver().press('8'), '/pay/ledger', () => ({ state: 'suspended' }));
    expect(names(driver)).toEqual([...driver.apps.values()].sort(compareApps).map(({ id }) => id.slice(1)));
  });

  it.each([
    ['shop', ['shop/search', 'shop/web']],
    ['app==shop/web app==/shop/web', ['shop/web']],
    ['state=running', ['auth/login', 'pay/ledger']],
    ['wanted>5 !web', ['shop/search']],
    ['memory', ['shop/search']],
    ['changed<30m', []],
    ['changed>30m mail', ['mail']],
  ])('is filtered by %s', (filter, fitting) => {
    expect(names(new ServicesDriver().press('8 /').type(filter))).toEqual(fitting);
  });

  it('is filtered by what follows :app', () => {
    expect(names(new ServicesDriver().press(':').type('app ledger').press('enter'))).toEqual(['pay/ledger']);
  });

  it('is sorted by any column', () => {
    const driver = new ServicesDriver().press('8 s j j j enter');
    expect(driver.status).toContain('sort: ready desc');
    expect(names(driver)).toEqual(['shop/web', 'shop/search', 'auth/login', 'pay/ledger', 'mail']);
  });

  it('keeps the selection on its app, and does not act on another app after that one is deleted', () => {
    const driver = new ServicesDriver().press(SEARCH).wait(3000);
    changeApp(driver, '/shop/search', () => ({ state: 'running' }));
    expect(driver.selected).toMatch(/>shop\/search +RUNNING/);
    driver.ui.onServices(appListUpdate([], ['/shop/search'], FRAMEWORK));
    expect(driver.press('a').status).toBe('shop/search no longer exists.');
    expect(driver.text()).toContain('Apps 4');
  });

  it('handles 10,000 apps and moves a failing one to the top', () => {
    const driver = new ServicesDriver();
    const app = driver.apps.get('/auth/login') as AppReport;
    driver.apps.clear();
    for (let index = 0; index < 10_000; index++) driver.apps.set(`/a${index}`, { ...app, id: `/a${index}` });
    driver
      .press('8')
      .ui.onServices(appListUpdate([{ ...app, id: '/a9876', state: 'failing', ready: 0 }], [], FRAMEWORK));
    expect(names(driver).slice(0, 2)).toEqual(['a9876', 'a0']);
    expect(driver.text()).toContain('Apps 10,000  running 9,999  ! failing 1');
    expect(driver.text()).toContain('9,999 of 10,000 apps have all instances ready.');
  });
});

describe('navigation from apps and jobs to tasks', () => {
  it.each([
    [`${WEB} enter enter`, 'shop_web.instance-00000007._app.1', '[Details]'],
    [`${WEB} enter l`, 'shop_web.instance-00000007._app.1', '[Log]'],
    [`${MAIL} l`, 'mail.instance-1._app.3', '[Log]'],
    [`${MAIL} enter f`, 'mail.instance-1._app.3', '[Log]'],
    [`${REPORT} l`, `${RUN}.1`, '[Log]'],
    [`${REPORT} enter enter`, `${RUN}.1`, '[Details]'],
  ])('%s opens %s at %s', (keys, task, page) => {
    const driver = new ServicesDriver().press(keys);
    expect(driver.frame()[1]).toContain(page);
    expect(driver.takeCommands()).toContainEqual(
      expect.objectContaining({ kind: 'follow-log', taskKey: `${FRAMEWORK}/${task}` }),
    );
  });

  it('reports when there is no task to open', () => {
    expect(new ServicesDriver().press(`${MAIL} enter l`).status).toBe('The selected row has no task.');
    expect(new ServicesDriver().press(`${WEB} l`).status).toContain('No task of shop/web has failed');
  });

  it('opens a shell in an instance, and kills its task after confirmation', () => {
    const task = { frameworkId: FRAMEWORK, taskId: 'shop_search.instance-00000000._app.1' };
    const driver = new ServicesDriver().press(`${SEARCH} enter e`);
    expect(driver.takeCommands()).toContainEqual({ kind: 'open-shell', ...task });
    expect(driver.press('x y').takeChanges()).toEqual([{ kind: 'kill-task', ...task }]);
  });

  it.each([
    [WEB, 'mesoctl app show shop/web'],
    [`${WEB} enter`, 'mesoctl app show shop/web'],
    [`${REPORT} enter`, 'mesoctl job show report'],
    ['8 / z z enter', 'mesoctl app list'],
  ])('y after %s copies %s', (keys, command) => {
    const commands = new ServicesDriver({ masterFlag: 'm1:5050' }).press(`${keys} y`).takeCommands();
    expect(commands).toContainEqual({ kind: 'copy', text: `${command} --master m1:5050` });
  });
});

describe('changes to apps and jobs', () => {
  const older = new Date(NOW_MS - 26 * 3_600_000).toISOString();
  const current = new Date(NOW_MS - 3_600_000).toISOString();

  it.each([
    [`${SEARCH} a s 3 enter`, '/shop/search', { action: 'scale', instances: 3, force: false }],
    [`${SEARCH} enter a enter 0 enter`, '/shop/search', { action: 'scale', instances: 0, force: false }],
    [`${WEB} a s 3 enter`, '/shop/web', { action: 'scale', instances: 3, force: true }],
    [`${SEARCH} a r`, '/shop/search', { action: 'restart', force: false }],
    [`${WEB} a p`, '/shop/web', { action: 'pause' }],
    [`${WEB} enter a j enter`, '/shop/web', { action: 'abort' }],
    [`${MAIL} a b j enter`, '/mail', { action: 'rollback', version: older, from: current, force: false }],
    [`${MAIL} enter a b j enter`, '/mail', { action: 'rollback', version: older, from: current, force: false }],
  ])('%s prompts, and y then sends for %s the change %j', (keys, app, change) => {
    expect(new ServicesDriver().press(`${keys} enter`).takeChanges()).toEqual([]);
    const driver = new ServicesDriver().press(keys);
    expect(driver.text()).toContain(` ${app.slice(1)} on prod?`);
    expect(driver.text().includes('This cancels the deployment')).toBe('force' in change && change.force);
    expect(driver.takeChanges()).toEqual([]);
    expect(driver.press('y').takeChanges()).toEqual([{ kind: 'change-app', app, change }]);
  });

  it.each([
    ['awaiting', 'g', 'promote'],
    ['paused', 'u', 'resume'],
  ] as const)('a rollout that is %s offers the key %s to %s it', (state, key, action) => {
    const driver = new ServicesDriver().press(`${WEB} a ${key}`);
    expect(driver.text()).not.toContain('[y/N]');
    changeApp(driver.press('escape'), '/shop/web', ({ rollout }) => ({ rollout: rollout && { ...rollout, state } }));
    expect(driver.press(`a ${key} y`).takeChanges()).toEqual([
      { kind: 'change-app', app: '/shop/web', change: { action } },
    ]);
  });

  it.each(['', 'x', '-1', '1.5', '100001'])('"%s" is rejected as an instance count', (text) => {
    const driver = new ServicesDriver().press(`${MAIL} a s`).type(text).press('enter');
    expect(driver.status).toContain('a number from 0 to 100000');
  });

  it('a rollback to the current version is rejected', () => {
    expect(new ServicesDriver().press(`${MAIL} a b enter`).status).toContain('Select an older one');
  });

  it.each([
    [`${WEB} x`, 'shop/web', { kind: 'change-app', app: '/shop/web' }],
    [`${WEB} enter a d`, 'shop/web', { kind: 'change-app', app: '/shop/web' }],
    [`${REPORT} x`, 'report', { kind: 'change-job', job: 'report' }],
  ])('%s deletes only when %s is typed', (keys, name, command) => {
    expect(new ServicesDriver().press(`${keys} y enter`).takeChanges()).toEqual([]);
    const driver = new ServicesDriver().press(keys).type(name).press('enter');
    expect(driver.takeChanges()).toEqual([{ ...command, change: { action: 'delete' } }]);
  });

  it('runs, retries, stops, suspends and resumes a job', () => {
    const driver = new ServicesDriver().press(`${REPORT} a n y a r y a p y enter x`);
    expect(driver.status).toContain('Select an active run to stop');
    changeJob(driver, ({ runs, spec }) => ({
      runs: runs.map((run) => ({ ...run, state: 'running' })),
      spec: { ...spec, schedules: spec.schedules.map((schedule) => ({ ...schedule, enabled: false })) },
    }));
    const changes = [
      { action: 'run' },
      { action: 'retry', run: RUN },
      { action: 'suspend' },
      { action: 'stop', run: RUN },
      { action: 'stop', run: RUN },
      { action: 'resume' },
    ];
    expect(driver.press('x y a s y a u y').takeChanges()).toEqual(
      changes.map((change) => ({ kind: 'change-job', job: 'report', change })),
    );
  });

  it('are not confirmed by characters that arrive in one chunk', () => {
    const driver = new ServicesDriver().press(MAIL);
    expect(driver.press('ary').takeChanges()).toEqual([]);
    expect(driver.text()).toContain('[y/N]');
  });

  it('require the cluster name if the context demands it', () => {
    const driver = new ServicesDriver({ confirmName: 'prod' }).press(`${MAIL} x`).type('mail').press('enter');
    expect(driver.takeChanges()).toEqual([]);
    expect(driver.press('x').type('prod').press('enter').takeChanges()).toHaveLength(1);
  });

  it.each([`${MAIL} a`, `${MAIL} x`, `${WEB} enter a`, `${WEB} enter x`, `${WEB} enter [ j enter`, `${REPORT} a`])(
    '%s is refused with the reason in a read-only context',
    (keys) => {
      const driver = new ServicesDriver({ readonlyReason: 'prod is read-only' }).press(keys);
      expect(driver.status).toBe('! prod is read-only');
      expect(driver.text()).not.toContain('a actions');
    },
  );

  it('are disabled while the services are unreachable and enabled when they respond', () => {
    const driver = new ServicesDriver().press(`${WEB} enter`);
    driver.ui.onServices({ kind: 'slow' });
    expect(driver.text()).toMatch(/~ The built-in scheduler is responding slowly.*a actions/s);
    driver.ui.onServices({ kind: 'failed', reason: 'refused' });
    expect(driver.press('a').text()).toContain('? Cannot query the built-in scheduler: refused');
    expect(driver.status).toContain('the built-in scheduler is unavailable');
    expect(driver.publishServices().press('a').text()).toContain('Restart');
  });

  it('are refused for a deleted app, whose last state stays on screen', () => {
    const driver = new ServicesDriver().press(`${WEB} enter`);
    driver.apps.clear();
    expect(driver.publishServices().press('a').status).toBe('! shop/web no longer exists.');
    expect(driver.text()).toContain('Instances 12');
  });
});
