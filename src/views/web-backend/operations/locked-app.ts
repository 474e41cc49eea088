/** Words the refusal of a locked app for the browser, where a checkbox takes the place of `--force`. */
import { MesoError } from '../../../base/error.js';
import { workloadName } from '../../../base/text/format.js';

/** Returns any other error unchanged. `remedy` is the alternative to waiting. */
export function explainLockedApp(error: unknown, app: string, remedy: string): unknown {
  if (!(error instanceof MesoError) || error.details.reason !== 'locked') return error;
  const message = `A deployment of ${workloadName(app)} is in progress, so nothing was changed. Wait until it has finished, or ${remedy}.`;
  return new MesoError(error.code, message, { cause: error, details: error.details });
}
