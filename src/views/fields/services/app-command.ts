/** The command that makes the same change to an app as a dialog. Pure. */
import { workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { AppChange, AppVersion } from './service-rows.js';

/** `target` is the version that a rollback restores. */
export function appChangeCommand(app: string, change: AppChange, target?: AppVersion): string {
  const words = [
    ...(change.action === 'scale' ? [String(change.instances)] : []),
    ...(change.action === 'rollback' ? [String(target?.number ?? change.version)] : []),
    ...('force' in change && change.force ? ['--force'] : []),
  ];
  return sh`mesoctl app ${change.action} ${workloadName(app)} ${words}`.trimEnd();
}
