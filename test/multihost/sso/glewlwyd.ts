/**
 * Debian's Glewlwyd, with its own configuration and database. A refresh returns no ID token. Passwords and consent go
 * to the API that its login page uses.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import Database from 'better-sqlite3';
import { type APIRequestContext, request } from 'playwright-core';
import { StartedProcess, until } from '../../harness/process.mjs';
import { CLIENT, certificateFor, type IdentityProvider, SIGNING_KEYS, TOKEN_SECONDS } from './provider.js';

const SCHEMA = '/usr/share/dbconfig-common/data/glewlwyd/install/sqlite3';
/** The schema creates the user admin with this password. */
const PASSWORD = 'password';

export async function startGlewlwyd(
  origin: string,
  redirects: readonly string[],
  directory: string,
): Promise<IdentityProvider> {
  const args = [`--config-file=${writeConfiguration(origin, directory)}`];
  const server = new StartedProcess({ name: 'glewlwyd', logPath: join(directory, 'log'), command: 'glewlwyd', args });
  const call = (client: APIRequestContext, method: string, path: string, data?: object) =>
    client.fetch(`${origin}/api/${path}`, { method, data, failOnStatusCode: true });
  const logIn = (client: APIRequestContext, username: string) =>
    call(client, 'POST', 'auth/', { username, password: PASSWORD });
  const consent = async (client: APIRequestContext, name: string) => {
    await logIn(client, name);
    await call(client, 'PUT', `auth/grant/${CLIENT.id}`, { scope: 'openid' });
  };
  const admin = await request.newContext({ ignoreHTTPSErrors: true });
  await until('Glewlwyd answers', () => logIn(admin, 'admin').catch(() => undefined), { explain: () => server.log() });
  const issuer = `${origin}/api/oidc`;
  await call(admin, 'POST', 'mod/plugin/', {
    module: 'oidc',
    name: 'oidc',
    enabled: true,
    parameters: pluginParameters(issuer),
  });
  await call(admin, 'POST', 'client/', {
    client_id: CLIENT.id,
    client_secret: CLIENT.secret,
    confidential: true,
    redirect_uri: redirects,
    authorization_type: ['code', 'refresh_token', 'device_authorization'],
    token_endpoint_auth_method: ['client_secret_post'],
  });
  return {
    issuer,
    stop: () => Promise.all([admin.dispose(), server.end()]),
    async setPerson(username, groups) {
      const exists = (await admin.get(`${origin}/api/user/${username}`)).ok();
      const person = { username, groups, password: PASSWORD, scope: ['openid', 'g_profile'], enabled: true };
      await call(admin, exists ? 'PUT' : 'POST', `user/${exists ? username : ''}`, person);
    },
    deletePerson: (name) => call(admin, 'DELETE', `user/${name}`),
    async signIn(page, name) {
      await page.waitForURL(/login\.html/);
      await consent(page.request, name);
      await page.goto(`${new URL(page.url()).searchParams.get('callback_url')}&g_continue`);
    },
    async confirm(client, url, name) {
      await consent(client, name);
      // A failure is also a redirect to the login page.
      const page = (await client.get(`${url}&g_continue`)).url();
      if (!page.includes('prompt=deviceComplete'))
        throw new Error(`Glewlwyd did not confirm the code of ${name}: ${page}\n${server.log().slice(-4000)}`);
    },
  };
}

function pluginParameters(iss: string): object {
  return {
    iss,
    'jwt-type': 'rsa',
    'jwt-key-size': '256',
    key: SIGNING_KEYS.privateKey.export({ format: 'pem', type: 'pkcs8' }),
    cert: SIGNING_KEYS.publicKey.export({ format: 'pem', type: 'spki' }),
    'access-token-duration': TOKEN_SECONDS,
    'refresh-token-duration': TOKEN_SECONDS,
    'code-duration': 600,
    'auth-type-code-enabled': true,
    'auth-type-refresh-enabled': true,
    'auth-type-device-enabled': true,
    'device-authorization-interval': 1,
    'pkce-allowed': true,
    claims: [
      { name: 'groups', 'user-property': 'groups', mandatory: true },
      { name: 'preferred_username', 'user-property': 'username', mandatory: true },
    ],
  };
}

/** Returns the path of the configuration file. */
function writeConfiguration(origin: string, directory: string): string {
  mkdirSync(join(directory, 'pages'), { recursive: true });
  const write = (name: string, text: string) => {
    writeFileSync(join(directory, name), text);
    return join(directory, name);
  };
  write('pages/login.html', '<title>Glewlwyd</title>');
  const groups = `'$."data-format".groups', json('{"multiple":true,"read":true,"write":true,"profile-read":true}')`;
  new Database(join(directory, 'db'))
    .exec(`BEGIN; ${readFileSync(SCHEMA, 'utf8')}; COMMIT`)
    .exec(`UPDATE g_user_module_instance SET gumi_parameters = json_set(gumi_parameters, ${groups})`)
    .close();
  const { cert, key } = certificateFor(origin);
  return write(
    'glewlwyd.conf',
    `port=${new URL(origin).port}
    external_url="${origin}"
    login_url="login.html"
    api_prefix="api"
    static_files_path="${directory}/pages"
    static_files_mime_types=({extension=".html"; mime_type="text/html"})
    log_mode="console"
    log_level="DEBUG"
    admin_scope="g_admin"
    profile_scope="g_profile"
    user_module_path="/usr/lib/glewlwyd/user"
    client_module_path="/usr/lib/glewlwyd/client"
    user_auth_scheme_module_path="/usr/lib/glewlwyd/scheme"
    plugin_module_path="/usr/lib/glewlwyd/plugin"
    use_secure_connection=true
    secure_connection_key_file="${write('key.pem', key)}"
    secure_connection_pem_file="${write('cert.pem', cert)}"
    database={type="sqlite3"; path="${directory}/db"}\n`,
  );
}
