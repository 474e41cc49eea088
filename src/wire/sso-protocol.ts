/** The JSON bodies of the single sign-on route (docs/reference/extension-api.md#single-sign-on). */

export const SSO_PATH = '/api/mesoctl/v1/sso';

/** The response to GET. */
export interface SsoInfo {
  /** Undefined if no provider is configured. */
  readonly issuer?: string | undefined;
  readonly redirects: readonly string[];
  readonly ci_audience: string;
}

/** The values that the web UI stores during the redirect to the identity provider, to verify the response. */
export type CodeFlowChecks = Readonly<Record<'redirect' | 'state' | 'nonce' | 'verifier', string>>;

/** The body of a POST. `finish` opens a browser session. `poll` and `ci` respond with `{token}`. */
export type SsoRequest =
  | { readonly step: 'start'; readonly redirect: string }
  | ({ readonly step: 'finish'; readonly query: string } & CodeFlowChecks)
  | { readonly step: 'device' }
  | { readonly step: 'poll'; readonly device_code: string }
  | { readonly step: 'ci'; readonly team: string; readonly id_token: string };

export interface CodeFlowStart {
  readonly url: string;
  readonly checks: CodeFlowChecks;
}

/** The response to the `device` step. Durations are in seconds. */
export interface DeviceFlowStart {
  readonly device_code: string;
  readonly user_code: string;
  readonly url: string;
  readonly expires_in: number;
  readonly interval: number;
}

export interface DevicePending {
  readonly pending: 'authorization_pending' | 'slow_down';
}

/** The value of `Expected.provider` for a cluster without a provider. */
export const NO_SSO_PROVIDER = { issuer: '', client_id: '' } as const;
