/** What a join token says to whoever holds it: `mcj_ID.SECRET.PIN`. Masters alone know whether it counts. */
import { MesoError } from '../../base/error.js';
import { pastedToken } from '../../security/tokens/pasted.js';
import { readJoinToken } from '../../security/tokens/tokens.js';
import type { DaemonConfig } from '../config/daemon-config.js';
import { readGiven } from '../config/given-file.js';

/** The pin is the digest of the authority that the cluster's masters show. */
export interface HeldToken {
  readonly text: string;
  readonly pin: string;
}

/** undefined: none is given. Throws BAD_INPUT. */
export function heldToken({ token, tokenFile }: Pick<DaemonConfig, 'token' | 'tokenFile'>): HeldToken | undefined {
  const text = token ?? (tokenFile === undefined ? undefined : readGiven('--token-file', tokenFile));
  if (text === undefined) return undefined;
  const pasted = pastedToken(text);
  const pin = readJoinToken(pasted)?.pin;
  if (pin !== undefined) return { text: pasted, pin };
  throw new MesoError(
    'BAD_INPUT',
    `${token === undefined ? `--token-file ${tokenFile}` : '--token'} has no whole join token`,
    {
      suggestions: ['on a master: mesoctl token create --join agent'],
    },
  );
}
