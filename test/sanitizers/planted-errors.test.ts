/** The check that ends each file of this tier notices errors in the processes of the supervisor that are hardest to hear. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { getSupervisorPath } from '../../src/runtime/supervisor-path.js';
import { runBare } from '../containers/containerizer/bare-container.js';
import { ACCOUNTING, Agent, NAMESPACES } from '../containers/containerizer/fixture.js';
import { makeLayers, rootOf } from '../containers/containerizer/image-layers.js';
import { assertNoReports, install, replaceSupervisor } from './sanitized-supervisor.js';

/** Inserts `statement` before `text`. It runs if the task's script is `: TRIGGER`. */
function plant(file: string, text: string, trigger: string, statement: string) {
  const to = `if (plan->argc == 3 && strcmp(plan->argv[2], ": ${trigger}") == 0) ${statement}\n${text}`;
  return { file: `runtime/supervisor/${file}`, from: text, to };
}

const PLANTED = [
  plant('init.c', 'execute(program, plan->argv);', 'heap', 'plan->argv[plan->argc + 1] = NULL;'),
  plant('init.c', 'close(pipes->setup);', 'integer', 'task += INT32_MAX;'),
  plant('container.c', '  finish(c);', 'pointer', '*(volatile char *)plan->argc = 0;'),
];

it('runs the other tests on a supervisor with both sanitizers', () => {
  const symbols = execFileSync('llvm-nm-22', [getSupervisorPath()], { encoding: 'utf8' });
  expect(symbols).toContain('__asan_report_store8');
  expect(symbols).toContain('__ubsan_handle_add_overflow_abort');
});

describe('a supervisor with planted errors', () => {
  const dir = mkdtempSync('/var/tmp/mesoctl-sanitizers-');
  let layers: readonly string[];

  beforeAll(async () => {
    layers = makeLayers(dir);
    replaceSupervisor(await install(PLANTED));
  }, 600_000);
  afterAll(() => rmSync(dir, { recursive: true, force: true }));

  /** Runs the script as an ordinary user, in a user namespace and in an image. */
  async function runInImage(script: string): Promise<void> {
    const agent = await Agent.open({ isolation: [...ACCOUNTING, ...NAMESPACES, 'namespaces/user'] });
    const spec = { root: rootOf(dir, layers), environment: { PATH: '/bin' }, user: 'nobody' };
    await agent.run(script, spec).finally(() => agent.dispose());
  }

  it('reports nothing unless an error is triggered', async () => {
    await runInImage(': nothing');
    assertNoReports();
  });

  it('reports a heap overflow in a process that has changed its root, namespaces and user', async () => {
    await runInImage(': heap');
    expect(assertNoReports).toThrow(/AddressSanitizer: heap-buffer-overflow.*run_task at init\.c:\d+/s);
  });

  it("reports an integer overflow in init, whose stderr is the container's /dev/null", async () => {
    await runInImage(': integer');
    expect(assertNoReports).toThrow(/init\.c:\d+:\d+: runtime error: signed integer overflow/);
  });

  it('reports an invalid pointer in the supervisor, which blocks all signals, after its task has succeeded', async () => {
    await runBare(dir, ': pointer');
    expect(assertNoReports).toThrow(/AddressSanitizer: SEGV.*container_supervise at container\.c:\d+/s);
  });
});
