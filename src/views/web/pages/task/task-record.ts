/** Types for the fields of `mesoctl task show --json` that the task page uses. Times are RFC 3339. */
import type { TaskState } from '../../../../wire/gen/mesos.js';
import type { Amounts } from '../../protocol.js';

export interface TaskRecord {
  readonly id: string;
  readonly framework_id: string;
  readonly framework_name: string;
  readonly name: string;
  readonly role: string | null;
  readonly state: TaskState;
  readonly since: string | null;
  readonly launched_at: string | null;
  readonly agent_id: string | null;
  readonly hostname: string | null;
  readonly executor_id: string | null;
  readonly resources: Amounts;
  /** The task's resource limits. Null if they equal `resources`. */
  readonly limits: Partial<Amounts> | null;
  readonly reason: string | null;
  readonly source: string | null;
  readonly message: string | null;
  readonly healthy: boolean | null;
  readonly ip: string | null;
  readonly ports: readonly number[];
  readonly networks: readonly string[];
  readonly published: readonly { readonly host_port: number; readonly container_port: number }[];
}

/** Additional task fields, fetched from the master when the page opens and after each state change. */
export interface TaskDetail {
  readonly user: string | null;
  readonly labels: readonly { readonly key: string; readonly value: string | null }[];
  /** The task's status updates, oldest first. */
  readonly statuses: readonly TaskStatus[];
}

export interface TaskStatus {
  readonly state: TaskState;
  readonly time: string | null;
  readonly source: string | null;
  readonly reason: string | null;
  readonly message: string | null;
  readonly healthy: boolean | null;
}
