/**
 * Keeps a join token of the command line, and a password for ZooKeeper, out of the lists of processes, which every user of a machine and many
 * programs can read: a daemon runs on for longer than its token counts.
 */
import { isSea } from 'node:sea';

/** What stands for the token. */
const HIDDEN = '...';

const USER_OF_ZOOKEEPER = /^((?:--zk=)?["']?zk:\/\/).*@/s;

/** The arguments with no token of `--token` and no password of `--zk` in them, or undefined if none had any. */
export function withoutToken(args: readonly string[]): string[] | undefined {
  const shown = args.map((arg, at) => {
    const [, flag] = /^(--token=)./s.exec(arg) ?? [];
    if (flag === undefined && args[at - 1] !== '--token') return arg.replace(USER_OF_ZOOKEEPER, `$1${HIDDEN}@`);
    return `${flag ?? ''}${HIDDEN}`;
  });
  return shown.some((arg, at) => arg !== args[at]) ? shown : undefined;
}

/** Node writes the title over the arguments of the process, and cuts off what is longer than these. */
export function hideToken(): void {
  // The one file of a release has its own name in the place of a script.
  const shown = withoutToken([process.argv0, ...process.execArgv, ...process.argv.slice(isSea() ? 2 : 1)]);
  if (shown !== undefined) process.title = shown.join(' ');
}
