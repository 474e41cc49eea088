/**
 * `GET /tasks`: live, unreachable and completed tasks by the time of their first status, the newest first unless `order` is `asc`; of equals
 * in the order of the books. `framework_id`, `task_id`, `limit` and `offset` say which of them. See docs/protocol.md#older-endpoints.
 */
import { present } from '../../../base/assert.js';
import { type BodyPart, bytesAsText } from '../../../http/body-parts.js';
import { stringifyLegacy } from '../../http/legacy-json.js';
import { describeTask } from '../../http/legacy-task.js';
import type { PageView } from '../core/model/paged.js';
import type { FrameworkView, MasterView, TaskView } from '../core/model/view.js';
import type { Writing } from '../documents/document-desk.js';
import type { Draft, FactForm } from '../documents/draft.js';
import { inOrder, type Step } from '../documents/in-order.js';
import { JsonEntries, skeletonOf } from '../documents/json-parts.js';
import { pointAtEach, writeEach } from '../documents/write-each.js';
import { TASKS } from './legacy-state.js';

const DEFAULT_LIMIT = 100;
/** So many are looked for and described one by one in a turn; for more the texts of all tasks are taken, as `/state` has them. */
const MOST_ONE_BY_ONE = 2_000;
const STEPS_WITHOUT_PAUSE = 1_000;

/** The tasks on a page as they are wanted: keys that grow, and the places on the page. */
interface PageOrder {
  readonly keys: Float64Array;
  /** Left out: they are in order as they stand, which is how tasks come. */
  readonly places?: readonly number[];
}
type OrderForm = FactForm<PageView<TaskView>, PageOrder>;

const NOTHING: PageOrder = { keys: new Float64Array() };

const OLDEST_FIRST = orderForm(1);
const NEWEST_FIRST = orderForm(-1);

const ENTRIES: FactForm<TaskView, string> = {
  isPassing: true,
  write: ({ message }, role) => bytesAsText(`,${stringifyLegacy(describeTask(message, role))}`),
};

interface TaskPage {
  readonly page: PageView<TaskView>;
  /** Of tasks that say none. */
  readonly role: string;
}

export function* writeTasks(view: MasterView, query: URLSearchParams, draft: Draft): Writing {
  const frameworkId = query.get('framework_id');
  const taskId = query.get('task_id');
  const form = query.get('order') === 'asc' ? OLDEST_FIRST : NEWEST_FIRST;
  const frameworks = [...view.frameworks.values(), ...view.completedFrameworks.values()].filter(
    ({ id }) => frameworkId === null || id === frameworkId,
  );
  const pages = frameworks.flatMap((framework) =>
    taskId === null ? pagesOf(framework) : pageOfTask(framework, taskId),
  );
  const orders = pages.map(({ page }) => (taskId === null ? draft.fact(page, form) : form.write(page, '')) ?? NOTHING);
  // Which tasks are wanted is not known before.
  if (draft.missing.length > 0) return [];
  const all = pages.reduce((sum, { page }) => sum + page.items.length, 0);
  const { from, to } = rangeIn(all, query);
  const steps = inOrder(orders.map(({ keys }) => keys));
  const placeOf = ({ run, place }: Step) => orders[run]?.places?.[place] ?? place;
  const write = (entries: readonly BodyPart[]) => draft.fill(skeletonOf({ tasks: new JsonEntries(entries) }));

  if (from >= to) return write([]);
  if (to <= MOST_ONE_BY_ONE || taskId !== null) {
    const texts = Array.from(between(steps, from, to), (step) => {
      const { page, role } = present(pages[step.run], 'a step is of a page');
      return draft.fact(present(page.items[placeOf(step)], 'a place is of a task'), ENTRIES, role) ?? '';
    });
    yield;
    return write(yield* writeEach(texts, (text) => text));
  }
  const texts = pages.map(({ page, role }) => draft.entries([page], TASKS, role)[0]?.texts ?? []);
  yield;
  for (let passed = 0; passed < from; passed++) {
    steps.next();
    if (passed % STEPS_WITHOUT_PAUSE === 0) yield;
  }
  return write(yield* pointAtEach(between(steps, 0, to - from), (step) => texts[step.run]?.[placeOf(step)] ?? ''));
}

function* between(steps: Iterator<Step>, from: number, to: number): Generator<Step, void, void> {
  for (let passed = 0; passed < to; passed++) {
    const { done, value } = steps.next();
    if (done === true) return;
    if (passed >= from) yield value;
  }
}

function pagesOf(framework: FrameworkView): TaskPage[] {
  const role = roleOf(framework);
  return [framework.tasks.pages, framework.unreachableTasks.pages, framework.completedTasks.pages].flatMap((pages) =>
    Array.from(pages, (page) => ({ page, role })),
  );
}

/** All that have or had the id, as a page of their own. */
function pageOfTask(framework: FrameworkView, taskId: string): TaskPage[] {
  const { tasks, unreachableTasks, completedTasks } = framework;
  const isOver = completedTasks.find(taskId) !== undefined;
  const over = isOver ? Array.from(completedTasks).filter(({ id }) => id === taskId) : [];
  const items = [tasks.get(taskId) ?? [], unreachableTasks.get(taskId) ?? [], over].flat();
  return items.length === 0 ? [] : [{ page: { revision: 0, items }, role: roleOf(framework) }];
}

function roleOf({ roles }: FrameworkView): string {
  return roles[0] ?? '*';
}

/** Every change of a task makes its page look again, so this is quick. */
function orderForm(sign: 1 | -1): OrderForm {
  return {
    write({ items }) {
      const keys = new Float64Array(items.length);
      let place = 0;
      for (const { message } of items) keys[place++] = sign * (message.statuses?.[0]?.timestamp ?? 0);
      if (keys.every((key, i) => i === 0 || key >= (keys[i - 1] ?? 0))) return { keys };
      const keyAt = (i: number) => keys[i] ?? 0;
      const places = [...keys.keys()].sort((one, other) => keyAt(one) - keyAt(other));
      return { keys: new Float64Array(places.map(keyAt)), places };
    },
  };
}

/** Of so many tasks. */
function rangeIn(all: number, query: URLSearchParams): { readonly from: number; readonly to: number } {
  const limit = integerOr(DEFAULT_LIMIT, query.get('limit'));
  const offset = integerOr(0, query.get('offset'));
  // As unsigned numbers, which they are in the original, negative offsets are beyond every task.
  const from = offset < 0 ? all : offset;
  // A negative limit is how the original's own command line asks for all.
  return { from, to: limit < 0 ? all : Math.min(all, from + limit) };
}

/** What is no integer of 32 bits counts as not given. */
function integerOr(absent: number, text: string | null): number {
  const number = /^-?\d+$/.test(text ?? '') ? Number(text) : Number.NaN;
  return (number | 0) === number ? number : absent;
}
