/** The real client, HTTP port and core over one simulated agent. The core runs in virtual time, and `Date` follows it. */
import { onTestFinished, vi } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { seededRandom } from '../../../src/base/random.js';
import { InterruptSignalListener } from '../../../src/cli/shared/input/interrupts.js';
import type { ChangeSession } from '../../../src/cli/shared/sessions/change-session.js';
import { type AwaitedChange, waitForChanges } from '../../../src/cli/shared/waiting/wait-for-changes.js';
import type { AppReadRequest } from '../../../src/services/api/native-client.js';
import { ServicesClient } from '../../../src/services/api/services-client.js';
import { JobScheduler } from '../../../src/services/jobs/job-scheduler.js';
import { RequestDispatcher } from '../../../src/services/shell/request-dispatcher.js';
import { nextDue } from '../../../src/services/spec/schedule/next-due.js';
import type { ExplainClient } from '../../../src/views/explain/explanation.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { ROLE } from '../../sim/services/reserving-cluster.js';
import { ResidentSimulation } from '../../sim/services/resident-simulation.js';
import { until } from '../http/fixture.js';
import { startPort } from '../services/http/fixture.js';

/** The --timeout of the waits. It expires only when a test calls `expire`. */
const TIMEOUT_MS = 600_000;
export const QUOTA_MESSAGE = 'the limit is 1 cpu';

const rejectCall = () => Promise.reject(new MesoError('NO_LEADER', 'the fixture has no master'));
/** A wait asks the master in the background why an app is not placed, and continues without an answer. */
const ABSENT_MASTER: ExplainClient = {
  accessToAgent: rejectCall,
  callExtension: rejectCall,
  find: rejectCall,
  why: rejectCall,
};

export type VerdictFixture = Awaited<ReturnType<typeof startVerdictFixture>>;

export async function startVerdictFixture() {
  const leader = { hasQuota: false, isSchedulerActive: true };
  const world = new ResidentSimulation({
    jobs: () => new JobScheduler({ random: seededRandom(1), nextDue }),
    onEffect: (effect) => {
      if (effect.kind === 'answer' || effect.kind === 'job-answer') void dispatcher.answer(effect);
      if (effect.kind === 'publish') dispatcher.publish(effect.event);
      if (effect.kind !== 'claim' || !leader.hasQuota || effect.request === undefined) return;
      const status = { claim: effect.request, state: 'WAITING', reason: 'QUOTA_LIMIT', message: QUOTA_MESSAGE };
      world.post({
        kind: 'claim-result',
        role: effect.role,
        id: effect.id,
        result: { type: 'status', status: status as never },
      });
    },
  });
  const advance = (ms: number) => {
    world.advance(ms);
    vi.setSystemTime(world.unixMs);
  };
  const dispatcher: RequestDispatcher = new RequestDispatcher({
    machine: world.core,
    listedRoles: () => undefined,
    post: (event) => {
      world.post(event);
      advance(1_000);
    },
  });
  const interrupts = new InterruptSignalListener(1);
  const timeout = vi.spyOn(globalThis, 'setTimeout');
  onTestFinished(() => {
    dispatcher.close();
    interrupts.close();
    timeout.mockRestore();
    vi.useRealTimers();
  });
  world.addAgent('a1');
  world.post({
    kind: 'agents',
    changed: [
      { id: 'a1', host: 'a1', isDraining: false, attributes: [], total: { cpus: 4, mem: 4096, disk: 1000, gpus: 0 } },
    ],
    gone: [],
    isWhole: true,
  });
  advance(0);
  const port = await startPort({ services: () => dispatcher });
  const services = new ServicesClient({ address: port.address });

  async function change(method: string, path: string, body?: object) {
    const { json, status, text } = await port.ask(method, path, body);
    if (status >= 300) throw new Error(`${method} ${path}: ${status} ${text}`);
    return json;
  }

  /** Reports this state for every task whose id starts with `prefix` and that is in the state `from`, if given. */
  function report(
    prefix: string,
    state: mesos.TaskState,
    more: Partial<mesos.TaskStatus> = {},
    from?: mesos.TaskState,
  ): void {
    for (const [id, task] of [...world.cluster.tasks])
      if (id.startsWith(prefix) && task.state === (from ?? task.state)) world.cluster.update(id, state, more);
    advance(0);
  }

  return {
    advance,
    change,
    leader,
    report,
    services,
    world,
    /** Creates or updates the app, and returns its version. */
    async put(name: string, app: object = {}): Promise<string> {
      const defaults = { cmd: './serve', cpus: 0.1, role: ROLE };
      return (await change('PUT', `/v2/apps/${name}?force=true`, { ...defaults, ...app })).version;
    },
    /** Starts the app's new tasks, and lets `ms` pass. */
    run(name: string, ms = 0): void {
      report(name, 'TASK_RUNNING', {}, 'TASK_STAGING');
      advance(ms);
    },
    /** Terminates the app's new tasks the given number of times. Each runs first, unless `hasRun` is false. */
    fail(
      name: string,
      times: number,
      { hasRun = true, state = 'TASK_FAILED', ...more }: Partial<mesos.TaskStatus> & { hasRun?: boolean } = {},
    ): void {
      for (let i = 0; i < times; i++) {
        for (const [id, task] of [...world.cluster.tasks]) {
          if (!id.startsWith(name) || task.state !== 'TASK_STAGING') continue;
          if (hasRun) report(id, 'TASK_RUNNING');
          report(id, state, { message: 'Command exited with status 1', ...more });
        }
        advance(3_000);
      }
    },
    /** Starts the wait of a command, and returns once it has ended or has made its second read of every app. */
    async wait(changes: readonly AwaitedChange[]) {
      const lines: string[] = [];
      let [holds, hasEnded] = [0, false];
      const counting = {
        app: services.app.bind(services),
        native: {
          app(request: AppReadRequest, signal: AbortSignal) {
            if (request.waitMs !== 0) holds++;
            if (leader.isSchedulerActive) return services.native.app(request, signal);
            return Promise.reject(new MesoError('NO_LEADER', 'no scheduler is active'));
          },
        },
      };
      const session = {
        cluster: { client: ABSENT_MASTER },
        services: counting,
        console: { printMessage: (line: string) => lines.push(line) },
      };
      const result = waitForChanges(
        { session, interrupts, timeoutMs: TIMEOUT_MS } as unknown as ChangeSession,
        changes,
        {
          onSettled: ({ change: { name }, isPaused }) => void lines.push(`${name}: ${isPaused ? 'paused' : 'done'}`),
        },
      )
        .catch((error) => (error instanceof MesoError ? error : Promise.reject(error)))
        .finally(() => {
          hasEnded = true;
        });
      const [onTimeout] = timeout.mock.calls.findLast(([, ms]) => ms === TIMEOUT_MS) ?? [];
      await until('the wait has read the verdicts', () => hasEnded || holds >= changes.length);
      return {
        lines,
        result,
        holds: () => holds,
        /** Lets --timeout expire, unless the wait has ended. */
        expire() {
          onTimeout?.();
          return result;
        },
      };
    },
  };
}
