/** The TypeScript modules that the cases in the guest import. guest.test.ts bundles them. */
export { systemClock } from '../../src/base/system/clock.js';
export { createLogger } from '../../src/base/system/logger.js';
export { ResourceUsageReader } from '../../src/daemon/agent/oversubscription/gauges.js';
export { IoHistory } from '../../src/daemon/agent/usage/io-history.js';
export { MemoryGuard } from '../../src/daemon/agent/usage/memory-guard.js';
export { Cgroup } from '../../src/runtime/cgroups/cgroup.js';
export { applyTotalMemoryLimit } from '../../src/runtime/cgroups/total-memory-limit.js';
export { ProjectQuotas } from '../../src/runtime/disk/project-quotas.js';
export { containerName } from '../../src/runtime/docker/container-config.js';
export { buildResourceUpdate } from '../../src/runtime/docker/container-resources.js';
export { diagnose } from '../../src/runtime/doctor/diagnose.js';
export { readTaskLimits } from '../../src/runtime/fingerprint/machine.js';
export { findStrongestIsolation } from '../../src/runtime/isolators/requirements.js';
export { createLinuxContainerizer } from '../../src/runtime/linux/linux-containerizer.js';
export { DockerEngine } from '../harness/docker-engine.js';
export { makeNvidiaTree, uuidOf } from '../harness/nvidia-tree.js';
export { makeSystemRoot } from '../harness/system-root.js';
