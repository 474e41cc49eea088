/** The warning and the advice about two writers of a driver volume. Pure. */

import { sh } from '../../../base/text/shell-word.js';
import type { AwaitedWriter, UnreachableWriter } from '../../records/unreachable-writers.js';
import type { Advice } from '../../records/verdict.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { effectiveUnreachableStrategy, neverRunsTwice, singleWriterVolumesOf } from '../../spec/app-traits.js';

const SET_PROTECT =
  'Set "protect: true" on the volume to prevent that, or "protect: false" if its driver or its program makes two writers safe';

export function warnOfSecondWriters(spec: AppSpec): readonly string[] {
  if (neverRunsTwice(spec) && effectiveUnreachableStrategy(spec) === 'disabled') return [];
  return singleWriterVolumesOf(spec).map(
    ({ name }) =>
      `two tasks can write to the volume ${name} at once, because a replacement may start while the old task runs, as on an unreachable agent. ${SET_PROTECT}`,
  );
}

/** The address of a lost agent may belong to a new one, so the command names the id. It is not among the commands to try. */
function describeFencing({ agentId, host }: Pick<UnreachableWriter, 'agentId' | 'host'>): string {
  return `power ${host} off or cut it off from the storage, and only then run "${sh`mesoctl agent gone ${agentId}`}"`;
}

export function adviseOnAwaitedWriter(writer: AwaitedWriter): Advice {
  return {
    text: `Check that machine, its network and its agent. The volume is protected, so no other task starts until that one has ended, even after a kill. If the agent will not return, ${describeFencing(writer)}.`,
    commands: [sh`mesoctl agent show ${writer.host}`],
  };
}

/** `lost` is undefined if both agents are reachable, as during an update. */
export function adviseOnSecondWriter(appName: string, lost: UnreachableWriter | undefined): Advice {
  const step =
    lost === undefined
      ? 'The old task stops when the new one is ready.'
      : `Stop one writer: scale the app to 0 until the agent returns, or ${describeFencing(lost)}.`;
  return {
    text: `${step} Then check the data, which two writers can corrupt. ${SET_PROTECT}.`,
    commands: [lost === undefined ? sh`mesoctl app show ${appName}` : sh`mesoctl agent show ${lost.host}`],
  };
}
