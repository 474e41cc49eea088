/** Large runs beside an endless array, while another role's unused guarantee keeps a part of the cluster free. Times are seconds. */
import { expect, it } from 'vitest';
import { describeWaitReason } from '../../../src/services/api/messages/queue-messages.js';
import { Lab, PRODUCT } from './queue-model/lab.js';
import type { Job } from './queue-model/scenario.js';

const ARRAY_SECONDS = 40;
const ignore = () => {};

/** Returns agents with 4 CPUs each, of which 4 in all are guaranteed to an idle role. */
function createLab(agents: number, requestsOffers = false): Lab {
  const observer = { launched: ignore, preempted: ignore, ended: ignore, machineChanged: ignore };
  const lab = new Lab({ agents: Array(agents).fill({ cpus: 4, gpus: 0 }), requestsOffers }, observer, PRODUCT);
  const quotas = [{ role: 'idle', guarantees: { cpus: { value: 4 } } }];
  lab.harness.operatorCall({ type: 'UPDATE_QUOTA', update_quota: { force: true, quota_configs: quotas } });
  lab.world.post({ kind: 'quotas', quotas });
  return lab;
}

function submit(lab: Lab, id: string, job: Partial<Job> & Pick<Job, 'cpus'>): void {
  lab.submit({ do: 'submit', id, account: 'ann', role: 'ml', priority: 50, gpus: 0, mem: 32, seconds: 30, ...job });
}

function countTasks(lab: Lab, id: string): number {
  return [...lab.tasks.values()].filter(({ job }) => job.id === id).length;
}

/** Lets up to `seconds` pass, until the job has a task. */
function awaitStart(lab: Lab, id: string, seconds: number): void {
  for (const end = lab.now + seconds; lab.now < end && countTasks(lab, id) === 0;) lab.advanceTo(lab.now + 1);
}

const CASES = [
  { name: 'a gang on two agents', agents: 2, job: { cpus: 2, nodes: 2 } },
  { name: 'a gang on three agents', agents: 3, job: { cpus: 2, nodes: 3 } },
  { name: 'a run of 3 CPUs in the same role', agents: 2, job: { cpus: 3 } },
  { name: 'a run of 3 CPUs in another role', agents: 2, job: { cpus: 3, role: 'other' } },
].flatMap((one) =>
  [undefined, 4 * ARRAY_SECONDS].flatMap((limit) => [false, true].map((requests) => ({ ...one, limit, requests }))),
);

it.for(CASES)('starts $name beside an array (time limit $limit, requests $requests)', (scenario) => {
  const { agents, job, limit, requests } = scenario;
  const lab = createLab(agents, requests);
  submit(lab, 'array', { cpus: 0.5, seconds: ARRAY_SECONDS, limit, indexes: 100_000, maxActive: 8 * agents + 4 });
  lab.advanceTo(15);
  expect(countTasks(lab, 'array')).toBe(8 * (agents - 1));
  submit(lab, 'large', { ...job, limit: 60, priority: 60 });
  awaitStart(lab, 'large', 2 * ARRAY_SECONDS);
  expect(countTasks(lab, 'large')).toBe(job.nodes ?? 1);
});

it.for([
  { name: 'exceeds what the guarantee leaves', busyCpus: 0, job: { cpus: 3, nodes: 2 } },
  { name: 'needs what another run uses of the rest', busyCpus: 2, job: { cpus: 3 } },
])('names the guarantee if a run $name', ({ busyCpus, job }) => {
  const lab = createLab(2);
  if (busyCpus > 0) submit(lab, 'busy', { cpus: busyCpus, seconds: 1_000 });
  lab.advanceTo(5);
  submit(lab, 'large', job);
  awaitStart(lab, 'large', 60);
  const waiting = lab.world.core.jobs.queue.list();
  expect(waiting.map(describeWaitReason)).toEqual([expect.stringContaining('guarantees of other roles')]);
  expect(waiting[0]?.estimatedStartAt).toBeUndefined();
});

it('lets a preemptible run borrow the guarantee while an ordinary run waits for the rest', () => {
  const lab = createLab(2);
  submit(lab, 'busy', { cpus: 2, seconds: 1_000 });
  submit(lab, 'large', { cpus: 3 });
  lab.advanceTo(20);
  submit(lab, 'borrower', { cpus: 2, preemptible: true });
  awaitStart(lab, 'borrower', 20);
  expect(countTasks(lab, 'borrower')).toBe(1);
});
