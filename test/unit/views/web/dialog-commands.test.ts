/** The commands that dialogs build from their options. `checkAppearance` in the web tier parses those of open dialogs. */
import { expect, test } from 'vitest';
import { appChangeCommand } from '../../../../src/views/fields/services/app-command.js';
import {
  backupCommandOf,
  startCommandOf,
  stopCommandOf,
} from '../../../../src/views/fields/services/backup-commands.js';
import { projectChangeCommand } from '../../../../src/views/fields/services/change-prompts.js';
import { agentChangeCommand } from '../../../../src/views/operations/agents/agent-request.js';
import { restoreCommandOf } from '../../../../src/views/operations/volumes/restore-backups.js';
import type { AccountRow, TeamRow } from '../../../../src/views/web/access-protocol.js';
import { type AccountForm, formatAccountCommands } from '../../../../src/views/web/pages/access/account-form.js';
import { formatTeamCommand } from '../../../../src/views/web/pages/access/team-form.js';
import { deployCommand, submitJobCommand } from '../../../../src/views/web/pages/editor/editor-commands.js';
import { readForm } from '../../../../src/views/web/pages/editor/form-text.js';
import { deployCommand as deployProjectCommand } from '../../../../src/views/web/pages/project/deploy-draft.js';
import { findInvalidCommands } from '../../../harness/parse-commands.js';

const ACCOUNT: AccountForm = { name: 'ann', level: 'operate', role: 'a, b', runAs: 'www', teams: [], password: 'set' };
const MEMBER = { level: 'member', teams: [{ team: 'old', level: 'view' }] } as unknown as AccountRow;
const MEMBERSHIPS = [
  { team: 'shop', level: 'operate' },
  { team: 'blog', level: 'view' },
] as const;
const TEAM = {
  name: 'shop',
  operators: 'ann, bob',
  viewers: 'vic',
  domains: '',
  limit: {},
  guarantee: {},
  force: false,
};
const FULL_TEAM = { ...TEAM, domains: 'a.test b.test', limit: { mem: '8G' }, guarantee: { cpus: '1' }, force: true };
const STORED_TEAM = { operators: ['sam'] } as unknown as TeamRow;
const JOB = 'kind: job, name: a, image: b, cmd: "true", cpus: 1, mem: 1G, gpus: 1, array: 0-3';
const OPTIONS = { force: true, prune: true, pull: true };
const USERS = [
  { kind: 'project', name: 'shop' },
  { kind: 'app', name: 'notes', instances: 2 },
] as const;

test.each([
  formatAccountCommands(ACCOUNT, undefined),
  formatAccountCommands({ ...ACCOUNT, level: 'member', teams: MEMBERSHIPS }, undefined),
  formatAccountCommands(ACCOUNT, MEMBER),
  formatAccountCommands({ ...ACCOUNT, password: 'remove' }, MEMBER),
  formatTeamCommand(FULL_TEAM, undefined),
  formatTeamCommand(TEAM, STORED_TEAM),
  formatTeamCommand(FULL_TEAM, STORED_TEAM),
  ...(['deactivate', 'reactivate', 'gone'] as const).map((kind) => agentChangeCommand({ agentId: 'a1', kind })),
  ...[true, false].map((now) =>
    agentChangeCommand({ agentId: 'a1', kind: 'drain', now, deadline: '5m', maxGrace: '9s' }),
  ),
  ...(['promote', 'pause', 'resume', 'abort', 'delete'] as const).map((action) => appChangeCommand('/web', { action })),
  appChangeCommand('/web', { action: 'scale', instances: 2, force: true }),
  appChangeCommand('/web', { action: 'restart', force: true }),
  appChangeCommand('/web', { action: 'rollback', version: '1', from: '2', force: true }),
  ...(['promote', 'abort'] as const).map((action) => projectChangeCommand('shop', { action, from: 2 })),
  ...(['restart', 'stop', 'start'] as const).map((action) =>
    projectChangeCommand('shop', { action, from: 2, force: true }),
  ),
  projectChangeCommand('shop', { action: 'rollback', from: 2, release: 1, keep_secrets: true, accept_data_risk: true }),
  deployProjectCommand({ text: '', name: 'shop', role: 'shop', profiles: ['a', 'b'] }, OPTIONS),
  deployProjectCommand({ text: 'kind: project' }, OPTIONS),
  deployCommand('--force'),
  ...['', 'schedule: "0 0 * * *"', 'env: {A: b}'].map((more) => submitJobCommand(readForm(`{${JOB}, ${more}}`, 'job'))),
  ...[{ init: true }, { acceptShrink: true }].map((options) => backupCommandOf('shop:data', options)),
  restoreCommandOf({ reference: 'shop', id: '0cc46918', agent: 'a1', replace: true }),
  ...USERS.flatMap((user) => [stopCommandOf(user), startCommandOf(user)]),
])('the command line accepts %s', async (script) => {
  expect(await findInvalidCommands(script)).toEqual([]);
});

test.each([
  'mesoctl project undo shop',
  'mesoctl project stop',
  'mesoctl project stop shop --gently',
  'mesoctl token create --join nothing',
  'mesoctl project stop shop && mesoctl project start shop blog',
  '',
])('the check rejects "%s"', async (script) => {
  expect(await findInvalidCommands(script)).toHaveLength(1);
});
