/** Runs conda-forge's docker-compose against a test's own Docker Engine. */
import { join } from 'node:path';
import { execa } from 'execa';
import { installFromConda } from './conda.js';
import type { DockerEngine } from './docker-engine.js';

/** Runs a command in a project's directory. Returns stdout, and rejects unless the command succeeds. */
export type DockerCompose = (directory: string, ...args: readonly string[]) => Promise<string>;

export async function installDockerCompose(engine: DockerEngine): Promise<DockerCompose> {
  const program = join(await installFromConda('docker-compose', 5), 'docker-compose');
  const env = { DOCKER_HOST: `unix://${engine.socketPath}`, DOCKER_CONFIG: join(engine.directory, 'client') };
  return async (cwd, ...args) => (await execa(program, args, { cwd, env, extendEnv: false, stdin: 'ignore' })).stdout;
}
