/** Selects the rules of `app deploy` where those of 0.2.0 contradict the current ones. */
import { MesoError } from '../base/error.js';

export const EARLIER_RULES_SETTING = 'MESOCTL_COMPOSE_RULES=0.2.0';

export interface DeployRules {
  /**
   * True for the rules of 0.2.0: a Compose file becomes separate apps and jobs instead of a release, no tag is pinned,
   * and the command waits only for the apps that are being deployed.
   */
  readonly hasEarlierRules?: boolean | undefined;
}

/** Throws BAD_INPUT for an unknown value. */
export function readDeployRules({ MESOCTL_COMPOSE_RULES: value = '' }: NodeJS.ProcessEnv): DeployRules {
  if (value === '' || value === '0.2.0') return { hasEarlierRules: value !== '' };
  throw new MesoError(
    'BAD_INPUT',
    `MESOCTL_COMPOSE_RULES has the unknown value ${JSON.stringify(value)}: set it to 0.2.0 for the rules of that version, or unset it for the current ones`,
  );
}
