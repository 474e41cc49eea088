/** Nomad side of the launch benchmark: one server without a real client. Jobs are submitted through its HTTP API. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '../../../harness/cluster.mjs';
import { callJson } from '../call-json.js';
import { localNomadSettings } from '../nomad.js';
import { DRIVER, NomadNode, TASK_NAME } from './nomad-node.js';
import { forEachOf, type Trial } from './trial.js';
import { type Launches, TASK } from './work.js';

/** C1M ran service jobs. Nomad scores log2(nodes) nodes per service task, and two per batch task. */
type JobType = 'batch' | 'service';

interface ListedJob {
  readonly JobSummary: { readonly Summary: { readonly group: { readonly Running: number } } };
}

export async function launchOnNomad(trial: Trial, type: JobType): Promise<Launches> {
  const { directory, work } = trial;
  const [http = 0, rpc = 0, serf = 0] = await freePorts(3);
  const path = join(directory, 'nomad.hcl');
  writeFileSync(path, settingsOf(directory, { http, rpc, serf }));
  trial.start('nomad', ['agent', '-config', path]);
  const ask = <Answer>(route: string, body?: object) =>
    callJson<Answer>(body === undefined ? 'GET' : 'POST', `http://127.0.0.1:${http}${route}`, body);
  // The leader generates the signing key after its election and admits no node before that.
  const hasKey = async () =>
    (await ask<{ readonly keys: readonly object[] }>('/.well-known/jwks.json')).keys.length > 0;
  await trial.until('Nomad has a key to sign with', () => hasKey().catch(() => false));
  await forEachOf(work.nodes, (at) => new NomadNode(trial, rpc).join(`node-${at}`));
  return trial.measure(
    () => forEachOf(work.jobs, (at) => ask('/v1/jobs', { Job: jobOf(`job-${at}`, type, work.tasksPerJob) })),
    async () =>
      (await ask<ListedJob[]>('/v1/jobs')).reduce((sum, job) => sum + job.JobSummary.Summary.group.Running, 0),
  );
}

function jobOf(id: string, type: JobType, count: number): object {
  const task = {
    Name: TASK_NAME,
    Driver: DRIVER,
    Config: { command: 'sleep', args: ['infinity'] },
    Resources: { CPU: TASK.cpu, MemoryMB: TASK.memoryMb },
  };
  // Disable deployments, which track each task's health, because the other systems do no such work.
  const update = type === 'service' ? { MaxParallel: 0 } : undefined;
  return { ID: id, Type: type, TaskGroups: [{ Name: 'group', Count: count, Update: update, Tasks: [task] }] };
}

function settingsOf(directory: string, ports: Readonly<Record<'http' | 'rpc' | 'serf', number>>): string {
  return `
    ${localNomadSettings(directory)}
    name      = "bench"
    log_level = "WARN"
    ports {
      http = ${ports.http}
      rpc  = ${ports.rpc}
      serf = ${ports.serf}
    }
    # All nodes come from one address.
    limits {
      http_max_conns_per_client = 0
      rpc_max_conns_per_client  = 0
    }
    # It has a scheduler for each core by default.
    server {
      enabled          = true
      bootstrap_expect = 1
      # No node is given up because the machine is busy.
      heartbeat_grace = "1h"
      # Scoring a node costs by the tasks on it: this takes a quarter less CPU time than packing them.
      default_scheduler_config { scheduler_algorithm = "spread" }
      # Nobody listens to events; the list of free pages is not written with each entry of the log.
      enable_event_broker = false
      raft_boltdb { no_freelist_sync = true }
      # Nodes need no token to join, and there is no warning for each.
      client_introduction { enforcement = "none" }
    }
  `;
}
