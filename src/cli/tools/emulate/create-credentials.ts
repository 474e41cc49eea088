/** Sets up a new secured cluster for emulation: creates accounts, their tokens and an agent join token. */
import { assertPresent } from '../../../base/assert.js';
import { bearer } from '../../../client/access.js';
import { accessViaAdminSocket } from '../../../client/contexts/admin-access.js';
import { OperatorClient } from '../../../client/operator-client.js';
import { loadJoinToken } from '../../../daemon/auth/nodes/join-token.js';
import type { EmulatorCredentials } from '../../../daemon/emulator/masters.js';
import type { CreateToken, Level } from '../../../wire/gen/mesoctl-security.js';

const PRINCIPAL = 'emulated-frameworks';
const LEADER_MS = 120_000;

/** Creates the credentials through `adminSocket`, the admin socket of one of the masters. */
export async function createEmulationCredentials(
  masters: string,
  adminSocket: string,
  signal: AbortSignal,
): Promise<EmulatorCredentials> {
  const anyMaster = { masters: [], source: 'default', context: undefined } as const;
  const { access } = await accessViaAdminSocket(anyMaster, { path: adminSocket, isNamed: true });
  const client = new OperatorClient({ masters, access, leaderTimeoutMs: LEADER_MS });
  const token = async (create_token: CreateToken) => {
    const { created_token } = await client.callExtension({ type: 'CREATE_TOKEN', create_token }, { signal });
    return assertPresent(created_token, 'the CREATE_TOKEN response must contain a token').secret;
  };
  const account = async (name: string, level: Level) => {
    await client.callExtension({ type: 'SET_USER', set_user: { name, level, create: true } }, { signal });
    const authorization = bearer(await token({ user: name }));
    return { authorities: access?.authorities, authorization: () => authorization };
  };
  try {
    return {
      joinToken: assertPresent(
        loadJoinToken({ token: await token({ join: 'AGENT' }), tokenFile: undefined }),
        'the created join token must be loadable',
      ),
      operator: await account('emulated-operator', 'OPERATE'),
      frameworks: { principal: PRINCIPAL, access: await account(PRINCIPAL, 'FRAMEWORK') },
    };
  } finally {
    client.close();
  }
}
