/** Implements `app set`: updates fields of an app from flags, reports what restarts, and waits for the deployment. */
import { MesoError } from '../../../base/error.js';
import { workloadName } from '../../../base/text/format.js';
import { readDeployRules } from '../../../compose/deploy-rules.js';
import { withConflictAdvice } from '../../../services/api/services-error.js';
import type { AppDocument, PodDocument } from '../../../services/formats/native/document-schema.js';
import { NON_DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import { type AppEditInput, parseAppEdit } from './app-edit.js';
import { applyDocuments, applyOptionsOf, documentOfFlags, planDocuments, printChanges } from './apply-documents.js';
import { type AppChangeFlags, changeAppAndWait } from './change-apps.js';
import { growSharedVolumes, planGrowth } from './grow-volumes.js';
import { applyVolumeFlags } from './volume-request.js';

export interface AppSetFlags extends AppChangeFlags {
  readonly 'dry-run': boolean;
}

/** Updates an app from the flags of `app set` and returns the exit status. */
export function setApp(name: string, input: AppEditInput, flags: AppSetFlags): Promise<number> {
  const edit = parseAppEdit(input, process.env);
  const rules = readDeployRules(process.env);
  return changeAppAndWait(name, NON_DESTRUCTIVE, flags, async ({ id, project, state }, session, signal, interrupt) => {
    const shown = workloadName(id);
    if (state === 'deleting') throw new MesoError('NOT_FOUND', `${shown} is being deleted`);
    const app = await session.services.native.app({ name: shown }, signal);
    if (app === undefined) throw new MesoError('NOT_FOUND', `${shown} was deleted`);
    const document = documentOfFlags(edit(app.definition as AppDocument | PodDocument));
    const options = { ...applyOptionsOf({ ...flags, ...rules }), if_version: app.version };
    const sizes = applyVolumeFlags(structuredClone(document.value as AppDocument), input);
    const growths = await planGrowth(project, sizes, session, signal);
    const submit = flags['dry-run'] ? planDocuments : applyDocuments;
    const { changes } = await submit([document], options, session).catch((error) => {
      throw withConflictAdvice(error, 'version-mismatch', ['run the command again']);
    });
    const [change] = changes;
    printChanges(changes, session, { showsDiff: true, showsSummary: change?.change !== 'none' || sizes.size === 0 });
    await growSharedVolumes(growths, session, { ...flags, interrupt, signal });
    return { change, sent: flags['dry-run'] || change?.change === 'none' ? undefined : change };
  });
}
