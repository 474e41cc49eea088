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
export function redactSecretArgs(args: readonly string[]): string[] | undefined {
  const redacted = args.map((arg, at) => {
    const [, flag] = /^(--token=)./s.exec(arg) ?? [];
    if (flag === undefined && args[at - 1] !== '--token') return arg.replace(USER_OF_ZOOKEEPER, `$1${HIDDEN}@`);
    return `${flag ?? ''}${HIDDEN}`;
  });
  return redacted.some((arg, at) => arg !== args[at]) ? redacted : undefined;
}

/**
 * Redacts the command line by setting `process.title`. Node overwrites the arguments with it, truncated to their
 * original length.
 */
export function redactProcessTitle(): void {
  // A single executable has its own name in place of the script path.
  const redacted = redactSecretArgs([process.argv0, ...process.execArgv, ...process.argv.slice(isSea() ? 2 : 1)]);
  if (redacted !== undefined) process.title = redacted.join(' ');
}
