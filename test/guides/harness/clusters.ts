/** Scripts that start the secured cluster which a guide takes for granted. */

export interface ClusterOptions {
  readonly masters?: readonly string[];
  readonly agents?: readonly string[];
  readonly masterFlags?: string;
  /** Flags for all agents, or for each by the name of its machine. */
  readonly agentFlags?: string | Readonly<Record<string, string>>;
}

const TOKEN_FILE = '/mnt/.join-token';
const addressOf = (master: string) => `10.0.0.${master.slice(1)}`;

/** On each machine, the master is the first background job. The daemons write to master.log and agent.log. */
export function cluster({
  masters = ['m1'],
  agents = ['m1'],
  masterFlags = '',
  agentFlags = '',
}: ClusterOptions): string {
  const [first = 'm1', ...others] = masters;
  const createToken = (kind: string) => `${first}# mesoctl token create --join ${kind} >${TOKEN_FILE}`;
  const token = `--token "$(grep -o 'mcj_[^ ]*' ${TOKEN_FILE} | head -n 1)"`;
  const startMaster = (name: string, flags = '') =>
    `${name}# mesoctl master start --name ${name} --ip ${addressOf(name)} ${flags} ${masterFlags} >master.log 2>&1 &`;
  const addresses = masters.map((name) => `${addressOf(name)}:5050`).join(',');
  const flagsOf = (name: string) => (typeof agentFlags === 'string' ? agentFlags : (agentFlags[name] ?? ''));
  const waitFor = (list: string, pattern: string, count: number) =>
    `${first}# until [ "$(mesoctl ${list} list | grep -ciE '${pattern}')" = ${count} ]; do sleep 0.5; done`;
  return [
    startMaster(first),
    ...others.flatMap((name) => [createToken('master'), startMaster(name, `--join ${addressOf(first)}:5060 ${token}`)]),
    ...(others.length > 0 ? [waitFor('master', '(leader|voter) +connected', masters.length)] : []),
    createToken('agent'),
    ...agents.map(
      (name) =>
        `${name}# mesoctl agent join ${addresses} --hostname ${name} ${token} ${flagsOf(name)} >agent.log 2>&1 &`,
    ),
    waitFor('agent', ' active ', agents.length),
    `${first}# rm ${TOKEN_FILE}`,
  ].join('\n');
}

export const ONE_MACHINE = cluster({});
export const THREE_MACHINES = cluster({ masters: ['m1', 'm2', 'm3'], agents: ['m1', 'm2', 'm3'] });
