/** Formats a launch failure as the operation, its object and the errno. The stages are those of supervisor/protocol.h. */
import { getSystemErrorMap } from 'node:util';
import { MesoError } from '../../base/error.js';
import type { LaunchFailure } from './protocol.js';

const STAGES: Readonly<Record<number, (detail: string) => string>> = {
  1: (detail) => `read the launch plan (${detail})`,
  2: (detail) => `lock ${detail} for this agent`,
  3: (detail) => `start a supervisor (${detail})`,
  4: (detail) => `open the sandbox ${detail}`,
  5: (detail) => `open ${detail} in the sandbox`,
  6: (detail) => `create the container record ${detail}`,
  7: (detail) => `create the cgroup ${detail}`,
  8: (detail) => `write ${detail} of the container's cgroup`,
  9: () => 'create the namespaces',
  10: () => 'map users into the user namespace',
  11: (detail) => `mount over ${detail} in the container`,
  12: (detail) => `set the host name ${detail}`,
  13: () => "start the task's process",
  14: (detail) => `set the resource limit ${detail}`,
  15: () => 'set the supplementary groups',
  16: (detail) => `switch to the task's ${detail}`,
  17: (detail) => `enter the working directory ${detail}`,
  18: (detail) => `execute "${detail}"`,
  19: () => 'complete the launch: the container was killed before its command started',
  20: () => 'enter the namespaces of the target container',
  21: (detail) => `set up the standard streams (${detail})`,
  22: (detail) => `set up the root file system (${detail})`,
  23: (detail) => `enter the container's network namespace ${detail}`,
  24: (detail) => `restrict the task's privileges (${detail})`,
  25: () => "restrict the task's device access",
  26: (detail) => `set the sysctl ${detail}`,
};

const STAGE_RLIMIT = 14;
const STAGE_EXEC = 18;
const STAGE_ROOT = 22;
const [EPERM, ENOENT, E2BIG, ENOEXEC, ELOOP, ELIBACC] = [1, 2, 7, 8, 40, 79];

/** Messages that replace the generic errno text, by launch stage and errno. */
const REASONS: Readonly<Record<number, Readonly<Record<number, string>>>> = {
  [STAGE_RLIMIT]: {
    [EPERM]: "it exceeds the agent's hard limit: request less, or raise that Limit setting in the agent's systemd unit",
  },
  [STAGE_EXEC]: {
    [E2BIG]:
      'E2BIG: an environment variable or argument exceeds 128 KiB, or their total is too large: pass large values in files',
    [ENOEXEC]: 'exec format error: the binary is built for another architecture',
    [ELIBACC]:
      'its interpreter or dynamic loader was not found: in a script, check the #! line, including for a trailing carriage return',
  },
  [STAGE_ROOT]: {
    [ELOOP]:
      'a part of the path is a symbolic link in a volume, or in a loop: replace it with a directory, or use another path',
  },
};

const RELATIVE_PATH_ADVICE =
  'By default a task starts in an empty sandbox on its agent, not in your directory: use an absolute path on the agent';

/** Formats an errno as, for example, "ENOENT: no such file or directory". */
export function describeErrno(errno: number): string {
  const [name, text] = getSystemErrorMap().get(-errno) ?? [`errno ${errno}`, 'unknown error'];
  return `${name}: ${text}`;
}

export function describeLaunchFailure({ stage, errno, detail }: LaunchFailure): string {
  const what = STAGES[stage]?.(detail) ?? `complete launch stage ${stage} (${detail})`;
  const isRelativePath = stage === STAGE_EXEC && errno === ENOENT && /^[^/]+\//.test(detail);
  const reason = isRelativePath ? `${describeErrno(errno)}. ${RELATIVE_PATH_ADVICE}` : REASONS[stage]?.[errno];
  return `cannot ${what}${errno === 0 ? '' : `: ${reason ?? describeErrno(errno)}`}`;
}

export function launchError(containerId: string, failure: LaunchFailure): MesoError {
  return new MesoError('LAUNCH_FAILED', describeLaunchFailure(failure), {
    details: { containerId, stage: failure.stage, errno: failure.errno, detail: failure.detail },
  });
}

/** Returns the shell exit status for a failed exec: 127 if not found, otherwise 126. Undefined for other failures. */
export function exitStatusForExecFailure({ details }: MesoError): 126 | 127 | undefined {
  if (details.stage !== STAGE_EXEC) return undefined;
  return details.errno === ENOENT || details.errno === ELIBACC ? 127 : 126;
}
