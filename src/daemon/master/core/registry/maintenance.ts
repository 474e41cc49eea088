/**
 * Changes the maintenance schedule and machine modes. Changes are validated sequentially, persisted, and then applied
 * to the agents incrementally. See src/wire/proto/DESIGN.md#maintenance.
 */
import { type Rejection, reject } from '../../../../base/rejection.js';
import type * as registry from '../../../../wire/gen/mesoctl-registry.js';
import { applyMaintenanceMode } from '../agents/machine-mode.js';
import {
  type MaintenancePlan,
  withMaintenanceStarted,
  withMaintenanceStopped,
  withSchedule,
} from '../model/maintenance-plan.js';
import type { RequestId } from '../protocol.js';
import type { Context } from '../step/context.js';
import type { Precondition } from './preconditions.js';
import { enqueueRegistryChange } from './queued-change.js';

export type MaintenanceOperation = Pick<
  registry.Operation,
  'update_schedule' | 'start_maintenance' | 'stop_maintenance'
>;

export function changeMaintenance(
  context: Context,
  requestId: RequestId,
  operation: MaintenanceOperation,
  precondition?: Precondition,
): void {
  let plan: MaintenancePlan | string;
  enqueueRegistryChange(context, requestId, {
    queueKey: 'maintenance',
    of: 'the maintenance schedule',
    operation,
    precondition,
    validate: () => {
      plan = planAfter(context, operation);
      return typeof plan === 'string' ? { status: 400, rejection: reject('invalid', plan) } : undefined;
    },
    apply: () => {
      if (typeof plan !== 'string') apply(context, plan);
    },
  });
}

/** Returns the error with which the change would be rejected now. */
export function validateMaintenanceChange(context: Context, operation: MaintenanceOperation): Rejection | undefined {
  const plan = planAfter(context, operation);
  return typeof plan === 'string' ? reject('invalid', plan) : undefined;
}

/** Returns the plan that results from the operation, or an error message. */
function planAfter({ state }: Context, operation: MaintenanceOperation): MaintenancePlan | string {
  const plan = { machines: state.machines, schedule: state.maintenanceSchedule };
  const { update_schedule: update, start_maintenance: start, stop_maintenance: stop } = operation;
  if (update !== undefined) return withSchedule(plan, update.schedule);
  if (start !== undefined) return withMaintenanceStarted(plan, start.machine_ids ?? []);
  return withMaintenanceStopped(plan, stop?.machine_ids ?? []);
}

function apply(context: Context, { machines, schedule }: MaintenancePlan): void {
  const { state } = context;
  for (const key of [...state.machines.keys()]) if (!machines.has(key)) state.machines.delete(key);
  for (const [key, info] of machines) state.machines.set(key, info);
  state.maintenanceSchedule = schedule;
  const down = [...machines.values()].filter(({ mode }) => mode === 'DOWN').length;
  context.outbox.log('info', 'maintenance changed', { draining: machines.size - down, down });
  context.work.add(applyToAgents(context));
}

function* applyToAgents(context: Context): Generator<void, void> {
  const { agents } = context.state;
  for (const agent of [...agents.values()]) {
    if (agents.get(agent.id) === agent) applyMaintenanceMode(context, agent);
    yield;
  }
}
