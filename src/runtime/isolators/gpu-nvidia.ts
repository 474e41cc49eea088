/**
 * gpu/nvidia: gives a container access to only its allocated GPUs. A container nested in a running one shares the
 * parent's. Unlike in Mesos, every image gets the driver files regardless of its labels.
 */
import { basename } from 'node:path';
import type { ContainerSpec } from '../containerizer.js';
import type { MachineDevice } from '../devices/allowed-devices.js';
import type { GpuAllocator } from '../devices/gpu-allocator.js';
import type { Gpu, NvidiaDriver } from '../devices/nvidia.js';
import { driverVariables } from '../devices/nvidia-files.js';
import type { MountStep } from '../launcher/launch-plan.js';
import { MS_BIND, MS_NOEXEC, MS_NOSUID } from './clone-flags.js';
import { type Isolator, isolator, type LaunchContribution } from './isolator.js';

export interface GpuSettings {
  readonly control: NvidiaDriver['control'];
  readonly shares: GpuAllocator;
  /** The files of the driver, for containers with an image. */
  readonly driverMounts: readonly MountStep[];
}

export function gpuNvidia(settings: GpuSettings | undefined): Isolator {
  return isolator('gpu/nvidia', {
    async prepare(spec) {
      const gpus = settings === undefined ? [] : await gpusFor(spec, settings.shares);
      return settings === undefined || gpus.length === 0 ? {} : contributionOf(spec, gpus, settings);
    },
    cleanup: async (containerId) => settings?.shares.giveBack(containerId),
  });
}

async function gpusFor(
  { containerId, requests, within }: ContainerSpec,
  shares: GpuAllocator,
): Promise<readonly Gpu[]> {
  if (within !== undefined && within.size === undefined) return shares.find(within.containerId);
  const { gpus = 0 } = requests;
  return gpus === 0 ? [] : shares.take(containerId, gpus);
}

function contributionOf(
  { environment, root }: ContainerSpec,
  gpus: readonly Gpu[],
  { control, driverMounts }: GpuSettings,
): LaunchContribution {
  const devices = [...control, ...gpus.map(({ device }) => device)];
  const visible = { NVIDIA_VISIBLE_DEVICES: gpus.map(({ uuid }) => uuid).join(',') };
  const deviceRules = devices.map(({ rule }) => rule);
  if (root === undefined) return { deviceRules, environment: visible };
  return {
    deviceRules,
    environment: { ...(driverMounts.length === 0 ? {} : driverVariables(environment)), ...visible },
    mounts: [...devices.map(mountOf), ...driverMounts],
  };
}

function mountOf({ path }: MachineDevice): MountStep {
  return { source: path, target: `/dev/${basename(path)}`, type: '', flags: MS_BIND | MS_NOSUID | MS_NOEXEC, data: '' };
}
