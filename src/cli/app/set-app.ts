/** Implements `app set`: updates fields of an app from flags, reports what restarts, and waits for the deployment. */
import { MesoError } from '../../base/error.js';
import { readApp } from '../../services/api/definition-formats.js';
import { hasFiles, isSpecErrors } from '../../services/api/definitions.js';
import { describeChange } from '../../services/api/messages/describe-change.js';
import { fileEncodingWarnings, formatFileDiff } from '../../services/api/messages/describe-files.js';
import { appDisplayName } from '../../views/fields/services/app-name.js';
import { requireUsableSecrets } from '../../views/operations/require-secrets.js';
import { type AppEditInput, parseAppEdit } from './app-edit.js';
import { type AppChangeFlags, changeAppAndWait } from './change-apps.js';

export interface AppSetFlags extends AppChangeFlags {
  readonly 'dry-run': boolean;
}

/** Updates an app from the flags of `app set` and returns the exit status. */
export function setApp(name: string, input: AppEditInput, flags: AppSetFlags): Promise<number> {
  const edit = parseAppEdit(input, process.env);
  return changeAppAndWait(name, flags, async (listed, { cluster, console, services }, signal) => {
    // The list of apps omits the contents of files.
    const report = hasFiles(listed.spec) ? await services.app(listed.id, signal) : listed;
    if (report === undefined) throw new MesoError('NOT_FOUND', `${appDisplayName(listed.id)} was deleted`);
    const { id, spec, state, version } = report;
    const shown = appDisplayName(id);
    if (state === 'deleting') throw new MesoError('NOT_FOUND', `${shown} is being deleted`);
    if (spec.pod !== undefined)
      throw new MesoError('REFUSED', `${shown} is a pod: change its containers in its definition file`, {
        suggestions: ['mesoctl app deploy FILE'],
      });
    const change = edit(spec);
    const after = readApp(change, { existing: spec, isPartial: true });
    if (isSpecErrors(after)) {
      const why = after.errors.map(({ at, why }) => `${at.join('.')}: ${why}`).join('\n');
      throw new MesoError('BAD_INPUT', `${shown}: ${why}`);
    }
    await requireUsableSecrets([{ spec: after }], cluster);
    const { hasChanges, text } = describeChange(report, after);
    console.printMessage(`${shown}: ${text}`);
    if (!hasChanges) return undefined;
    for (const warning of fileEncodingWarnings(spec, after)) console.printMessage(`${shown}: warning: ${warning}`);
    if (flags['dry-run']) {
      for (const line of formatFileDiff(spec, after)) console.printMessage(line);
      await services.checkApps([{ ...change, id }], { force: flags.force, isPartial: true }, signal);
      return undefined;
    }
    return await services.changeApp(id, change, { force: flags.force, version }, signal);
  });
}
