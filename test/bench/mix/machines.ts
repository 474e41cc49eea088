/** The agents of the mix: racks of 40 in three zones, four sizes, and GPUs of two models in every twentieth agent. */
import type { EmulatedMachine } from '../../../src/daemon/emulator/emulated-agent.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { scalar } from '../emulator.js';

export const RACK_SIZE = 40;
export const MB_PER_CPU = 4096;
export const GPU_MODELS = ['a100', 't4'];
const CPUS = [16, 32, 64, 96];
export const MEAN_CPUS = CPUS.reduce((sum, cpus) => sum + cpus) / CPUS.length;
const GPUS = { everyAgents: 20, count: 8 };
export const MEAN_GPUS = GPUS.count / GPUS.everyAgents;
const PORTS: mesos.Resource = { name: 'ports', type: 'RANGES', ranges: { range: [{ begin: 31_000, end: 32_000 }] } };

export function domainOf(zone: number): mesos.DomainInfo {
  return { fault_domain: { region: { name: 'region' }, zone: { name: `zone${zone}` } } };
}

/** Describes an agent. Numbers start at 1. */
export function machineOf(number: number): EmulatedMachine {
  const rack = Math.floor((number - 1) / RACK_SIZE);
  const cpus = CPUS[(number - 1) % CPUS.length] ?? 0;
  const gpu = number % GPUS.everyAgents === 0 ? GPU_MODELS[(number / GPUS.everyAgents) % GPU_MODELS.length] : undefined;
  const resources = [scalar('cpus', cpus), scalar('mem', cpus * MB_PER_CPU), scalar('disk', 1_000_000), PORTS];
  return {
    address: `127.${1 + (number >> 16)}.${(number >> 8) & 255}.${number & 255}`,
    resources: gpu ? [...resources, scalar('gpus', GPUS.count)] : resources,
    attributes: Object.entries({ rack: `rack${rack}`, ...(gpu && { gpu }) }).map(([name, value]) => ({
      name,
      type: 'TEXT',
      text: { value },
    })),
    domain: domainOf(rack % 3),
  };
}
