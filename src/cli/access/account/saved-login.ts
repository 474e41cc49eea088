/** Stores the CA certificates and the token of a login in separate files, to which the CLI configuration refers. */
import { mkdir, rm } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { isRejection } from '../../../base/rejection.js';
import { configPath, loadContexts } from '../../../client/contexts/choose-cluster.js';
import { type ClusterContext, parseContext } from '../../../client/contexts/contexts.js';
import { rewriteFile } from '../../../client/contexts/rewrite-file.js';
import type { Address } from '../../../net/address.js';
import { configWriteError } from '../context/change-config.js';
import { updateContextLogin } from '../context/change-contexts.js';

export interface SavedLogin {
  /** Context name. */
  readonly name: string;
  readonly masters: readonly Address[];
  readonly authorities: readonly string[];
  readonly token: string;
  /** Makes the context the current one, even if it is not new. */
  readonly makesCurrent?: boolean;
}

/**
 * Writes the login and returns whether its context is new. A new context becomes the current one. Throws NOT_ALLOWED or
 * DISK if a write fails.
 */
export async function saveLogin(
  { authorities, makesCurrent, masters, name, token }: SavedLogin,
  env: NodeJS.ProcessEnv,
): Promise<boolean> {
  const directory = dirname(configPath(env));
  const files = { ca: `${name}.pem`, token_file: `${name}.token` };
  try {
    await mkdir(directory, { recursive: true, mode: 0o700 });
    await rewriteFile(join(directory, files.ca), () => `${authorities.map((pem) => pem.trim()).join('\n')}\n`);
    await rewriteFile(join(directory, files.token_file), () => `${token}\n`);
  } catch (error) {
    throw configWriteError(directory, error);
  }
  return updateContextLogin(name, { masters, files, makesCurrent }, env);
}

/** Returns the names of the other contexts that use the same token file. */
export async function contextsSharingToken(
  { name, tokenFile }: ClusterContext,
  env: NodeJS.ProcessEnv,
): Promise<readonly string[]> {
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

/**
 * Removes the token from a context, and deletes its file unless `isShared` is set. The CA stays trusted, so the next
 * login prompts only for a token.
 */
export async function removeSavedToken(
  { name, tokenFile }: ClusterContext,
  { isShared }: { readonly isShared: boolean },
  env: NodeJS.ProcessEnv,
): Promise<void> {
  if (tokenFile !== undefined && !isShared) await rm(resolve(dirname(configPath(env)), tokenFile), { force: true });
  await updateContextLogin(name, { files: { token_file: undefined } }, env);
}
