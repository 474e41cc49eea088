/**
 * A private test network with one network namespace per node and one for the switch, so that nodes can be partitioned
 * without touching the host's network. Requires root and iproute2. `remove` deletes all of it.
 */
import { spawnSync } from 'node:child_process';

export type Cut = 'both' | 'in' | 'out';

/** Returns the address of a node, in a /24 subnet. `index` counts the nodes in the order in which they were added. */
export type AddressPlan = (name: string, index: number) => string;

const SUBNET = '10.99.7';
/** Frames sent to this address are lost silently. A blackhole route would report an error to the sender. */
const UNUSED_MAC = '02:00:00:00:00:ff';
/** The node of the test process itself, in a network made by `Network.createAroundTest`. */
export const CLIENTS = 'clients';

export class Network {
  readonly #prefix: string;
  readonly #nodes: string[] = [];
  readonly #nodeOfAlias = new Map<string, string>();
  readonly #addressOf: AddressPlan;

  private constructor(name: string, addressOf: AddressPlan) {
    this.#prefix = name;
    this.#addressOf = addressOf;
  }

  static create(name: string, addressOf: AddressPlan = (_, index) => `${SUBNET}.${index + 1}`): Network {
    const network = new Network(name, addressOf);
    network.#addSwitch();
    return network;
  }

  /**
   * Creates a network of `nodes`, and connects the network namespace of this process to it as the node CLIENTS. This
   * works only in a tier with `hasPrivateNetwork` (test/tiers.mjs). The network disappears with the tier's worker.
   */
  static createAroundTest(nodes: readonly string[], addressOf?: AddressPlan): Network {
    if (process.env.MESOCTL_TEST_PRIVATE_NETWORK !== '1')
      throw new Error(
        "Refusing to change the machine's own network. Run this test in a tier with hasPrivateNetwork (test/tiers.mjs).",
      );
    const network = Network.create('test', addressOf);
    for (const node of nodes) network.add(node);
    run('ip', 'netns', 'attach', network.namespaceOf(CLIENTS), String(process.pid));
    network.#connect(CLIENTS);
    return network;
  }

  #addSwitch(): void {
    run('ip', 'netns', 'add', this.#switch);
    this.#in(this.#switch, 'link', 'add', 'br0', 'type', 'bridge');
    this.#in(this.#switch, 'link', 'set', 'br0', 'up');
  }

  /** Does nothing if the node exists. */
  add(name: string): void {
    if (this.#nodes.includes(name)) return;
    run('ip', 'netns', 'add', this.namespaceOf(name));
    this.#connect(name);
  }

  /** Gives `node` a second name, for a daemon that runs on the same machine as another. */
  addAlias(alias: string, node: string): void {
    this.#nodeOfAlias.set(alias, node);
  }

  #nodeOf(name: string): string {
    return this.#nodeOfAlias.get(name) ?? name;
  }

  #connect(name: string): void {
    this.#nodes.push(name);
    const namespace = this.namespaceOf(name);
    const port = `p${this.#nodes.length}`;
    this.#in(this.#switch, 'link', 'add', port, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', namespace);
    this.#in(this.#switch, 'link', 'set', port, 'master', 'br0', 'up');
    this.setAddress('add', name);
    this.#in(namespace, 'link', 'set', 'lo', 'up');
    this.#in(namespace, 'link', 'set', 'eth0', 'up');
  }

  /** Returns the command prefix that execs a program on the node. `ip netns exec` would hide the host's cgroups. */
  launcherOf(name: string): readonly string[] {
    return launcherIn(this.namespaceOf(name));
  }

  /** Runs `script` on the node with `sh -e`. */
  shell(name: string, script: string): void {
    const [program = '', ...args] = this.launcherOf(name);
    run(program, ...args, 'sh', '-ec', script);
  }

  /** The command prefix that execs a program in the switch's namespace, where all traffic crosses `br0`. */
  get launcherOfSwitch(): readonly string[] {
    return launcherIn(this.#switch);
  }

  ipOf(name: string): string {
    return this.#addressOf(this.#nodeOf(name), this.#nodes.indexOf(this.#nodeOf(name)));
  }

  /** Adds or removes a node's IP address. Removing it also removes its routes. */
  setAddress(action: 'add' | 'del', name: string): void {
    this.#in(this.namespaceOf(name), 'addr', action, `${this.ipOf(name)}/24`, 'dev', 'eth0');
  }

  /** Silently drops the node's packets in one or both directions. */
  cut(name: string, cut: Cut): void {
    this.#setLoss('add', name, cut);
  }

  heal(name: string, cut: Cut): void {
    this.#setLoss('del', name, cut);
  }

  /** Drops all packets between `name` and each of `others`. Every other node still reaches both sides. */
  partition(name: string, others: readonly string[]): void {
    this.#setNeighbors(name, others, (ip) => ['replace', ip, 'lladdr', UNUSED_MAC, 'nud', 'permanent']);
  }

  /** Undoes `partition`. */
  rejoin(name: string, others: readonly string[]): void {
    this.#setNeighbors(name, others, (ip) => ['flush', 'to', ip, 'nud', 'permanent']);
  }

  #setNeighbors(name: string, others: readonly string[], command: (ip: string) => readonly string[]): void {
    for (const other of others) {
      this.#in(this.namespaceOf(name), 'neigh', ...command(this.ipOf(other)), 'dev', 'eth0');
      this.#in(this.namespaceOf(other), 'neigh', ...command(this.ipOf(name)), 'dev', 'eth0');
    }
  }

  remove(): void {
    for (const name of [...this.#nodes, '']) {
      const namespace = name === '' ? this.#switch : this.namespaceOf(name);
      spawnSync('ip', ['netns', 'del', namespace], { encoding: 'utf8' });
    }
  }

  /** Outgoing packets are dropped at the node's end of the veth pair, and incoming ones at the switch's end. */
  #setLoss(action: 'add' | 'del', name: string, cut: Cut): void {
    const loss = action === 'add' ? ['root', 'blackhole'] : ['root'];
    const port = `p${this.#nodes.indexOf(this.#nodeOf(name)) + 1}`;
    if (cut !== 'in') run('tc', '-n', this.namespaceOf(name), 'qdisc', action, 'dev', 'eth0', ...loss);
    if (cut !== 'out') run('tc', '-n', this.#switch, 'qdisc', action, 'dev', port, ...loss);
  }

  get #switch(): string {
    return `${this.#prefix}-switch`;
  }

  /** Returns the name of the node's network namespace, as `ip` takes it. */
  namespaceOf(name: string): string {
    return `${this.#prefix}-${this.#nodeOf(name)}`;
  }

  #in(namespace: string, ...args: readonly string[]): void {
    run('ip', '-n', namespace, ...args);
  }
}

function launcherIn(namespace: string): readonly string[] {
  return ['nsenter', `--net=/run/netns/${namespace}`, '--'];
}

function run(command: string, ...args: readonly string[]): void {
  const done = spawnSync(command, args, { encoding: 'utf8' });
  if (done.status !== 0) throw new Error(`${command} ${args.join(' ')}: ${done.error?.message ?? done.stderr}`);
}
