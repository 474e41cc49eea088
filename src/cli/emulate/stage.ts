/** What one emulation and a ladder of them have in common: their flags, their surroundings, and the masters that they start. */
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import type { Random } from '../../base/random.js';
import type { LogLevel } from '../../base/system/logger.js';
import { OwnMasters } from '../../daemon/emulator/own-masters.js';
import type { Console } from '../console.js';
import { needLinux } from '../machine-needs.js';
import type { Progress } from '../progress.js';
import type { EmulateFlags } from './emulation-plan.js';
import { enrol } from './enrol.js';

export interface EmulateOptions extends EmulateFlags {
  readonly json: boolean;
  readonly quiet: boolean;
  readonly debug: boolean;
}

export interface Stage {
  readonly console: Console;
  readonly progress: Progress;
  readonly logLevel: LogLevel;
  readonly random: Random;
  /** How many this process may have. */
  readonly openFiles: number;
  /** Aborted by a signal, or with the MesoError of what has failed. */
  readonly ending: AbortController;
}

/** Settings of this machine's own master are not those of these. */
const INHERITED = ['NODE_OPTIONS', 'PATH', 'HOME', 'TZ'];

export async function startMasters(options: EmulateOptions, ending: AbortController): Promise<OwnMasters> {
  await needLinux('emulate');
  const inherited = Object.entries(process.env).filter(([name]) => INHERITED.includes(name));
  return OwnMasters.start(
    {
      count: options.masters ?? 1,
      parentDir: resolve(options['work-dir'] ?? tmpdir()),
      args: options.masterArgs,
      environment: Object.fromEntries(inherited) as Record<string, string>,
      enrol: options.secured === true ? enrol : undefined,
      areWeighed: options.ladder !== undefined,
      onEnded: (error) => ending.abort(error),
    },
    ending.signal,
  );
}
