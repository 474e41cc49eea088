/** Loads seccomp profiles from a directory at each launch, so that edits apply to the next launch. */
import { readFileSync, statSync } from 'node:fs';
import { release } from 'node:os';
import { join } from 'node:path';
import { getErrorMessage, MesoError } from '../../base/error.js';
import { ALL_CAPABILITIES } from '../../wire/capability-sets.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { compileFilter, type SeccompTarget } from './filter.js';
import { parseProfile, type SeccompProfile } from './profile.js';
import { readSystemCallNumbers } from './system-calls.js';
import { TEAM_PROFILE } from './team-profile.js';

export interface SeccompSettings {
  /** The profile directory, if any. */
  readonly seccompConfigDir?: string | undefined;
  /** The default profile. Undefined means no filter. */
  readonly seccompProfileName?: string | undefined;
}

type FilterFor = (bounding: bigint) => Buffer;

const MAX_CACHED_FILTERS = 100;

const MACHINES: Readonly<Record<string, Omit<SeccompTarget, 'calls' | 'kernel'>>> = {
  x64: { architecture: 0xc000_003e, architectureNames: ['amd64', 'x86_64'], foreignFrom: 0x4000_0000 },
  arm64: { architecture: 0xc000_00b7, architectureNames: ['arm64', 'aarch64'] },
};

export class SeccompProfiles {
  readonly #settings: SeccompSettings;
  readonly #machine: SeccompTarget;
  readonly #read = new Map<string, { readonly text: string; readonly filterFor: FilterFor }>();
  readonly #teamFilter = this.#filterOf('of teams', TEAM_PROFILE);

  private constructor(settings: SeccompSettings, machine: SeccompTarget) {
    this.#settings = settings;
    this.#machine = machine;
  }

  /** Throws if the default profile is unusable, so that the agent fails at startup instead of at a launch. */
  static async open(settings: SeccompSettings, supervisorPath: string): Promise<SeccompProfiles> {
    const { seccompConfigDir: directory } = settings;
    if (directory !== undefined && statSync(directory, { throwIfNoEntry: false })?.isDirectory() !== true)
      throw new MesoError('BAD_INPUT', `--seccomp-config-dir: ${directory} is not a directory`);
    const machine = MACHINES[process.arch];
    if (machine === undefined)
      throw new MesoError('ISOLATION_MISSING', `linux/seccomp does not support the ${process.arch} architecture`);
    const [major = 0, minor = 0] = release().split('.').map(Number.parseFloat);
    const calls = await readSystemCallNumbers(supervisorPath);
    const profiles = new SeccompProfiles(settings, { ...machine, kernel: [major, minor], calls });
    try {
      profiles.findFor(undefined)?.(ALL_CAPABILITIES);
    } catch (error) {
      throw new MesoError('BAD_INPUT', `--seccomp-profile-name: ${getErrorMessage(error)}`, { cause: error });
    }
    return profiles;
  }

  /** Returns the filter compiler for a container, or undefined if it is unconfined. Throws LAUNCH_FAILED. */
  findFor(requested: mesos.SeccompInfo | undefined): FilterFor | undefined {
    const { profile_name: name, unconfined } = requested ?? {};
    if (unconfined === true && name !== undefined)
      throw launchFailed("Only one of 'profile_name' or 'unconfined' is allowed in linux_info.seccomp");
    if (unconfined === true) return undefined;
    if (requested !== undefined && name === undefined) throw launchFailed('Missing Seccomp profile name');
    const chosen = name ?? this.#settings.seccompProfileName;
    return chosen === undefined ? undefined : this.#find(chosen);
  }

  /** Returns the filter compiler for a team's named profile, or for the built-in one. Throws LAUNCH_FAILED. */
  findForTeam(name: string | undefined): FilterFor {
    return name === undefined ? this.#teamFilter : this.#find(name);
  }

  #find(name: string): FilterFor {
    const directory = this.#settings.seccompConfigDir;
    if (directory === undefined) throw launchFailed('this agent has no seccomp profiles (--seccomp-config-dir)');
    if (name === '' || name.startsWith('.') || /[/\0]/.test(name))
      throw launchFailed(`${JSON.stringify(name)} is not the name of a file in --seccomp-config-dir`);
    try {
      // Read synchronously: for a small file in the page cache, the thread pool costs more than the read.
      const text = readFileSync(join(directory, name), 'utf8');
      const known = this.#read.get(name);
      if (known?.text === text) return known.filterFor;
      const filterFor = this.#filterOf(name, parseProfile(text));
      this.#read.set(name, { text, filterFor });
      return filterFor;
    } catch (error) {
      throw launchFailed(`cannot load the seccomp profile ${name}: ${getErrorMessage(error)}`, error);
    }
  }

  /** Caches compiled filters by bounding set, which most containers share. */
  #filterOf(name: string, profile: SeccompProfile): FilterFor {
    const made = new Map<bigint, Buffer>();
    return (bounding) => {
      const filter = made.get(bounding) ?? compileNamed(name, () => compileFilter(profile, this.#machine, bounding));
      // Limit the cache, because tasks can request arbitrary sets.
      if (made.size === MAX_CACHED_FILTERS) made.clear();
      made.set(bounding, filter);
      return filter;
    };
  }
}

function compileNamed(name: string, compile: () => Buffer): Buffer {
  try {
    return compile();
  } catch (error) {
    throw launchFailed(`cannot load the seccomp profile ${name}: ${getErrorMessage(error)}`, error);
  }
}

function launchFailed(why: string, cause?: unknown): MesoError {
  return new MesoError('LAUNCH_FAILED', why, { cause });
}
