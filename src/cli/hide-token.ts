/**
 * Removes join tokens and ZooKeeper passwords from the process's command line. Every user and many programs can read
 * the process list, and a daemon would expose its token there for the token's whole lifetime.
 */
import { isSea } from 'node:sea';

/** Placeholder for a redacted secret. */
const HIDDEN = '...';

const USER_OF_ZOOKEEPER = /^((?:--zk=)?["']?zk:\/\/).*@/s;

/**
 * Returns `args` with the `--token` value and the `--zk` credentials redacted, or undefined if there is nothing to
 * redact.
 */
export function withoutToken(args: readonly string[]): string[] | undefined {
  const shown = args.map((arg, at) => {
    const [, flag] = /^(--token=)./s.exec(arg) ?? [];
    if (flag === undefined && args[at - 1] !== '--token') return arg.replace(USER_OF_ZOOKEEPER, `$1${HIDDEN}@`);
    return `${flag ?? ''}${HIDDEN}`;
  });
  return shown.some((arg, at) => arg !== args[at]) ? shown : undefined;
}

/**
 * Redacts the command line by setting `process.title`. Node overwrites the arguments with it, truncated to their
 * original length.
 */
export function hideToken(): void {
  // A single executable has its own name in place of the script path.
  const shown = withoutToken([process.argv0, ...process.execArgv, ...process.argv.slice(isSea() ? 2 : 1)]);
  if (shown !== undefined) process.title = shown.join(' ');
}
