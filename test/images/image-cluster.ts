/** A master with services and one agent. The tier has a private network, so the agent's bridge never touches that of the machine. */
import { type CliResult, CommandHost } from '../e2e/cli-process.js';
import { type ServicesCluster, startServicesCluster, waitForScheduler } from '../e2e/services-fixture.js';

const RESOURCES = 'cpus:16;mem:32768;disk:65536;ports:[31000-32000]';

export class ImageCluster {
  readonly #commands: CommandHost;

  private constructor(
    readonly daemons: ServicesCluster,
    /** The URL of the Marathon API. */
    readonly api: string,
  ) {
    this.#commands = new CommandHost({ env: { MESOCTL_MASTER: daemons.master.address } });
  }

  static async start(imageDir: string, agentArgs: readonly string[] = []): Promise<ImageCluster> {
    if (process.env.MESOCTL_TEST_PRIVATE_NETWORK !== '1')
      throw new Error('This test needs a private network. Run it with: npm run test:system -- images');
    const daemons = await startServicesCluster({ agents: 0, masterArgs: ['--allocation-interval', '100ms'] });
    try {
      await daemons.addAgent({ resources: RESOURCES, args: ['--docker-registry', imageDir, ...agentArgs] });
      return new ImageCluster(daemons, await waitForScheduler(daemons.master));
    } catch (error) {
      await daemons.stop();
      throw error;
    }
  }

  /** Runs a command of mesoctl, whatever its exit status. */
  try(...args: readonly string[]): Promise<CliResult> {
    return this.#commands.run(args);
  }

  /** Runs a command of mesoctl that must succeed, and returns its stdout followed by its stderr. */
  async run(...args: readonly string[]): Promise<string> {
    const { status, stderr, stdout } = await this.try(...args);
    if (status !== 0) throw new Error(`mesoctl ${args.join(' ')} exited with status ${status}:\n${stdout}${stderr}`);
    return stdout + stderr;
  }

  async stop(): Promise<void> {
    await this.#commands.stop();
    await this.daemons.stop();
  }
}
