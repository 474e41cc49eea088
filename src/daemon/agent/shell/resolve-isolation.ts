/**
 * Resolves `--isolation auto`. The isolators in use are stored next to the checkpoint, so that a restart fails instead
 * of weakening isolation. Versions that stored nothing required the full default set.
 */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { writeDurably } from '../../../base/system/durable-file.js';
import type { Logger } from '../../../base/system/logger.js';
import { chooseIsolation, describeMissingIsolation } from '../../../runtime/isolators/choose-isolation.js';
import { AUTO_ISOLATION, DEFAULT_ISOLATION } from '../../../runtime/isolators/names.js';
import { parseIsolation } from '../../../runtime/isolators/parse-isolation.js';
import { type IsolationProbeResults, probeIsolationSupport } from '../../../runtime/isolators/requirements.js';
import type { AgentConfig } from '../../config/agent-config.js';

const FILE = 'isolation';
const EAGAIN = 11;
const ENOMEM = 12;

export interface IsolationRequest {
  /** The value of --isolation, which may include `auto`. Undefined means `auto`. */
  readonly requested: readonly string[] | undefined;
  readonly cgroupsRoot: string;
  /** The checkpoint directory, which must exist. */
  readonly directory: string;
  /** Whether the checkpoint has an agent record from an earlier start. */
  readonly hasRunBefore: boolean;
  readonly logger: Logger;
}

/** Returns the isolator names for the containerizer. Throws ISOLATION_MISSING. */
export async function resolveAgentIsolation(
  { requested, cgroupsRoot, directory, hasRunBefore, logger }: IsolationRequest,
  runProbe: (options: { readonly cgroupsRoot: string }) => Promise<IsolationProbeResults> = probeIsolationSupport,
): Promise<readonly string[]> {
  if (requested !== undefined && !requested.includes(AUTO_ISOLATION)) return requested;
  const before = readStoredIsolation(directory) ?? (hasRunBefore ? DEFAULT_ISOLATION : []);
  const probe = await runProbe({ cgroupsRoot });
  if (isProbeInconclusive(probe))
    throw new MesoError(
      'OVERLOADED',
      'cannot probe isolation support: the host is low on memory or at its process limit',
    );
  const { isolation, reduced } = chooseIsolation(probe, before);
  if (reduced.length > 0)
    logger.warn(
      {},
      `task isolation is reduced: running without ${describeMissingIsolation(reduced.map(({ isolator }) => isolator))}; run mesoctl doctor for the cause and the fix`,
    );
  const all = parseIsolation(requested ?? [AUTO_ISOLATION], isolation);
  if (isRejection(all)) throw new MesoError('ISOLATION_MISSING', all.message, { suggestions: ['mesoctl doctor'] });
  return all;
}

/** Returns --io-limits if --isolation names cgroups/io. The flag does not apply if only `auto` enables the isolator. */
export function effectiveIoLimits({ ioLimits, isolation = [] }: Pick<AgentConfig, 'ioLimits' | 'isolation'>) {
  const named = parseIsolation(isolation);
  return !isRejection(named) && named.includes('cgroups/io') ? ioLimits : undefined;
}

/** Whether the probes failed for lack of processes or memory. Such transient results must not decide the isolation. */
function isProbeInconclusive({ namespaces }: IsolationProbeResults): boolean {
  return namespaces.size === 0 || [...namespaces.values()].some((errno) => errno === EAGAIN || errno === ENOMEM);
}

function readStoredIsolation(directory: string): readonly string[] | undefined {
  try {
    return readFileSync(join(directory, FILE), 'utf8').trim().split(',');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw new MesoError('DISK', `cannot read the checkpointed isolator list: ${getErrorMessage(error)}`, {
      cause: error,
    });
  }
}

/** Stores the isolators atomically. Call it once they are known to work, before the first task. Throws DISK. */
export async function storeIsolation(directory: string, isolation: readonly string[]): Promise<void> {
  const before = readStoredIsolation(directory);
  if (before?.join() === isolation.join()) return;
  try {
    await writeDurably(join(directory, FILE), `${isolation.join(',')}\n`);
  } catch (error) {
    throw new MesoError('DISK', `cannot checkpoint the isolator list: ${getErrorMessage(error)}`, { cause: error });
  }
}
