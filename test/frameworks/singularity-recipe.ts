/** Sets up a cluster and Singularity with the settings and commands that docs/migrate/singularity.md prints. */
import { copyFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { parse } from 'yaml';
import { cleanEnvironment } from '../harness/cluster.mjs';
import { mesoctlPath, projectRoot } from '../harness/process.mjs';
import { FrameworkCluster, type FrameworkClusterOptions } from './framework-cluster.js';
import { readSection, readShellBlocks, substitute } from './recipe.js';

const SECURED_SECTION = 'singularity.md#Connect to a secured cluster';
const [ACCOUNT_COMMANDS = '', DAEMON_COMMANDS = ''] = readShellBlocks(SECURED_SECTION);

function readYaml(source: string, values: Readonly<Record<string, string>>) {
  return parse(substitute(/^```yaml\n(.*?)^```/ms.exec(readSection(source))?.[1] ?? '', values));
}

function flagsOf(command: string): string[] {
  const flags = new RegExp(`^mesoctl ${command} (.+) \\.\\.\\.$`, 'm').exec(DAEMON_COMMANDS)?.[1];
  if (flags === undefined) throw new Error(`docs/migrate/singularity.md lacks "mesoctl ${command}"`);
  return flags.split(' ');
}

export async function startClusterForSingularity(options: FrameworkClusterOptions): Promise<FrameworkCluster> {
  if (!options.isSecured) return FrameworkCluster.start(options);
  const { agents = 2, agentArgs = [], masterArgs = [] } = options;
  const cluster = await FrameworkCluster.start({
    isSecured: true,
    agents: 0,
    masterArgs: [...flagsOf('master start'), ...masterArgs],
  });
  try {
    const { scratchDir } = cluster.daemons;
    copyFileSync(join(projectRoot, 'monitoring/agent-acls.json'), join(scratchDir, 'agent-acls.json'));
    await execa('sh', ['-ec', `mesoctl() { "${process.execPath}" "${mesoctlPath}" "$@"; }\n${ACCOUNT_COMMANDS}`], {
      cwd: scratchDir,
      env: cleanEnvironment(cluster.env),
      extendEnv: false,
    });
    const flags = flagsOf('agent join').map((word) => word.replace('/etc/mesoctl', scratchDir));
    for (let i = 0; i < agents; i++) await cluster.addAgent([...flags, ...agentArgs]);
    await cluster.untilHealthy();
    return cluster;
  } catch (error) {
    await cluster.stop();
    throw error;
  }
}

export function readToken({ daemons }: FrameworkCluster): string {
  return readFileSync(join(daemons.scratchDir, 'singularity.token'), 'utf8').trim();
}

/** `zooKeeper` is HOST:PORT. */
export function readSettings(cluster: FrameworkCluster, zooKeeper: string): object {
  const open = readYaml('singularity.md#Configure Singularity', {
    'm1:5050,m2:5050,m3:5050': cluster.addresses,
    'zk1:2181': zooKeeper,
  });
  const secured = cluster.secured && readYaml(SECURED_SECTION, { TOKEN: readToken(cluster) });
  return { ...open, mesos: { ...open.mesos, ...secured?.mesos } };
}
