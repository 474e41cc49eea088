/** What a login leaves behind: certificates and a token as files of their own, which the settings name. */
import { mkdir, rm } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { isRejection } from '../../base/rejection.js';
import type { Address } from '../../net/address.js';
import { writeError } from '../context/change-config.js';
import { setLogin } from '../context/change-contexts.js';
import { configPath, loadContexts } from '../context/choose-cluster.js';
import { type Context, parseContext } from '../context/contexts.js';
import { rewriteFile } from '../context/rewrite-file.js';

export interface SavedLogin {
  /** Of the context. */
  readonly name: string;
  readonly masters: readonly Address[];
  readonly authorities: readonly string[];
  readonly token: string;
}

/** Returns whether the context is new; then it is in use from now on. Throws NOT_ALLOWED or DISK where nothing can be written. */
export async function saveLogin(
  { authorities, masters, name, token }: SavedLogin,
  env: NodeJS.ProcessEnv,
): Promise<boolean> {
  const directory = dirname(configPath(env));
  const files = { ca: `${name}.pem`, token_file: `${name}.token` };
  try {
    await mkdir(directory, { recursive: true, mode: 0o700 });
    await rewriteFile(join(directory, files.ca), () => `${authorities.map((pem) => pem.trim()).join('\n')}\n`);
    await rewriteFile(join(directory, files.token_file), () => `${token}\n`);
  } catch (error) {
    throw writeError(directory, error);
  }
  return setLogin(name, { masters, files }, env);
}

/** Other contexts that name the same file of a token. */
export async function sharersOf({ name, tokenFile }: Context, env: NodeJS.ProcessEnv): Promise<readonly string[]> {
  const pathOf = (file: string) => resolve(dirname(configPath(env)), file);
  const { entries } = await loadContexts(env);
  return [...entries].flatMap(([other, value]) => {
    const context = parseContext(other, value);
    const isSame =
      !isRejection(context) &&
      context.tokenFile !== undefined &&
      tokenFile !== undefined &&
      pathOf(context.tokenFile) === pathOf(tokenFile);
    return isSame && other !== name ? [other] : [];
  });
}

/** The authority stays known, so that the next login asks for a token alone. `isShared`: others need the file. */
export async function forgetToken(
  { name, tokenFile }: Context,
  { isShared }: { readonly isShared: boolean },
  env: NodeJS.ProcessEnv,
): Promise<void> {
  if (tokenFile !== undefined && !isShared) await rm(resolve(dirname(configPath(env)), tokenFile), { force: true });
  await setLogin(name, { files: { token_file: undefined } }, env);
}
