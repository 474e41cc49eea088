/**
 * Debian's CNI plugins on a fake host. A wrapper script with each plugin's name enters the fake host first, so all
 * changes happen there. Containers are network namespaces without processes.
 */
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { FakeHost } from '../../harness/fake-host.js';

const PLUGINS = '/usr/lib/cni';

export class FakeHostPlugins {
  readonly pluginDir: string;
  readonly configDir: string;
  /** The directory where the host-local plugin records allocated addresses. */
  readonly dataDir: string;

  private constructor(
    readonly host: FakeHost,
    private readonly root: string,
  ) {
    this.pluginDir = this.#make('plugins');
    this.configDir = this.#make('networks');
    this.dataDir = this.#make('addresses');
    host.run('mount', ['-t', 'tmpfs', 'containers', this.#make('containers')]);
    for (const name of readdirSync(PLUGINS)) {
      const path = join(this.pluginDir, name);
      writeFileSync(path, `#!/bin/sh\nexec ${host.launcher.join(' ')} ${join(PLUGINS, name)}\n`);
      chmodSync(path, 0o755);
    }
  }

  static async open(): Promise<FakeHostPlugins> {
    const host = await FakeHost.open();
    return new FakeHostPlugins(host, mkdtempSync(join(tmpdir(), 'mesoctl-cni-')));
  }

  configure(name: string, ...plugins: readonly object[]): void {
    this.configureFile(`${name}.conflist`, { cniVersion: '1.0.0', name, plugins });
  }

  configureFile(file: string, configuration: object): void {
    writeFileSync(join(this.configDir, file), JSON.stringify(configuration));
  }

  /** Creates a network namespace and returns its path. */
  makeContainer(name: string): string {
    const path = join(this.root, 'containers', name);
    this.host.shell(`touch ${path} && unshare --net=${path} ip link set lo up`);
    return path;
  }

  async close(): Promise<void> {
    await this.host.close();
    rmSync(this.root, { recursive: true, force: true });
  }

  #make(name: string): string {
    const path = join(this.root, name);
    mkdirSync(path);
    return path;
  }
}
