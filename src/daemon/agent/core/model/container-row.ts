/** Converts between the containerizer's recovery record and its checkpoint row. */
import type { ContainerCheckpoint } from '../../../../runtime/containerizer.js';
import { findContainerizerName } from '../../../../runtime/containerizer-names.js';
import type * as checkpoint from '../../../../wire/gen/mesoctl-checkpoint.js';

export function toContainerRow(container: ContainerCheckpoint): checkpoint.Container {
  return {
    container_id: { value: container.containerId },
    supervisor_pid: container.supervisorPid,
    supervisor_start_ticks: container.supervisorStartTicks,
    boot_id: container.bootId,
    init_pid: container.initPid,
    cgroup: container.cgroup,
    runtime_dir: container.runtimeDir,
    sandbox_dir: container.sandboxDir,
    containerizer: container.containerizer,
  };
}

export function fromContainerRow(row: checkpoint.Container): ContainerCheckpoint {
  return {
    containerId: row.container_id.value,
    supervisorPid: row.supervisor_pid,
    supervisorStartTicks: Number(row.supervisor_start_ticks),
    bootId: row.boot_id,
    initPid: row.init_pid,
    cgroup: row.cgroup,
    runtimeDir: row.runtime_dir,
    sandboxDir: row.sandbox_dir,
    containerizer: findContainerizerName(row.containerizer),
  };
}
