/** Starts servers in child processes, so that their CPU time is measured separately. */
import { type ChildProcess, fork } from 'node:child_process';

/** Forks the program and waits for the { port } message that it sends once it listens. */
export async function startServer(
  path: string,
  words: readonly (number | string)[],
  execArgv: readonly string[] = [],
): Promise<readonly [ChildProcess, number]> {
  const child = fork(path, words.map(String), { execArgv: [...execArgv] });
  const port = await new Promise<number>((resolve, reject) => {
    child.once('message', (message: { readonly port: number }) => resolve(message.port));
    child.once('exit', () => reject(new Error(`${path} ended`)));
  });
  return [child, port];
}
