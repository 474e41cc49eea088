/**
 * Browser side of the single sign-on authorization code flow. Session storage ties the identity provider's response to
 * the tab that started the sign-in.
 */
import { type CodeFlowChecks, type CodeFlowStart, SSO_PATH, type SsoInfo } from '../../../wire/sso-protocol.js';
import { PATH_PREFIX } from './path-prefix.js';
import { signIn } from './session.js';

const STORAGE_KEY = `mesoctl-sso${PATH_PREFIX}`;
const UI_PATH = `${PATH_PREFIX}/ui`;

let failure = '';

/** Returns the error of the single sign-on attempt that redirected to this page, or an empty string. */
export function ssoFailure(): string {
  return failure;
}

export function clearSsoFailure(): void {
  failure = '';
}

/**
 * Fetches the single sign-on settings. Resolves to undefined if the request fails or the web UI has no single sign-on.
 */
export async function fetchSsoInfo(): Promise<SsoInfo | undefined> {
  const info = await fetch(PATH_PREFIX + SSO_PATH)
    .then((response) => response.json() as Promise<SsoInfo>)
    .catch(() => undefined);
  return info?.redirects.length ? info : undefined;
}

/** Returns the redirect URL that leads back to this page's origin. */
export function ownRedirect({ redirects }: SsoInfo): string | undefined {
  return redirects.find((url) => url.replace(/\/$/, '') === location.origin + UI_PATH);
}

/** Redirects the browser to the provider. Resolves to an error message, or to an empty string on success. */
export async function startSso(redirect: string): Promise<string> {
  try {
    const response = await fetch(PATH_PREFIX + SSO_PATH, {
      method: 'POST',
      body: JSON.stringify({ step: 'start', redirect }),
    });
    if (!response.ok) return await response.text();
    const { checks, url } = (await response.json()) as CodeFlowStart;
    sessionStorage.setItem(STORAGE_KEY, JSON.stringify({ checks, page: location.href }));
    location.assign(url);
    return '';
  } catch {
    return 'The master is not responding, or the browser blocks session storage.';
  }
}

/**
 * Signs in and restores the requested page. Returns undefined unless the URL holds the provider's response to a sign-in
 * that this tab started.
 */
export function finishSso(): Promise<void> | undefined {
  const query = location.search;
  const parameters = new URLSearchParams(query);
  if (!parameters.has('state') || !(parameters.has('code') || parameters.has('error'))) return undefined;
  const started = JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? '{}') as { checks?: CodeFlowChecks; page?: string };
  sessionStorage.removeItem(STORAGE_KEY);
  history.replaceState(null, '', started.page ?? `${UI_PATH}/`);
  // A response that this tab did not request is dropped.
  if (started.checks === undefined) return undefined;
  return signIn({ step: 'finish', query, ...started.checks }).then((error) => {
    failure = error;
  });
}
