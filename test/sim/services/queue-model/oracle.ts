/**
 * What the manual entitles a waiting run to, computed from the agents' tasks. It makes no plan and shares no code with
 * the planner: a launch is harmless only if it is so wherever the work ahead goes. Pure; times are seconds.
 */
import type { Machine, Task } from './lab.js';
import { GRACE_SECONDS, type Job, type Policy, type Size } from './scenario.js';

export interface Waiting {
  readonly job: Job;
  /** The number of its tasks or gangs that have not started. */
  readonly count: number;
}

export interface Snapshot {
  readonly now: number;
  readonly policy: Policy;
  readonly tasks: readonly Task[];
  /** The tasks that died with their agent. They count against limits until the scheduler knows. */
  readonly lost: readonly Task[];
  readonly machines: readonly Machine[];
  /** The machines that accept tasks. */
  readonly usable: readonly Machine[];
}

export const RESOURCES = ['cpus', 'gpus'] as const;
/** The time that the scheduler allows for a launch. */
const LAUNCH_SECONDS = 5;

export function sumOf<Item>(items: readonly Item[], amountOf: (item: Item) => number): number {
  return items.reduce((sum, item) => sum + amountOf(item), 0);
}

export function limitOf({ limit, role }: Job, { maxLimit }: Policy): number {
  return limit ?? (role === 'a' ? maxLimit : undefined) ?? Infinity;
}

function durationOf(job: Job, policy: Policy): number {
  return limitOf(job, policy) + GRACE_SECONDS + LAUNCH_SECONDS;
}

export function mustBeRefused(
  job: Job,
  { accountLimit, maxLimit = Infinity, maxPriority = Infinity }: Policy,
): boolean {
  const isTooLarge = RESOURCES.some((name) => job[name] * (job.nodes ?? 1) > (accountLimit?.[name] ?? Infinity));
  return job.role === 'a' && (isTooLarge || job.priority > maxPriority || (job.limit ?? 0) > maxLimit);
}

/** Returns the machines that the job may use. Without GPUs, it takes more than half of a GPU agent only if it must. */
export function machinesFor(job: Job, machines: readonly Machine[]): readonly Machine[] {
  const large = machines.filter((one) => (job.rack ?? one.rack) === one.rack && holds(one, [job]));
  const spared = large.filter(({ cpus, gpus }) => job.gpus > 0 || gpus === 0 || job.cpus <= cpus / 2);
  return [spared, large].find(({ length }) => length >= (job.nodes ?? 1)) ?? [];
}

/** Whether the job could ever be on the machine, as it may be while others are out of service. */
function mayUse(job: Job, machine: Machine, { machines }: Snapshot): boolean {
  return machinesFor(job, machines).length > 0 && (job.rack ?? machine.rack) === machine.rack && holds(machine, [job]);
}

/** Whether another role runs on, or waits for, a machine that the job could use. */
export function hasRivalRole(job: Job, waiting: readonly Waiting[], snapshot: Snapshot): boolean {
  const { lost, machines, tasks } = snapshot;
  const isWanted = (machine: Machine) =>
    [...tasks, ...lost].some((task) => task.machine === machine && task.job.role !== job.role) ||
    waiting.some((other) => other.job.role !== job.role && mayUse(other.job, machine, snapshot));
  return machines.some((machine) => isWanted(machine) && mayUse(job, machine, snapshot));
}

/** Whether the job must not start on the machine now, because maintenance begins within its time limit. */
export function wouldOutlast(job: Job, { unavailableAt }: Machine, { now, policy }: Pick<Snapshot, 'now' | 'policy'>) {
  const end = now + limitOf(job, policy);
  return !job.preemptible && end < Infinity && end >= (unavailableAt ?? Infinity);
}

export function holds(machine: Size, loads: readonly Size[]): boolean {
  return RESOURCES.every((name) => sumOf(loads, (load) => load[name]) <= machine[name]);
}

/** Whether `added` fit beside `present`. If one has no GPUs, half of the CPUs must stay with the GPUs. */
function fits(machine: Size, present: readonly Size[], added: readonly Size[]): boolean {
  const [all, half] = [[...present, ...added], machine.cpus / 2];
  if (!holds(machine, all)) return false;
  if (machine.gpus === 0 || all.length === 1 || added.every(({ gpus }) => gpus > 0)) return true;
  return sumOf(all, ({ cpus, gpus }) => Math.max(0, cpus - (half * gpus) / machine.gpus)) <= half;
}

/** Whether the limits and the other role's guarantee leave enough for the job, even if all of `ahead` starts first. */
export function isWithinLimits(
  job: Job,
  ahead: readonly Waiting[],
  { lost, policy, tasks, usable }: Snapshot,
): boolean {
  const allows = (limit: Partial<Size> | undefined, counts: (other: Job) => boolean) =>
    RESOURCES.every((name) => {
      const amountOf = (other: Job) => (counts(other) ? other[name] : 0);
      const wanted = sumOf(
        [{ job, count: 1 }, ...ahead],
        (one) => amountOf(one.job) * one.count * (one.job.nodes ?? 1),
      );
      return (
        amountOf(job) === 0 ||
        wanted + sumOf([...tasks, ...lost], (task) => amountOf(task.job)) <= (limit?.[name] ?? Infinity)
      );
    });
  const unguaranteed = policy.guarantee && sumOf(usable, ({ gpus }) => gpus) - policy.guarantee;
  return (
    allows(policy.roleLimit, ({ role }) => role === 'a') &&
    allows(policy.accountLimit, ({ account, role }) => role === 'a' && account === job.account) &&
    allows({ gpus: unguaranteed ?? Infinity }, ({ role }) => role !== 'b')
  );
}

/** Returns the machines on which the job could start now without delaying any of `ahead`. */
export function findHarmlessMachines(job: Job, ahead: readonly Waiting[], snapshot: Snapshot): readonly Machine[] {
  const { machines, now, policy, tasks, usable } = snapshot;
  // A task without a limit may end at any time. So may one that can be preempted, or that has used time in earlier attempts.
  const soonestEndOf = ({ isDying, job: other, launchedAt }: Task) =>
    isDying || other.preemptible || other.retries || limitOf(other, policy) === Infinity
      ? now
      : launchedAt + limitOf(other, policy);
  const soonestOn = (other: Job, one: Machine) =>
    mayUse(other, one, snapshot)
      ? firstTime(one, snapshot, soonestEndOf, (left) => holds(one, [...left, other]))
      : Infinity;
  return machinesFor(job, machines).filter((machine) => {
    const present = tasks.filter((task) => task.machine === machine);
    if (
      !usable.includes(machine) ||
      wouldOutlast(job, machine, snapshot) ||
      !fits(
        machine,
        present.map((task) => task.job),
        [job],
      )
    )
      return false;
    const rivals = ahead.filter((other) => mayUse(other.job, machine, snapshot));
    // The master holds an agent for one role, and offers none of it to the others.
    if (rivals.some((other) => other.job.role !== job.role)) return false;
    const startOf = ({ job: other }: Waiting) =>
      Math.max(
        soonestOn(other, machine),
        nthSmallest(
          machines.map((one) => soonestOn(other, one)),
          other.nodes,
        ),
      );
    const meeting = rivals.filter((other) => startOf(other) < now + durationOf(job, policy));
    if (meeting.length === 0) return true;
    // It may also use what all of them together leave.
    const first = Math.min(...meeting.map(startOf));
    const staying = present.filter((task) => task.launchedAt + durationOf(task.job, policy) > first);
    const coming = meeting.flatMap((other) => Array<Job>(other.count).fill(other.job));
    return fits(
      machine,
      staying.map((task) => task.job),
      [job, ...coming],
    );
  });
}

/** Returns when the time limits of the running tasks make room for the job, if nothing else starts. */
export function latestStartOf(job: Job, snapshot: Snapshot): number {
  const endOf = (task: Task) => task.launchedAt + durationOf(task.job, snapshot.policy);
  const machines = machinesFor(job, snapshot.machines).filter((one) => snapshot.usable.includes(one));
  return nthSmallest(
    machines.map((one) => firstTime(one, snapshot, endOf, (left) => fits(one, left, [job]))),
    job.nodes,
  );
}

/** Returns the first time at which the machine's remaining tasks pass the test. */
function firstTime(
  machine: Machine,
  { now, tasks }: Snapshot,
  endOf: (task: Task) => number,
  passes: (left: readonly Job[]) => boolean,
): number {
  const own = tasks.filter((task) => task.machine === machine);
  const times = [now, ...own.map(endOf)].filter((at) =>
    passes(own.flatMap((task) => (endOf(task) > at ? task.job : []))),
  );
  return Math.max(now, Math.min(...times));
}

function nthSmallest(times: number[], n = 1): number {
  return times.sort((a, b) => a - b || 0)[n - 1] ?? Infinity;
}
