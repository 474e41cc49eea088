// Large responses are assembled from cached chunks. After any events, their bytes must equal those of an uncached
// render.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { stringifyLegacy } from '../../../src/daemon/http/legacy-json.js';
import type { MasterView } from '../../../src/daemon/master/core/model/view.js';
import { filterCluster } from '../../../src/daemon/master/core/read/filtered-cluster.js';
import { ViewAuthorizer } from '../../../src/daemon/master/core/validation/view-authorizer.js';
import type { MasterHandlerContext } from '../../../src/daemon/master/http/handler-context.js';
import { renderRolesResponse } from '../../../src/daemon/master/http/legacy/roles.js';
import { describeState } from '../../../src/daemon/master/http/legacy/state.js';
import { renderStateSummary } from '../../../src/daemon/master/http/legacy/state-summary.js';
import { renderTasksResponse } from '../../../src/daemon/master/http/legacy/tasks.js';
import { isLargeReadCallType, largeResponseTemplate } from '../../../src/daemon/master/http/v1/large-reads.js';
import { renderListResponse } from '../../../src/daemon/master/http/v1/listed-reads.js';
import { ChunkCache } from '../../../src/daemon/master/state-cache/chunk-cache.js';
import { buildJsonTemplate } from '../../../src/daemon/master/state-cache/json-parts.js';
import { wrapFieldsAsMessage } from '../../../src/daemon/master/state-cache/message-parts.js';
import { ResponseBuilder } from '../../../src/daemon/master/state-cache/response-builder.js';
import type { RenderFunction } from '../../../src/daemon/master/state-cache/response-cache.js';
import { TimeSlice } from '../../../src/daemon/master/state-cache/time-slice.js';
import { joinParts } from '../../../src/http/body-parts.js';
import { ANONYMOUS_CALLER } from '../../../src/security/caller.js';
import type { Approver } from '../../../src/security/rules/approver.js';
import * as master from '../../../src/wire/gen/master.js';
import type { MessageFormat } from '../../../src/wire/media-type.js';
import { encodeMessage } from '../../../src/wire/message-body.js';
import { ClusterSimulation, MOVE_KINDS, type Move } from './support/cluster-simulation.js';
import { writeNow } from './support/read-documents.js';
import { describeSummary, describeTasks } from './support/reference-documents.js';
import { describeRoles, getOperations, getRoles } from './support/reference-roles.js';
import { getState } from './support/reference-state.js';

const moves = fc.array(fc.record<Move>({ kind: fc.constantFrom(...MOVE_KINDS), who: fc.nat(5), what: fc.nat(59) }), {
  minLength: 10,
  maxLength: 120,
  size: 'max',
});

function siteOf(view: MasterView): MasterHandlerContext {
  const config = { flags: { port: '5050' } };
  return {
    view: () => view,
    masterInfo: view.masterInfo,
    productVersion: '1.0.0',
    config,
  } as unknown as MasterHandlerContext;
}

/** Asserts equality, showing only the text around the first difference, because a full diff would be unreadable. */
function expectSame(written: string, whole: string): void {
  let at = 0;
  while (at < whole.length && written[at] === whole[at]) at += 1;
  const around = (text: string) => text.slice(Math.max(0, at - 200), at + 100);
  expect(around(written)).toBe(around(whole));
}

function checkAnswers(view: MasterView, format: MessageFormat, draft: ResponseBuilder): void {
  const get_state = getState(view);
  const { get_agents, get_executors, get_frameworks, get_tasks } = get_state;
  const answers: readonly master.Response[] = [
    { type: 'GET_STATE', get_state },
    { type: 'GET_AGENTS', get_agents },
    { type: 'GET_EXECUTORS', get_executors },
    { type: 'GET_FRAMEWORKS', get_frameworks },
    { type: 'GET_TASKS', get_tasks },
  ];
  for (const answer of answers) {
    if (answer.type === undefined || !isLargeReadCallType(answer.type)) throw new Error(`${answer.type} is small`);
    const pieces = wrapFieldsAsMessage(format, draft.fill(largeResponseTemplate(view, answer.type, format)));
    const whole = Buffer.from(encodeMessage(format, master.Response, answer));
    expectSame(joinParts(pieces).toString('latin1'), whole.toString('latin1'));
  }
}

/** Checks the incrementally computed responses, with one query of each kind per call. */
function checkComputedResponses(view: MasterView, store: ChunkCache, time: number): void {
  const same = (write: RenderFunction, whole: unknown) =>
    expectSame(writeNow(write, store).toString(), stringifyLegacy(whole));
  same((draft) => renderStateSummary(siteOf(view), draft), describeSummary(siteOf(view)));
  const queries = queriesOf(view);
  const query = new URLSearchParams(queries[time % queries.length]);
  same((draft) => renderTasksResponse(view, query, draft), describeTasks(view, query));
  const roles = time % 3 === 0 ? ['web', 'eng/web'] : undefined;
  same((draft) => renderRolesResponse(view, roles, draft), describeRoles(view, roles));
  const format = time % 2 === 0 ? 'json' : 'protobuf';
  for (const answer of [
    { type: 'GET_ROLES', get_roles: getRoles(view, roles) },
    { type: 'GET_OPERATIONS', get_operations: getOperations(view) },
  ] as const) {
    const written = writeNow((draft) => renderListResponse(view, { type: answer.type, format, roles }, draft), store);
    const whole = Buffer.from(encodeMessage(format, master.Response, answer));
    expectSame(written.toString('latin1'), whole.toString('latin1'));
  }
}

const FILTERS = [
  '',
  'limit=3&offset=1',
  'order=asc&limit=-1',
  'offset=2',
  'offset=-1',
  'limit=0',
  'limit=many&order=ASC',
];

/** Returns `/tasks` queries for all tasks, one framework and single tasks. */
function queriesOf(view: MasterView): string[] {
  const [framework] = view.frameworks.values();
  const tasks = [...view.frameworks.values(), ...view.completedFrameworks.values()].flatMap((one) => [
    ...one.tasks.keys(),
    ...Array.from(one.completedTasks, ({ id }) => id),
  ]);
  return [
    ...FILTERS,
    `framework_id=${framework?.id}&limit=5`,
    `task_id=${tasks[0]}`,
    `task_id=${tasks.at(-1)}&order=asc`,
  ];
}

/** Allows multi-role frameworks, tasks and the role db, but no executors. */
const PARTLY: Approver = {
  approvesAll: () => false,
  approves: (_caller, action, { value, roles = [] } = {}) =>
    action === 'view_frameworks' ? roles.length > 1 : action === 'view_tasks' || value === 'db',
};
const WHOLLY: Approver = { approvesAll: () => false, approves: () => true };

function seenBy(approver: Approver, view: MasterView): MasterView {
  return filterCluster(view, new ViewAuthorizer(approver, ANONYMOUS_CALLER, view));
}

describe('responses assembled from cached chunks', () => {
  it.each<[string, (view: MasterView) => MasterView]>([
    ['with full visibility', (view) => view],
    ['with restricted visibility', (view) => seenBy(PARTLY, view)],
  ])(
    'equal an uncached render after every event, %s',
    async (_who, see) => {
      await fc.assert(
        fc.property(moves, (played) => {
          const store = new ChunkCache();
          const world = new ClusterSimulation({ allocator: 'hierarchical', stepBudget: 2000 });
          const view = see(world.harness.core.view);
          for (const [time, move] of played.entries()) {
            world.play(move);
            const state = describeState(siteOf(view));
            const draft = new ResponseBuilder(store, new TimeSlice(Number.POSITIVE_INFINITY));
            expectSame(joinParts(draft.fill(buildJsonTemplate(state))).toString(), stringifyLegacy(state));
            for (const format of ['json', 'protobuf'] as const) checkAnswers(view, format, draft);
            checkComputedResponses(view, store, time);
          }
          store.close();
        }),
        { numRuns: 12 },
      );
    },
    120_000,
  );

  it('are unfiltered for a caller that is authorized for every object', async () => {
    await fc.assert(
      fc.property(moves, (played) => {
        const world = new ClusterSimulation({ allocator: 'hierarchical', stepBudget: 2000 });
        const { view } = world.harness.core;
        const seen = seenBy(WHOLLY, view);
        for (const move of played) world.play(move);
        expect(getState(seen)).toEqual(getState(view));
        expect(describeSummary(siteOf(seen))).toEqual(describeSummary(siteOf(view)));
        expect(describeRoles(seen, undefined)).toEqual(describeRoles(view, undefined));
      }),
      { numRuns: 20 },
    );
  }, 120_000);
});
