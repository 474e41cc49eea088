/** The native API in front of the real dispatcher and core, with one simulated agent, accounts and secrets, in virtual time. */
import { onTestFinished, vi } from 'vitest';
import { seededRandom } from '../../../../src/base/random.js';
import { reject } from '../../../../src/base/rejection.js';
import { systemClock } from '../../../../src/base/system/clock.js';
import { Auditor } from '../../../../src/http/audit/auditor.js';
import { AuthenticationFailure } from '../../../../src/http/auth/authenticator.js';
import type { Caller } from '../../../../src/security/caller.js';
import type { Acls } from '../../../../src/security/rules/acls.js';
import { createApprover } from '../../../../src/security/rules/create-approver.js';
import { JobScheduler } from '../../../../src/services/jobs/job-scheduler.js';
import { FeatureGate } from '../../../../src/services/shell/feature-gate.js';
import { RequestDispatcher, type RequestDispatcherOptions } from '../../../../src/services/shell/request-dispatcher.js';
import { nextDue } from '../../../../src/services/spec/schedule/next-due.js';
import type { SecretInfo } from '../../../../src/wire/gen/mesoctl-secrets.js';
import type { Offer_Operation, TaskState } from '../../../../src/wire/gen/mesos.js';
import { archiveOptions } from '../../../sim/services/job-simulation.js';
import { ROLE } from '../../../sim/services/reserving-cluster.js';
import { ResidentSimulation } from '../../../sim/services/resident-simulation.js';
import { startPort } from './fixture.js';

export const WEB = { kind: 'app', name: 'shop/web', cmd: './serve', role: ROLE };
export const REPORT = { kind: 'job', name: 'shop/report', cmd: './report', role: ROLE };

const ACCOUNTS: Readonly<Record<string, Partial<Caller>>> = {
  ops: { level: 'admin' },
  ann: { level: 'operate', roles: [ROLE] },
  bob: { level: 'operate', roles: ['other'] },
  vic: { level: 'view' },
};

export async function startNativePort({
  acls,
  ...options
}: Partial<RequestDispatcherOptions> & { readonly acls?: Acls } = {}) {
  const operations: Offer_Operation[] = [];
  const world = new ResidentSimulation({
    jobs: () => new JobScheduler({ random: seededRandom(1), nextDue, archive: archiveOptions() }),
    onEffect: (effect) => {
      if (effect.kind === 'accept') operations.push(...effect.operations);
      if (effect.kind === 'answer' || effect.kind === 'job-answer') void dispatcher.answer(effect);
      if (effect.kind === 'publish') dispatcher.publish(effect.event);
    },
  });
  const machine = {
    get view() {
      return world.core.view;
    },
    get jobs() {
      return world.core.jobs;
    },
  };
  const secrets: SecretInfo[] = [];
  const masters = [{ name: 'm1', features: 1_000 }];
  const dispatcher: RequestDispatcher = new RequestDispatcher({
    machine,
    gate: new FeatureGate({ machine, listMasters: async () => masters }),
    listedRoles: () => undefined,
    listSecrets: async (names) => secrets.filter(({ name }) => names.includes(name)),
    post: (event) => {
      world.post(event);
      world.advance(1_000);
    },
    ...options,
  });
  onTestFinished(() => {
    dispatcher.close();
    vi.useRealTimers();
  });
  world.post({ kind: 'agents', changed: [], gone: [], isWhole: true });
  world.addAgent('a1');
  world.settle();
  const audit: unknown[] = [];
  const accounts = new Map(Object.entries(ACCOUNTS));
  const port = await startPort({
    services: () => dispatcher,
    accessControl: {
      approver: createApprover({ acls, hasAccounts: true }),
      auditor: new Auditor({ clock: systemClock, member: () => 'm1', write: (line) => audit.push(JSON.parse(line)) }),
      authenticate: ({ authorization: principal = '' }) =>
        accounts.has(principal)
          ? { proof: 'token', principal, ...accounts.get(principal) }
          : new AuthenticationFailure(reject('unauthenticated', 'Authentication is required'), {}),
    },
  });
  const as = (authorization: string) => {
    const ask = (method: string, path: string, body?: unknown, headers: Record<string, string> = {}) => {
      vi.setSystemTime(world.unixMs);
      return port.ask(method, `/mesoctl/v2/${path}`, body, { authorization, ...headers });
    };
    return {
      ask,
      plan: (documents: readonly object[], more = {}) => ask('POST', 'plan', { documents, ...more }),
      apply: (documents: readonly object[], more = {}) => ask('POST', 'apply', { documents, ...more }),
      act: (kind: string, name: string, action: string, more = {}) =>
        ask('POST', 'actions', { kind, name, action, ...more }),
    };
  };
  /** Moves every task of the agent whose id starts with `prefix` to this state. */
  const report = (state: TaskState, prefix = '') => {
    for (const id of [...world.cluster.tasks.keys()]) if (id.startsWith(prefix)) world.cluster.update(id, state);
    world.advance(1_000);
  };
  /** Starts the new tasks until the deployments have finished and are proven. */
  const converge = () => {
    for (let round = 0; round < 5; round++) {
      for (const [id, task] of [...world.cluster.tasks])
        if (task.state === 'TASK_STAGING') world.cluster.update(id, 'TASK_RUNNING');
      world.advance(5_000);
    }
  };
  return {
    ...as('ops'),
    accounts,
    as,
    audit,
    converge,
    dispatcher,
    machine,
    masters,
    operations,
    port,
    report,
    secrets,
    world,
  };
}
