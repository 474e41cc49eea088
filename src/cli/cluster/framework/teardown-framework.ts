/** Implements `framework teardown`: removes a framework and kills its tasks, after a y/N confirmation. */

import { MesoError } from '../../../base/error.js';
import { formatCountWithNoun } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { outcomeUnknownError } from '../../../client/outcome-unknown.js';
import { sendChange } from '../../../views/operations/send-change.js';
import { describeFrameworkName } from '../../../wire/framework-names.js';
import type { Framework, Response_Find } from '../../../wire/gen/mesoctl-api.js';
import { isTerminal } from '../../../wire/task-state.js';
import { type ConfirmOptions, confirm } from '../../shared/input/confirm.js';
import { fetchClusterDisplayName } from '../../shared/sessions/cluster-name.js';
import {
  FRAMEWORK_REFERENCE_KIND,
  resolveReference,
  TASK_REFERENCE_KIND,
} from '../../shared/sessions/resolve-reference.js';
import { type ClusterSession, withinTimeout } from '../../shared/sessions/session.js';

export interface TeardownOptions extends ConfirmOptions {
  readonly reference: string;
  readonly dryRun: boolean;
  readonly json: boolean;
}

/** JSON output, specified by docs/schemas/framework-teardown.json. */
interface TeardownResult {
  readonly id: string;
  readonly name: string | null;
  /** Number of live tasks that the teardown kills. */
  readonly tasks: number;
  readonly dry_run: boolean;
}

const TASKS_SHOWN = 10;

/** Tears down a framework and returns the exit status. */
export async function teardownFramework(options: TeardownOptions, session: ClusterSession): Promise<number> {
  const { client, console } = session;
  const { framework, tasks } = await withinTimeout(session.timeoutMs, 'the framework', async (signal) => {
    const match = await resolveReference(client, FRAMEWORK_REFERENCE_KIND, options.reference, {
      signal,
      isDestructive: true,
      isStrict: true,
    });
    return {
      framework: match.framework,
      tasks: await client.find(
        { kind: 'TASKS', reference: '', framework_id: match.framework?.framework_id, limit: TASKS_SHOWN },
        { signal },
      ),
    };
  });
  if (framework === undefined) throw new MesoError('PROTOCOL', 'the FIND response contains no framework');
  if (framework.state === 'COMPLETED')
    throw new MesoError('REFUSED', `framework ${nameOf(framework)} has already completed`, {
      suggestions: [sh`mesoctl framework show ${framework.framework_id.value}`],
    });
  if (!options.dryRun && !(await confirmTeardown(framework, tasks, options, session))) return 1;
  await (options.dryRun ? checkTeardown(framework, session) : tearDown(framework, session));
  await console.print(
    options.json ? `${JSON.stringify(resultOf(framework, options), null, 2)}\n` : textOf(framework, tasks, options),
  );
  return 0;
}

async function confirmTeardown(
  framework: Framework,
  tasks: Response_Find,
  options: TeardownOptions,
  session: ClusterSession,
): Promise<boolean> {
  const cluster = await fetchClusterDisplayName(session);
  const count = framework.usage?.tasks ?? 0;
  const text = `Tear down ${nameOf(framework)} and kill ${formatCountWithNoun(count, 'task')} on ${cluster}?`;
  return confirm({ text, items: liveTasks(tasks), total: count }, options, session);
}

function checkTeardown({ framework_id }: Framework, session: ClusterSession): Promise<void> {
  const verifyCommand = sh`mesoctl framework show ${framework_id.value}`;
  return sendChange({ type: 'TEARDOWN', teardown: { framework_id } }, { dryRun: true, verifyCommand }, session);
}

async function tearDown({ framework_id }: Framework, { client, timeoutMs }: ClusterSession): Promise<void> {
  try {
    await withinTimeout(timeoutMs, 'the response to TEARDOWN', (signal) => client.teardown(framework_id, { signal }));
  } catch (error) {
    if (!(error instanceof MesoError) || error.code !== 'OUTCOME_UNKNOWN') throw error;
    throw outcomeUnknownError('the teardown', error, sh`mesoctl framework show ${framework_id.value}`);
  }
}

function textOf(framework: Framework, tasks: Response_Find, { dryRun }: TeardownOptions): string {
  const count = framework.usage?.tasks ?? 0;
  const what = formatCountWithNoun(count, 'task');
  if (!dryRun) return `Tore down ${nameOf(framework)}; killing ${what}\n`;
  const list = liveTasks(tasks).map((line) => `  ${line}\n`);
  return `would tear down ${nameOf(framework)} and kill ${what}\n${list.join('')}`;
}

function resultOf({ framework_id, name, usage }: Framework, { dryRun }: TeardownOptions): TeardownResult {
  return { id: framework_id.value, name: name ?? null, tasks: usage?.tasks ?? 0, dry_run: dryRun };
}

/** Describes the live tasks in a FIND response, which lists live tasks first and may be truncated. */
function liveTasks({ matches = [] }: Response_Find): readonly string[] {
  return matches
    .filter(({ task }) => task !== undefined && !isTerminal(task.state) && task.place !== 'COMPLETED')
    .map((match) => TASK_REFERENCE_KIND.describe(match));
}

function nameOf({ framework_id, name }: Framework): string {
  return name === undefined || name === ''
    ? framework_id.value
    : `${describeFrameworkName(framework_id.value, name)} (${framework_id.value})`;
}
