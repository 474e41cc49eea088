/** Reads the load of NVIDIA GPUs. Source: nvidia-smi(1), "Selective query options" and "Return value". */
import { MesoError } from '../../base/error.js';
import { runCommand } from '../process/run-command.js';

/** A value is undefined if the GPU does not support it, or is lost. */
export interface GpuReading {
  /** The share of the driver's latest sample period, of up to a second, in which a kernel ran: 0 to 1. */
  readonly utilization: number | undefined;
  readonly memMb: number | undefined;
}

const QUERY = ['--query-gpu=uuid,utilization.gpu,memory.used', '--format=csv,noheader,nounits'];
const TIMEOUT_MS = 10_000;

/**
 * Returns the readings by UUID, because indexes shift when a GPU is lost. A lost GPU makes nvidia-smi fail, and some
 * drivers then list no GPU, so those of `indexes` are queried one by one. Throws if none is listed, and like `runCommand`.
 */
export async function readGpus(
  indexes: readonly number[],
  signal: AbortSignal,
): Promise<ReadonlyMap<string, GpuReading>> {
  const readings = new Map<string, GpuReading>();
  const query = async (...selection: string[]) => {
    const result = await runCommand('nvidia-smi', [...QUERY, ...selection], { timeoutMs: TIMEOUT_MS, signal });
    for (const line of result.stdout.split('\n')) {
      const [uuid = '', percent, memMb] = line.split(',').map((cell) => cell.trim());
      if (uuid.startsWith('GPU-'))
        readings.set(uuid, { utilization: parseCell(percent, 100), memMb: parseCell(memMb) });
    }
    return result;
  };
  const { exitStatus, stderr, stdout } = await query();
  // NVML fails to find a GPU by its UUID if any GPU is lost, but by its index only if that one is.
  if (readings.size === 0) for (const index of indexes) await query(`--id=${index}`);
  if (readings.size > 0) return readings;
  const [reason] = `${stdout}${stderr}`.trim().split('\n', 1);
  throw new MesoError('PROTOCOL', `nvidia-smi listed no GPU (exit status ${exitStatus ?? 'unknown'}): ${reason}`);
}

/** Returns undefined for placeholders such as `[N/A]`, `[Not Supported]` and `[GPU is lost]`. */
function parseCell(cell = '', divisor = 1): number | undefined {
  return /^\d+(\.\d+)?$/.test(cell) ? Number(cell) / divisor : undefined;
}
