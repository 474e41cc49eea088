/** The leader's side of single sign-on; see DESIGN.md. The asynchronous methods reject like `RecordStore.change`. */
import { getErrorMessage } from '../../../base/error.js';
import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import type { Expected } from '../../../wire/gen/mesoctl-api.js';
import type { SetSso, SsoProvider } from '../../../wire/gen/mesoctl-sso.js';
import type { CodeFlowStart, DeviceFlowStart, DevicePending, SsoRequest } from '../../../wire/sso-protocol.js';
import { TEAM_RECORD_TABLE } from '../accounts/account-records.js';
import { commitRecordsWithRetry } from '../accounts/change-records.js';
import { findProvider, PROVIDER_ID, PROVIDER_RECORDS } from '../accounts/external-rights.js';
import { checkRecordPreconditions } from '../accounts/record-preconditions.js';
import type { CiTokenVerifier } from './ci-tokens.js';
import { type IssuedLogin, planCiLogin, planPersonLogin } from './external-accounts.js';
import { LoginRefresher, type LoginRefresherDeps } from './login-refresher.js';
import type { Grant, OidcClient } from './oidc-client.js';

const CLIENT_SECRET = 'sso/client-secret';
const TICK_MS = 3_000;
/** How long the provider's OpenID Connect discovery result is cached. */
const DISCOVERY_MS = { success: 3_600_000, failure: 5_000 };

const NO_PROVIDER = reject(
  'conflict',
  'This cluster has no single sign-on provider. An admin sets one with mesoctl sso set',
);

/** The result of a successful login. For a CI job, `repository` and `run` identify the job in the audit log. */
export type SsoLogin = IssuedLogin & { readonly repository?: string | undefined; readonly run?: string | undefined };
export type SsoResult = CodeFlowStart | DeviceFlowStart | DevicePending | SsoLogin | Rejection;

/** The provider and client secret to store. Without them, the stored ones are deleted. */
interface ProviderChange {
  readonly provider?: SsoProvider;
  readonly secret?: string;
  readonly keepsLogins: boolean;
}

export class SingleSignOn {
  readonly refresher: LoginRefresher;
  #timer: NodeJS.Timeout | undefined;
  #refreshing: Promise<void> | undefined;
  #ciTokens: Promise<CiTokenVerifier> | undefined;
  #discovery:
    | { provider: SsoProvider; secret: string; untilMs: number; client: Promise<OidcClient | Rejection> }
    | undefined;

  constructor(private readonly deps: LoginRefresherDeps) {
    this.refresher = new LoginRefresher(deps, () => this.#connect());
  }

  onLeadership(isLeading: boolean): void {
    clearInterval(this.#timer);
    if (isLeading) this.#timer = setInterval(() => this.#refresh(), TICK_MS).unref();
  }

  async set(request: SetSso, expected?: Expected): Promise<Rejection | undefined> {
    const plan = this.#planSet(request, expected);
    if (isRejection(plan)) return plan;
    // Skip discovery for an unchanged client, so that access levels can be changed while the provider is down.
    const client = plan.keepsLogins ? undefined : await discover(request.provider, plan.secret);
    if (isRejection(client))
      return reject('conflict', `${client.message}. Check the URL, and that the masters trust its CA`);
    return this.#store(() => this.#planSet(request, expected));
  }

  async delete(): Promise<Rejection | undefined> {
    if (findProvider(this.deps.records) === undefined) return reject('not-found', NO_PROVIDER.message);
    return this.#store(() => ({ keepsLogins: false }));
  }

  async handle(request: SsoRequest, ciAudience: string): Promise<SsoResult> {
    if (request.step === 'ci') return this.#logInJob(request.team, request.id_token, ciAudience);
    const client = await this.#connect();
    if (isRejection(client)) return client;
    if (request.step === 'device') return client.startDeviceFlow();
    if (request.step === 'poll') {
      const grant = await client.pollDeviceFlow(request.device_code);
      return typeof grant === 'string' ? { pending: grant } : this.#logInPerson(client, grant, false);
    }
    if (!client.provider.redirects?.includes(request.redirect))
      return reject('invalid', 'Cannot sign in at this URL. An admin allows it with mesoctl sso set --redirect');
    if (request.step === 'start') return client.startCodeFlow(request.redirect);
    return this.#logInPerson(client, await client.finishCodeFlow(request.query, request), true);
  }

  async #logInPerson(client: OidcClient, grant: Grant | Rejection, isBrowser: boolean): Promise<SsoResult> {
    if (isRejection(grant)) return grant;
    const { clock, records, sealed } = this.deps;
    const person = await client.identify(grant);
    if (isRejection(person)) return person;
    const login = { issuer: client.provider.issuer, person, refreshToken: grant.refresh_token, isBrowser };
    return sealed.commit((seal) => planPersonLogin(records, login, { nowMs: clock.now().unixMs, seal }));
  }

  async #logInJob(team: string, idToken: string, audience: string): Promise<SsoResult> {
    const { clock, records } = this.deps;
    this.#ciTokens ??= import('./ci-tokens.js').then(({ CiTokenVerifier }) => new CiTokenVerifier(clock));
    const { ci = [], deploy_ci = [] } = TEAM_RECORD_TABLE.find(records, team) ?? {};
    const job = await (await this.#ciTokens).verify(idToken, [...ci, ...deploy_ci], audience);
    if (isRejection(job)) return job;
    const login = await commitRecordsWithRetry(records, () => planCiLogin(records, team, job, clock.now().unixMs));
    return isRejection(login) ? login : { ...login, repository: job.repository, run: job.run };
  }

  #planSet({ client_secret, provider }: SetSso, expected: Expected | undefined): Required<ProviderChange> | Rejection {
    const stale = checkRecordPreconditions(this.deps.records, expected);
    if (isRejection(stale)) return stale;
    const before = findProvider(this.deps.records);
    const isSameClient = before?.issuer === provider.issuer && before.client_id === provider.client_id;
    // Reuse the stored secret only for the same issuer and client, so that it is never sent to another issuer.
    const secret = client_secret ?? (isSameClient ? this.deps.sealed.read(CLIENT_SECRET) : undefined);
    return secret === undefined
      ? reject('invalid', 'Cannot set the provider: a new client needs its secret, or an empty one if it is public')
      : { provider, secret, keepsLogins: isSameClient };
  }

  /** Calls `plan` within the transaction, so that it sees every earlier change of the provider and its secret. */
  async #store(plan: () => ProviderChange | Rejection): Promise<Rejection | undefined> {
    const { records, sealed } = this.deps;
    const stored = await sealed.commit<ProviderChange>((seal) => {
      const change = plan();
      if (isRejection(change)) return change;
      return {
        changes: [PROVIDER_RECORDS.record(PROVIDER_ID, change.provider), seal(CLIENT_SECRET, change.secret)],
        expected: [PROVIDER_RECORDS.now(records, PROVIDER_ID)],
        answer: change,
      };
    });
    if (isRejection(stored)) return stored;
    if (!stored.keepsLogins) await this.refresher.signOutAll();
    return undefined;
  }

  async #connect(): Promise<OidcClient | Rejection> {
    const { clock, records, sealed } = this.deps;
    const provider = findProvider(records);
    if (provider === undefined) return NO_PROVIDER;
    const secret = sealed.read(CLIENT_SECRET);
    if (secret === undefined)
      return reject(
        'conflict',
        'Cannot decrypt the client secret. An admin sets it again with mesoctl sso set --secret',
      );
    const cached = this.#discovery;
    const nowMs = clock.now().monotonicMs;
    if (cached?.provider === provider && cached.secret === secret && nowMs < cached.untilMs) return cached.client;
    const discovery = { provider, secret, untilMs: nowMs + DISCOVERY_MS.success, client: discover(provider, secret) };
    this.#discovery = discovery;
    if (isRejection(await discovery.client)) discovery.untilMs = clock.now().monotonicMs + DISCOVERY_MS.failure;
    return discovery.client;
  }

  #refresh(): void {
    if (this.deps.records.all('sealed').size === 0) return;
    this.#refreshing ??= this.refresher
      .run()
      .catch((error) =>
        this.deps.logger.warn({ error: getErrorMessage(error) }, 'failed to refresh single sign-on logins'),
      )
      .finally(() => {
        this.#refreshing = undefined;
      });
  }
}

async function discover(provider: SsoProvider, secret: string): Promise<OidcClient | Rejection> {
  const { OidcClient } = await import('./oidc-client.js');
  return OidcClient.discover(provider, secret);
}
