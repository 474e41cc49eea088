/** The cluster of teams.test.ts. */
import type * as api from '../../src/wire/gen/mesoctl-api.js';
import type { Team, TeamPolicy } from '../../src/wire/gen/mesoctl-teams.js';
import { MultihostCluster, type User } from './cluster.js';
import type { HttpResult } from './https.js';

type TeamSettings = Partial<Omit<Team, 'name'>>;

export class TeamCluster extends MultihostCluster {
  /** Sends a call of the extension API to the leader. */
  async call(user: User, body: api.Call): Promise<HttpResult> {
    return this.request(user, this.urlOf(await this.leader(), 'master', '/api/mesoctl/v1'), { body });
  }

  /** Creates or replaces a team, and logs in the local accounts that this creates. Returns its policy. */
  async setTeam(name: string, settings: TeamSettings = {}): Promise<TeamPolicy> {
    const team = { name, ...settings, policy: { networks: ['bridge'], ...settings.policy } };
    const { teams = [], users = [] } = await this.#administer({ type: 'SET_TEAM', set_team: { team } });
    for (const { name: user } of users) {
      const { created_token } = await this.#administer({ type: 'CREATE_TOKEN', create_token: { user } });
      await this.logIn(user, created_token?.secret ?? '');
    }
    return teams[0]?.policy ?? {};
  }

  async #administer(call: api.Call): Promise<api.Response> {
    const { json, status, text } = await this.call('admin', call);
    if (status !== 200) throw new Error(`${call.type} failed with ${status}: ${text}`);
    return json();
  }
}
