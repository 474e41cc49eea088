/** Setup shared by a single emulation and a scale sweep: options, dependencies and master startup. */
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import type { Random } from '../../../base/random.js';
import type { LogLevel } from '../../../base/system/logger.js';
import { SpawnedMasters } from '../../../daemon/emulator/spawned-masters.js';
import { requireLinux } from '../../machine-needs.js';
import type { Console } from '../../shared/output/console.js';
import type { Progress } from '../../shared/output/progress.js';
import { createEmulationCredentials } from './create-credentials.js';
import type { EmulateFlags } from './emulation-plan.js';

export interface EmulateOptions extends EmulateFlags {
  readonly json: boolean;
  readonly quiet: boolean;
  readonly debug: boolean;
}

export interface EmulationSetup {
  readonly console: Console;
  readonly progress: Progress;
  readonly logLevel: LogLevel;
  readonly random: Random;
  /** The process's file descriptor limit. */
  readonly openFiles: number;
  /** Stops the run. It is aborted on a signal, or with a MesoError on failure. */
  readonly shutdown: AbortController;
}

/**
 * The only environment variables that emulation masters inherit, so that settings for a real local master do not apply.
 */
const INHERITED = ['NODE_OPTIONS', 'PATH', 'HOME', 'TZ'];

export async function startMasters(options: EmulateOptions, shutdown: AbortController): Promise<SpawnedMasters> {
  await requireLinux('emulate');
  const inherited = Object.entries(process.env).filter(([name]) => INHERITED.includes(name));
  return SpawnedMasters.start(
    {
      count: options.masters ?? 1,
      parentDir: resolve(options['work-dir'] ?? tmpdir()),
      args: options.masterArgs,
      environment: Object.fromEntries(inherited) as Record<string, string>,
      enroll: options.secured === true ? createEmulationCredentials : undefined,
      measuresHeap: options.ladder !== undefined,
      onEnded: (error) => shutdown.abort(error),
    },
    shutdown.signal,
  );
}
