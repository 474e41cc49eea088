/** The buttons that follow advice: only safe commands get one, and no name can change its action or its target. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { sh, shellQuote } from '../../../../src/base/text/shell-word.js';
import { toUngroupedProblem } from '../../../../src/services/api/messages/symptom.js';
import type { ServiceProblem } from '../../../../src/services/records/problems.js';
import {
  type AdviceAction,
  findAdviceActions,
  isAdviceView,
} from '../../../../src/views/fields/health/advice-actions.js';
import { toProblem } from '../../../../src/views/fields/health/problems.js';
import { projectRoot } from '../../../harness/process.mjs';
import { listCommandTemplates } from '../../../harness/suggested-commands.js';

const textsOf = (actions: readonly AdviceAction[] = []) =>
  actions.map(({ action, name, table }) => `${action} ${table} ${name}`);

test.each([
  ['app rollback shop/web', 'rollback apps shop/web'],
  ['app promote web', 'promote apps web'],
  ['app logs web --previous', 'logs apps web'],
  ['app set web --force -- COMMAND', 'edit apps web'],
  ['project logs shop web', 'logs projects shop'],
  ['job retry shop.report', 'retry jobs shop/report'],
  ['agent reactivate node-3.example.org', 'reactivate agents node-3.example.org'],
])('mesoctl %s becomes a button', (command, expected) => {
  expect(textsOf(findAdviceActions([`mesoctl ${command}`]))).toEqual([expected]);
});

test.each([
  'app delete web',
  'app scale web 0',
  'app restart web --force',
  'app rollback web 3',
  'app restart APP',
  'app restart web && mesoctl app delete web',
  'app constructor web',
  'project rollback shop --accept-data-risk',
  'job retry report.20260102T030400Z',
  'job stop report',
  'agent gone node-3',
  'agent drain AGENT',
  'agent drain --all',
  'volume delete db/4050a7ab',
])('mesoctl %s stays a command', (command) => {
  expect(findAdviceActions([`mesoctl ${command}`])).toEqual([]);
});

test.each([
  'volume import shop:data FILE --agent AGENT',
  'volume restore shop:data --agent AGENT',
  'volume export shop:data | mesoctl volume import shop:data --agent AGENT',
])('a step of a procedure with "%s" gets no button', (transfer) => {
  const steps = ['project stop shop', transfer, 'project start shop'];
  expect(findAdviceActions(steps.map((step) => `mesoctl ${step}`))).toEqual([]);
});

describe('the commands in the sources', () => {
  const templates = readdirSync(join(projectRoot, 'src'), { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.tsx?$/.test(name) && !name.startsWith('commands/'))
    .flatMap((name) => {
      const text = readFileSync(join(projectRoot, 'src', name), 'utf8');
      return /[`'"]mesoctl /.test(text) ? listCommandTemplates(text, name) : [];
    });
  const fill = (name: string) => templates.map((parts) => parts.join(shellQuote(name)));

  test('yield only changes that keep all data, of the object that they name', () => {
    const safe =
      /^mesoctl (app (rollback|restart|promote|resume|abort)|project (rollback|restart|promote|abort|start)|job (run|retry)|agent (drain|deactivate|reactivate)) target$/;
    const changes = fill('target').flatMap((command) =>
      findAdviceActions([command]).flatMap((one) => (isAdviceView(one.action) ? [] : { command, ...one })),
    );
    expect(templates.length).toBeGreaterThan(500);
    expect(changes.length).toBeGreaterThan(20);
    for (const { action, command, name, table } of changes) {
      expect(command).toMatch(safe);
      expect(command).toBe(`mesoctl ${table.slice(0, -1)} ${action} ${name}`);
    }
  });

  test.each([
    'web --force',
    'web; mesoctl app restart db',
    "web' 'db",
    'web\nmesoctl app restart db',
    '--all',
    '../db',
    'web/../db',
    'web?dialog=rollback',
    'a" state=="active',
    'web\u202e',
    '',
  ])('yield no action for the name %j', (name) => {
    expect(fill(name).flatMap((command) => findAdviceActions([command]))).toEqual([]);
  });
});

describe('the code of a problem', () => {
  const actionsOf = (fields: Pick<ServiceProblem, 'advice' | 'code' | 'id' | 'kind'>, project?: string) => {
    const problem = toUngroupedProblem({ severity: 'bad', summary: 'has a problem', since: 0, ...fields });
    return textsOf(toProblem({ ...problem, symptoms: problem.symptoms?.map((one) => ({ ...one, project })) }).actions);
  };

  test('leads to the definition of an app, or of its project', () => {
    expect(actionsOf({ kind: 'app', id: '/shop/web', code: 'unplaced' })).toEqual(['edit apps shop/web']);
    expect(actionsOf({ kind: 'app', id: '/shop/web', code: 'failing' }, 'shop')).toEqual(['edit projects shop']);
    expect(actionsOf({ kind: 'app', id: '/shop/web', code: 'ingress-lost' })).toEqual([]);
  });

  test('offers to dismiss a copy with writes of its own', () => {
    expect(actionsOf({ kind: 'volume', id: '/shop:data/7f3a01b2', code: 'writes-left-behind' })).toEqual([
      'dismiss volumes shop:data/7f3a01b2',
    ]);
  });

  test('offers one button for a stale backup', () => {
    const advice = { text: 'Run it now.', commands: [sh`mesoctl job run ${'shop.backup'}`] };
    expect(actionsOf({ kind: 'job', id: 'shop.backup', code: 'backup-stale', advice })).toEqual([
      'backup jobs shop/backup',
    ]);
  });
});
