/** The real HTTP port, core, placement and jobs over one simulated agent, with accounts. */
import { onTestFinished } from 'vitest';
import { ClockStepDetector } from '../../../../src/base/clock-steps.js';
import { seededRandom } from '../../../../src/base/random.js';
import { reject } from '../../../../src/base/rejection.js';
import { AuthenticationFailure } from '../../../../src/http/auth/authenticator.js';
import type { Caller } from '../../../../src/security/caller.js';
import { createApprover } from '../../../../src/security/rules/create-approver.js';
import { countWaits } from '../../../../src/services/http/native/waits.js';
import { JobScheduler } from '../../../../src/services/jobs/job-scheduler.js';
import { RequestDispatcher } from '../../../../src/services/shell/request-dispatcher.js';
import { nextDue } from '../../../../src/services/spec/schedule/next-due.js';
import type { TaskState } from '../../../../src/wire/gen/mesos.js';
import { ROLE } from '../../../sim/services/reserving-cluster.js';
import { ResidentSimulation } from '../../../sim/services/resident-simulation.js';
import { START_UNIX_MS } from '../../../sim/services/services-simulation.js';
import { until } from '../../http/fixture.js';
import { startPort } from './fixture.js';

export async function startReadsPort() {
  const clockSteps = new ClockStepDetector(0, { monotonicMs: 0, unixMs: START_UNIX_MS });
  const world = new ResidentSimulation({
    jobs: () => new JobScheduler({ random: seededRandom(1), nextDue, clockSteps }),
    onEffect: (effect) => {
      if (effect.kind === 'answer' || effect.kind === 'job-answer') void services.answer(effect);
      if (effect.kind === 'publish') services.publish(effect.event);
    },
  });
  const services: RequestDispatcher = new RequestDispatcher({
    machine: world.core,
    listedRoles: () => undefined,
    post: (event) => {
      world.post(event);
      world.advance(1_000);
    },
  });
  onTestFinished(() => services.close());
  world.addAgent('a1');
  world.settle();
  /** `ann` has the role of the simulated agent's offers. */
  const accounts = new Map<string, Partial<Caller>>([
    ['ops', {}],
    ['ann', { roles: [ROLE] }],
    ['bob', { roles: ['b'] }],
  ]);
  const port = await startPort({
    services: () => services,
    accessControl: {
      approver: createApprover({ hasAccounts: true }),
      auditor: undefined,
      authenticate: ({ authorization: principal = '' }) =>
        accounts.has(principal)
          ? { proof: 'token', principal, level: 'operate', ...accounts.get(principal) }
          : new AuthenticationFailure(reject('unauthenticated', 'unknown'), {}),
    },
  });
  return {
    port,
    world,
    services,
    accounts,
    get: (path: string, authorization = 'ann') => port.ask('GET', `/mesoctl/v2/${path}`, undefined, { authorization }),
    /** Makes a change through any API, and returns the JSON of its response. */
    async change(method: string, path: string, body?: object, authorization = 'ann') {
      const { json, status, text } = await port.ask(method, path, body, { authorization });
      if (status >= 300) throw new Error(`${method} ${path}: ${status} ${text}`);
      return json;
    },
    /** Moves the tasks whose ids contain `part` to this state. */
    report(part: string, state: TaskState, message?: string): void {
      for (const id of [...world.cluster.tasks.keys()])
        if (id.includes(part)) world.cluster.update(id, state, { message });
      world.settle();
    },
    untilWaits: (count: number) => until(`${count} requests wait`, () => countWaits(services) === count),
  };
}
