/** Machines with systemd in a private network, and test steps that each continue from the state of the previous one. */
import assert from 'node:assert/strict';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll } from 'vitest';
import { Network } from '../failover/network.js';
import { projectRoot } from '../harness/process.mjs';
import { createSteps } from '../harness/steps.js';
import { bareDebian } from './bare-debian.js';
import type { Release } from './make.js';
import { SystemContainer } from './system-container.js';

/** Most probes start the CLI, so they are polled slowly. */
export const SLOW_POLL = { deadlineMs: 300_000, pollMs: 1000 };
const DEADLINE_MS = 30 * 60_000;

/** Returns the only shell code block that contains `words` in a page of docs/. */
export function scriptOfManual(page: string, words: string): string {
  const manual = readFileSync(join(projectRoot, 'docs', page), 'utf8');
  const blocks = [...manual.matchAll(/^```sh\n(.*?)^```$/gms)].map(([, block = '']) => block);
  const [script, ...others] = blocks.filter((block) => block.includes(words));
  assert.ok(script !== undefined && others.length === 0, `${page} has not one block with "${words}"`);
  return script;
}

export class Machines<Name extends string> {
  readonly #machines = new Map<Name, SystemContainer>();
  readonly #step = createSteps();
  #network: Network | undefined;

  /** Call it inside a `describe`, at whose end the machines stop. `title` names their network and their directory. */
  constructor(
    readonly title: string,
    readonly scratch: string,
  ) {
    afterAll(() => this.#stop());
  }

  get network(): Network {
    assert.ok(this.#network !== undefined);
    return this.#network;
  }

  at(name: Name): SystemContainer {
    const machine = this.#machines.get(name);
    assert.ok(machine !== undefined, name);
    return machine;
  }

  /** Declares a step whose failure includes the end of each machine's journal. */
  step(title: string, body: () => Promise<unknown>): void {
    const withLogs = () =>
      body().catch(async (error: Error) => {
        throw new Error([error.message, ...(await this.#logs())].join('\n'));
      });
    this.#step(title, withLogs, { timeout: DEADLINE_MS });
  }

  /** The machines resolve each other's names. Each has `packages` installed, and its release uninstalled at /srv/mesoctl.deb. */
  async boot(
    names: readonly Name[],
    releaseOf: (name: Name) => Release,
    packages: readonly string[] = [],
    suite?: string,
  ): Promise<void> {
    const debian = await bareDebian(['libatomic1', ...packages], suite);
    const network = Network.create(`mesoctl-${process.pid}-${this.title}`);
    this.#network = network;
    for (const name of names) network.add(name);
    const hosts = names.map((name) => `${network.ipOf(name)} ${name}\n`).join('');
    for (const name of names) {
      const machine = new SystemContainer(name, debian, join(this.scratch, this.title, name), network.launcherOf(name));
      this.#machines.set(name, machine);
      await machine.boot();
      writeFileSync(machine.pathOf('/etc/hosts'), `127.0.0.1 localhost\n${hosts}`);
      copyFileSync(releaseOf(name).ownDeb, machine.pathOf('/srv/mesoctl.deb'));
    }
  }

  async #stop(): Promise<void> {
    for (const machine of this.#machines.values()) await machine.powerOff();
    this.#network?.remove();
  }

  #logs(): Promise<string[]> {
    const script = 'journalctl -q -n 8 --no-pager -u "mesoctl-*" | cut -c1-300';
    return Promise.all([...this.#machines.values()].map((machine) => machine.run(script).catch(() => '')));
  }
}
