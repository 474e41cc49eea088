/** Tests the apps and jobs on the overview, and the pages of an app. */

import { describe, expect, it } from 'vitest';
import type { AppReport } from '../../../src/services/api/reports.js';
import { makeReportAnArray, QUEUED_GANG } from '../../harness/batch-reports.js';
import { logOf } from './driver.js';
import { NOW_MS } from './mockup-cluster.js';
import { ServicesDriver } from './services-driver.js';

describe('the overview of a cluster with apps', () => {
  it('shows the cause and the remedy of a failing app after two keys', () => {
    const text = new ServicesDriver().press('j enter').text();
    expect(text).toMatch(/apps > mail.*exits with status 3.*Fix the command.*\$ mesoctl app logs mail/s);
  });

  it('shows the reasons too after w', () => {
    expect(new ServicesDriver().press('j w').text()).toMatch(/\[Why\].*Fix the command.*5 tasks failed/s);
  });

  it('opens jobs and routes, and keeps the selection', () => {
    const driver = new ServicesDriver().press('j j j j j enter');
    expect(driver.topic).toEqual({ kind: 'job', id: 'report' });
    expect(driver.press('escape j j enter').topic).toEqual({ kind: 'app', id: '/shop/web' });
  });

  it('keeps its rows while paused', () => {
    const driver = new ServicesDriver().press('p');
    driver.model.setServiceProblems({ total: 0, first: [] });
    expect(driver.text()).toContain('mail');
    expect(driver.press('p').text()).not.toContain('APPS');
  });
});

describe('the pages of an app', () => {
  it('follows the logs of all instances only on the Logs page, and cycles through the streams', () => {
    const driver = new ServicesDriver().press('8 enter tab');
    driver.takeCommands();
    driver.press('tab').ui.onLog(logOf('', ['7f3a stderr | no database'], { file: 'log' }));
    expect(driver.text()).toMatch(/stdout and stderr, following.*7f3a stderr \| no database/s);
    expect(driver.press('s s s tab').takeCommands()).toEqual([
      ...[undefined, 'stderr', 'stdout', undefined].map((file) => ({ kind: 'follow-app-log', file })),
      { kind: 'stop-log' },
    ]);
  });

  it('shows the usage history, and stops polling when the page closes', () => {
    const driver = new ServicesDriver().press('8 j enter');
    expect(driver.takeCommands()).toContainEqual({ kind: 'follow-app-usage' });
    const points = [0, 256, 128].map((memMb, minute) => ({ at: 60 * minute, cpus: 0.5, memMb }));
    driver.ui.onAppUsage({ points, tasks: 1, cpus: 1, memLimitMb: 256, error: '' });
    expect(driver.text()).toContain('MEM _#- 128M of 256M, peak 256M in 2m');
    expect(driver.press('escape').takeCommands()).toContainEqual({ kind: 'stop-app-usage' });
  });

  it('scrolls through every line of a definition whose lines wrap', () => {
    const driver = new ServicesDriver({ columns: 40, rows: 12 });
    const app = driver.apps.get('/mail') as AppReport;
    const words = Array.from({ length: 90 }, (_, index) => `word${index}_`);
    driver.apps.set('/mail', { ...app, spec: { ...app.spec, cmd: words.join(' ') } });
    const pages = [driver.press('8 enter [ [').text()];
    while (driver.press('page-down').text() !== pages.at(-1)) pages.push(driver.text());
    expect(words.filter((word) => !pages.join('').includes(word))).toEqual([]);
    expect(driver.press('g').text()).toBe(pages[0]);
    expect(driver.press('G').text()).toBe(pages.at(-1));
  });
});

describe('batch jobs', () => {
  it('lists the failed and active indexes below their run, each with its task', () => {
    const driver = new ServicesDriver();
    makeReportAnArray(driver.jobs);
    expect(driver.press('8 8 j enter').text()).toMatch(/411 of 1,000.*- index 17 +FAILED.*- index 412 +RUNNING/s);
    expect(driver.press('j i').text()).toContain('report.20260102T030000Z_17.1');
  });

  it('opens the log of an index that the master does not list', () => {
    const driver = new ServicesDriver();
    makeReportAnArray(driver.jobs);
    expect(driver.press('8 8 j enter j enter').text()).toContain('[Log]');
    expect(driver.takeCommands()).toContainEqual(
      expect.objectContaining({ kind: 'follow-log', taskKey: expect.stringContaining('_17.1') }),
    );
  });

  it('shows the queue with reasons, stops a run from it, and opens its job', () => {
    const driver = new ServicesDriver().press('8 8 8');
    expect(driver.text()).toContain('clean/k3x9ab needs 4 agents with 8 gpus, 2 cpus, 4G mem: 3 are held, node-7');
    expect(driver.press('x y').takeChanges()).toEqual([
      { kind: 'change-job', job: 'clean', change: { action: 'stop', run: QUEUED_GANG.runId } },
    ]);
    expect(driver.press('enter').topic).toEqual({ kind: 'job', id: 'clean' });
  });

  it('shows the owner, GPUs, hosts and time left of running work in the queue, and stops it', () => {
    const driver = new ServicesDriver({ columns: 120 });
    const needs = { count: 3, isGang: false, cpus: 1, mem: 256, disk: 0, gpus: 2 };
    const common = { jobId: 'report', role: 'ml', priority: 50, needs, since: NOW_MS, state: 'running' } as const;
    const activity = { tasks: 3, hosts: ['10.0.0.11', '10.0.0.12'], deadlineAt: NOW_MS + 25 * 60_000 };
    const runId = 'report.20260102T030000Z-aaaaaa';
    driver.queue.push(
      { ...common, runId, account: 'bob', label: 'idle', activity: { ...activity, gpuUtilization: 0 } },
      { ...common, runId: 'report.20260102T030000Z-bbbbbb', account: 'eve', label: 'new', activity },
    );
    const text = driver.press('8 8 8').text();
    expect(text).toMatch(/WAITING.*\n.* idle +RUNNING +ml +bob +6 +0% +10\.0\.0\.11\+1 +2[45]m /);
    expect(text).toMatch(/ new +RUNNING +ml +eve +6 +- +10\.0\.0\.11\+1 /);
    expect(driver.press('j').text()).toContain('report/aaaaaa is running on 10.0.0.11+1');
    expect(driver.press('x y').takeChanges()).toEqual([
      { kind: 'change-job', job: 'report', change: { action: 'stop', run: runId } },
    ]);
  });
});
