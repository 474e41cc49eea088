/**
 * Implements `app wipe`, which deletes the persistent volumes of one instance. This is irreversible, so the user must
 * confirm by typing the app name.
 */

import { MesoError } from '../../../base/error.js';
import { workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { AppReport } from '../../../services/api/reports.js';
import { parseMemberIndex } from '../../../services/spec/members.js';
import { instanceUuid } from '../../../views/fields/services/app-name.js';
import { formatVolumeSizes, shortInstanceId } from '../../../views/fields/services/app-volumes.js';
import { DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import { resolveApp } from '../../../views/operations/resolve-app.js';
import { confirmByName } from '../../shared/input/confirm.js';
import { type ServicesSessionFlags, withServicesSession } from '../../shared/sessions/services-session.js';
import { withinTimeout } from '../../shared/sessions/session.js';

export interface WipeFlags extends ServicesSessionFlags {
  readonly confirm?: string | undefined;
  readonly 'no-input': boolean;
  readonly json: boolean;
}

/** Wipes `target` (APP/INSTANCE) and returns the exit status. */
export function wipeInstance(target: string, flags: WipeFlags): Promise<number> {
  const [, app, beginning] = /^(.+)\/([^/]+)$/.exec(target) ?? [];
  if (app === undefined || beginning === undefined)
    throw new MesoError('BAD_INPUT', `invalid instance "${target}": expected APP/INSTANCE`, {
      suggestions: [sh`mesoctl app show ${target}`],
    });
  return withServicesSession(flags, async ({ cluster, console, services }) => {
    const report = await withinTimeout(cluster.timeoutMs, 'the app', async (signal) => {
      const found = await resolveApp(services, app, { ...DESTRUCTIVE, signal });
      return (await services.app(found.id, signal)) ?? found;
    });
    const index = report.spec.hasMembers && parseMemberIndex(beginning);
    let isNamed = (id: string) => instanceUuid(id).startsWith(beginning);
    if (index !== undefined) {
      const { volumes } = await withinTimeout(cluster.timeoutMs, 'the volumes', (signal) => services.volumes(signal));
      isNamed = (id) => volumes.some((one) => one.instanceId === id && one.isNamedByIndex && one.memberIndex === index);
    }
    const { instanceId, networkVolumes, place } = findVolumes(report, beginning, isNamed);
    const name = workloadName(report.id);
    const shown = `${name}/${shortInstanceId({ instanceId })}`;
    const atProvider = (networkVolumes ?? []).map(
      (one) => `${one.name} is deleted at the provider of the class ${one.className}`,
    );
    const question = {
      text: `Delete the data of ${shown}?`,
      items: [`${formatVolumeSizes(report)} on ${place.host}`, ...atProvider],
    };
    const options = { confirm: flags.confirm, noInput: flags['no-input'] };
    if (!(await confirmByName({ ...question, name, hasDryRun: false }, options, console))) return 1;
    await withinTimeout(cluster.timeoutMs, 'the response', (signal) => services.wipe(report.id, instanceId, signal));
    console.printMessage(
      `${shown} is wiped: its volumes on ${place.host} will be destroyed. See: ${sh`mesoctl app show ${name}`}`,
    );
    if (flags.json) await console.print(`${JSON.stringify({ id: report.id, instance: instanceId })}\n`);
    return 0;
  });
}

/** Finds an instance's reservation by UUID prefix, or a member's by its index. Throws NOT_FOUND or AMBIGUOUS. */
function findVolumes(
  { id, reservations = [] }: AppReport,
  beginning: string,
  isNamed: (instanceId: string) => boolean,
) {
  const name = workloadName(id);
  const suggestions = [sh`mesoctl app show ${name}`];
  const [first, ...others] = reservations.filter(
    ({ instanceId, state }) => state !== 'released' && isNamed(instanceId),
  );
  if (first === undefined)
    throw new MesoError('NOT_FOUND', `${name} has no instance ${beginning} with persistent volumes`, { suggestions });
  if (others.length > 0)
    throw new MesoError('AMBIGUOUS', `${others.length + 1} instances of ${name} begin with ${beginning}`, {
      suggestions,
    });
  return first;
}
