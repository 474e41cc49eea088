/** Machines with systemd in a network of their own, and cases of which each begins where the one before has left them. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Network } from '../failover/network.js';
import { projectRoot } from '../harness/process.mjs';
import type { Tier } from '../harness/tier.mjs';
import { bareDebian } from './bare-debian.js';
import type { Release } from './make.js';
import { SystemContainer } from './system-container.js';

export const PATIENT = { deadlineMs: 300_000, pollMs: 500 };
const DEADLINE_MS = 15 * 60_000;

/** The one block of shell commands in a page of docs/ that has `words`. */
export function scriptOfManual(page: string, words: string): string {
  const manual = readFileSync(join(projectRoot, 'docs', page), 'utf8');
  const blocks = [...manual.matchAll(/^```sh\n(.*?)^```$/gms)].map(([, block = '']) => block);
  const [script, ...others] = blocks.filter((block) => block.includes(words));
  assert.ok(script !== undefined && others.length === 0, `${page} has not one block with "${words}"`);
  return script;
}

export class Machines<Name extends string> {
  readonly #machines = new Map<Name, SystemContainer>();
  readonly #skip =
    process.getuid?.() === 0 && spawnSync('mmdebstrap', ['--version']).status === 0
      ? undefined
      : 'needs root and mmdebstrap';
  #network: Network | undefined;
  #isSound = true;

  /** `title` comes before the names of the cases. */
  constructor(
    readonly tier: Tier,
    readonly title: string,
    readonly scratch: string,
  ) {}

  get network(): Network {
    assert.ok(this.#network !== undefined);
    return this.#network;
  }

  at(name: Name): SystemContainer {
    const machine = this.#machines.get(name);
    assert.ok(machine !== undefined, name);
    return machine;
  }

  addCase(name: string, act: () => Promise<string | undefined> | Promise<void>): void {
    const actOrTell = async () => {
      if (!this.#isSound) throw new Error('an earlier case failed');
      this.#isSound = false;
      const note = await act().catch(async (error: Error) => {
        throw new Error([error.message, ...(await this.#logs())].join('\n'));
      });
      this.#isSound = true;
      return note;
    };
    this.tier.add(`${this.title}: ${name}`, actOrTell, { deadlineMs: DEADLINE_MS, skip: this.#skip });
  }

  /** They know each other by name. Each has the package of `releaseOf` at /srv/mesoctl.deb, and has not installed it. */
  async boot(names: readonly Name[], releaseOf: (name: Name) => Release): Promise<void> {
    const debian = await bareDebian(['jq', 'libatomic1', 'openssh-server']);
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

  /** May be called again. */
  async end(): Promise<void> {
    for (const machine of this.#machines.values()) await machine.powerOff();
    this.#network?.remove();
  }

  #logs(): Promise<string[]> {
    const script = 'journalctl -q -n 8 --no-pager -u "mesoctl-*" | cut -c1-300';
    return Promise.all([...this.#machines.values()].map((machine) => machine.run(script).catch(() => '')));
  }
}
