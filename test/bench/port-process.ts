/** Starts servers in child processes, so that their CPU time is measured separately. */
import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';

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

/** Starts the plain Node baseline in bare-master-process.ts. */
export function startBareMaster(): ReturnType<typeof startServer> {
  return startServer(fileURLToPath(new URL('bare-master-process.ts', import.meta.url)), [], process.execArgv);
}
