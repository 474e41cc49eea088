/** Checks that the scheduler knows a flag's key, because its own error would not name the flag or the remedy. */
import { MesoError } from '../../../base/error.js';
import { type ServicesSession, send } from '../../shared/sessions/services-session.js';

/** The release that added each feature of the scheduler's `info`. */
const RELEASES = {
  leases: '0.4.0',
  'run-changes': '0.4.0',
  'start-times': '0.5.0',
  submissions: '0.4.0',
} as const;

export async function hasFeature(feature: string, session: ServicesSession): Promise<boolean> {
  return (await send(session, (signal) => session.services.native.info(signal))).features.includes(feature);
}

/** Throws REFUSED if the scheduler lacks the feature. */
export async function requireFeature(feature: keyof typeof RELEASES, flag: string, session: ServicesSession) {
  if (await hasFeature(feature, session)) return;
  throw new MesoError(
    'REFUSED',
    `cannot use ${flag}: the scheduler is older than ${RELEASES[feature]}. Upgrade the masters`,
  );
}
