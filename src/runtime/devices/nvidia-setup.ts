/** Initializes the NVIDIA driver after a boot. It is separate from nvidia.ts, which client commands load without the supervisor. */
import { runCommand } from '../process/run-command.js';
import { findNvidiaDriver, type NvidiaDriver, requireNvidiaDriver } from './nvidia.js';

/**
 * The driver loads its modules and creates its nodes only on first use. nvidia-smi does that for the GPUs, and
 * nvidia-modprobe for unified memory.
 */
const SETUP_COMMANDS = [
  ['nvidia-smi', '-L'],
  ['nvidia-modprobe', '-u', '-c', '0'],
] as const;
const SETUP_TIMEOUT_MS = 120_000;

/** Like `requireNvidiaDriver`, but first runs NVIDIA's tools if the driver is not ready. */
export async function initializeNvidiaDriver(indexes?: readonly number[]): Promise<NvidiaDriver> {
  for (const [program, ...args] of SETUP_COMMANDS) {
    const driver = findNvidiaDriver('/', indexes);
    if (!('missing' in driver) || driver.isTemporary !== true) break;
    // If a tool is missing or fails, the check below names what is still missing and the remedy.
    await runCommand(program, args, { timeoutMs: SETUP_TIMEOUT_MS }).catch(() => undefined);
  }
  return requireNvidiaDriver(indexes);
}
