// Authorization of reads on an agent: files by their real paths, and frameworks, executors and tasks.
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { createFileAuthorizer } from '../../../src/daemon/agent/auth/file-rules.js';
import { recordSandboxOwner } from '../../../src/daemon/agent/auth/sandbox-owner.js';
import { filterViewByPermissions } from '../../../src/daemon/agent/auth/visible-view.js';
import { createFramework } from '../../../src/daemon/agent/core/model/framework.js';
import type { AgentView, ExecutorView, TaskView } from '../../../src/daemon/agent/core/model/view.js';
import { SandboxFiles } from '../../../src/runtime/sandbox/files.js';
import type { Action } from '../../../src/security/rules/actions.js';
import type { ActionObject } from '../../../src/security/rules/approver.js';
import { createApprover } from '../../../src/security/rules/create-approver.js';

/** Creates a framework with one executor `e` and one task `t`. */
function frameworkOf(principal: string) {
  const framework = createFramework(`of-${principal}`, {
    name: '',
    user: 'www',
    principal,
    id: { value: `of-${principal}` },
  });
  const container = { id: `c-${principal}`, parentId: undefined, phase: 'running', pid: 1 } as const;
  const task = {
    info: { name: 't', task_id: { value: 't' }, agent_id: { value: 'a' } },
    container,
  } as unknown as TaskView;
  const executor = { executorId: 'e', container, tasks: new Map([['t', task]]) } as unknown as ExecutorView;
  return { ...framework, executors: new Map([['e', executor]]), tasks: new Map([['t', task]]) };
}

const view = {
  frameworks: new Map(['fw', 'other'].map((name) => [`of-${name}`, frameworkOf(name)])),
  completedFrameworks: new Map(),
  operations: new Map(),
} as unknown as AgentView;

/** An approver that allows every action on objects owned by `fw`. */
const fw = {
  approves: (_action: Action, object?: ActionObject) => object?.owner === 'fw',
  approvesAll: () => false,
};

describe('sandbox files', () => {
  let workDir: string;
  let files: SandboxFiles;
  beforeEach(async () => {
    workDir = realpathSync(mkdtempSync(join(tmpdir(), 'mesoctl-rules-')));
    const frameworks = join(workDir, 'slaves/a/frameworks');
    for (const name of ['fw', 'other', 'forgotten']) {
      mkdirSync(join(frameworks, `of-${name}/executors/e/runs/c`), { recursive: true });
      writeFileSync(join(frameworks, `of-${name}/executors/e/runs/c/stdout`), name);
    }
    symlinkSync('../../../../../of-other/executors/e/runs/c', join(frameworks, 'of-fw/executors/e/runs/c/theirs'));
    writeFileSync(join(workDir, 'agent.log'), 'log');
    files = new SandboxFiles();
    await files.attach('/frameworks', frameworks);
  });
  afterEach(() => rmSync(workDir, { recursive: true }));

  const read = async (path: string) => {
    const found = await files.read(path, 0, undefined, { allows: createFileAuthorizer(fw, { view, workDir }) });
    return 'data' in found ? found.data.toString() : found.code;
  };

  it('are readable only by authorized callers, also through symlinks', async () => {
    expect(await read('/frameworks/of-fw/executors/e/runs/c/stdout')).toBe('fw');
    expect(await read('/frameworks/of-other/executors/e/runs/c/stdout')).toBe('forbidden');
    expect(await read('/frameworks/of-fw/executors/e/runs/c/theirs/stdout')).toBe('forbidden');
    expect(await read('/frameworks/of-forgotten/executors/e/runs/c/stdout')).toBe('forbidden');
    expect(await files.list('/frameworks', { allows: createFileAuthorizer(fw, { view, workDir }) })).toMatchObject({
      code: 'forbidden',
    });
  });

  it("are authorized by their task's role, regardless of the framework's current roles", () => {
    const approver = createApprover({ hasAccounts: true });
    const shared = frameworkOf('fw');
    const resources = [{ name: 'cpus', type: 'SCALAR', allocation_info: { role: 'b' } }];
    const task = { info: { resources }, container: { id: 'c' }, executorId: 'e' } as unknown as TaskView;
    const info = { ...shared.info, roles: ['a'], capabilities: [{ type: 'MULTI_ROLE' }] };
    const readers = (completedTasks: readonly TaskView[]) => {
      const framework = { ...shared, info, executors: new Map(), completedTasks };
      const current = { ...view, frameworks: new Map([['of-fw', framework]]) } as unknown as AgentView;
      const path = join(workDir, 'slaves/a/frameworks/of-fw/executors/e/runs/c/stdout');
      return ['a', 'b'].filter((role) => {
        const caller = { proof: 'ticket', principal: role, level: 'operate', roles: [role] } as const;
        const approves = (action: Action, object?: ActionObject) => approver.approves(caller, action, object);
        return createFileAuthorizer({ approves, approvesAll: () => false }, { view: current, workDir })?.(path);
      });
    };
    expect(readers([task])).toEqual(['b']);
    // The task has been evicted from the agent's history.
    expect(readers([])).toEqual([]);
    const directory = join(workDir, 'slaves/a/frameworks/of-fw/executors/e');
    recordSandboxOwner(directory, { owner: 'fw', roles: ['b'], value: 'www' });
    expect(readers([])).toEqual(['b']);
    recordSandboxOwner(directory, { owner: 'fw', roles: ['a'], value: 'www' });
    expect(readers([])).toEqual([]);
  });

  it('need no per-file check for a caller that may read everything', () => {
    expect(createFileAuthorizer({ approves: () => true, approvesAll: () => true }, { view, workDir })).toBeUndefined();
  });
});

it('the agent view omits frameworks and tasks that the caller may not see', () => {
  const seen = filterViewByPermissions(view, fw);
  expect([...seen.frameworks.keys()]).toEqual(['of-fw']);
  expect(seen.frameworks.get('of-fw')?.tasks.size).toBe(1);
  const noTasks = {
    ...fw,
    approves: (action: Action, object?: ActionObject) => action !== 'view_tasks' && fw.approves(action, object),
  };
  const [framework] = filterViewByPermissions(view, noTasks).frameworks.values();
  expect([framework?.executors.size, framework?.tasks.size, framework?.executors.get('e')?.tasks.size]).toEqual([
    1, 0, 0,
  ]);
  expect(filterViewByPermissions(view, { approves: () => true, approvesAll: () => true })).toBe(view);
});
