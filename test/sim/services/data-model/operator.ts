/** Runs command lines through the product's own command code, and reports the consent in each of them to the oracle. */
import { parseArgs } from 'node:util';
import { MesoError } from '../../../../src/base/error.js';
import {
  controlRollout,
  deleteApps,
  restartApp,
  rollBackApp,
  scaleApp,
} from '../../../../src/cli/workloads/app/change-apps.js';
import { setApp } from '../../../../src/cli/workloads/app/set-app.js';
import { wipeInstance } from '../../../../src/cli/workloads/app/wipe-instance.js';
import { backUpVolumes } from '../../../../src/cli/workloads/volume/backup-volume.js';
import { deleteVolume } from '../../../../src/cli/workloads/volume/delete-volume.js';
import { dismissVolume } from '../../../../src/cli/workloads/volume/dismiss-volume.js';
import { exportVolume } from '../../../../src/cli/workloads/volume/export-volume.js';
import { importVolume } from '../../../../src/cli/workloads/volume/import-volume.js';
import { restoreVolumes } from '../../../../src/cli/workloads/volume/restore-volume.js';
import type { ActionRequest } from '../../../../src/services/api/changes.js';
import { ServicesClient } from '../../../../src/services/api/services-client.js';
import type { ServicesEffect } from '../../../../src/services/core/protocol/protocol.js';
import { uuidOf } from '../../../../src/services/records/instance-id.js';
import { instanceReference, toVolumeRows, type VolumeRow } from '../../../../src/views/fields/services/volume-rows.js';
import { matchVolumes } from '../../../../src/views/operations/volumes/volume-reference.js';
import { ADDRESS, Boundary, COMMON_FLAGS, NO_TIMEOUT } from './boundary.js';
import { type Import, Oracle, Violation } from './oracle.js';
import { type ProjectFile, toEarlierDocuments, toProjectDocument } from './project-file.js';
import { Repository } from './repository.js';
import type { Directory } from './rows.js';
import { World } from './world.js';

const FLAG = { type: 'boolean', default: false } as const;
const TEXT = { type: 'string' } as const;
const OPTIONS = {
  ...{ agent: TEXT, confirm: TEXT, from: TEXT, replace: FLAG, finish: FLAG, force: FLAG, prune: FLAG },
  ...{ volumes: FLAG, 'no-start': FLAG, 'accept-data-risk': FLAG },
};

/** A refusal names a command, a flag or other arguments, unless there is nothing to do, or the file lacks a key. */
const LEADS_ON = /mesoctl \w| --\w|Try: (shop|one of these names)|has no rollout to|add the key "backup"/;
/** The warnings which say that an archive lacks some writes. */
const NEWER_DATA = /Warning: (another copy may have newer data|\S+ on \S+ (was|may have been) used |any writes to)/;
const UNKNOWN_HOME = /no task of it was found after the snapshot restore/;
const DATA_RISK = /warning: the rollback of \S+ risks its data.*undo the rollback: mesoctl app rollback /;

function parse(line: string) {
  const { positionals, values } = parseArgs({ args: line.split(' '), options: OPTIONS, allowPositionals: true });
  const [topic, verb, name = '', argument] = positionals;
  return { command: `${topic} ${verb}`, name, argument, flags: { ...COMMON_FLAGS, ...values } };
}

type CommandLine = ReturnType<typeof parse>;

export class Operator {
  /** The commands, each followed by its indented output and effects. */
  readonly transcript: string[] = [];
  /** The commands that have succeeded, each alone and with each of its flags. */
  readonly covered = new Set<string>();
  readonly repository = new Repository();
  readonly oracle = new Oracle(this.repository);
  readonly services = new ServicesClient({ address: ADDRESS });
  readonly boundary: Boundary;
  /** The file of the last deployment that was not refused. */
  acceptedFile: ProjectFile;
  /** The files of all deployments that were not refused. */
  readonly earlierFiles: ProjectFile[] = [];
  readonly #imports: Import[] = [];
  readonly #print = (line: string) => void this.transcript.push(`    ${line}`);

  constructor(
    private seed: number,
    public file: ProjectFile,
    private readonly onEffect?: (effect: ServicesEffect) => void,
  ) {
    this.acceptedFile = file;
    this.boundary = new Boundary(this.#createWorld(), this.repository, this.#print, (one) => this.#imports.push(one));
  }

  get world(): World {
    return this.boundary.world;
  }

  /** Loses every machine, and starts a new cluster. Only the repository and the operator's files remain. */
  rebuildCluster(): void {
    const { elapsedMs } = this.world;
    this.oracle.clusterLost();
    this.boundary.world = this.#createWorld();
    this.world.skip(elapsedMs + 60_000);
  }

  async listVolumes(): Promise<readonly VolumeRow[]> {
    return toVolumeRows((await this.services.volumes(NO_TIMEOUT)).volumes);
  }

  /** Records an event that is no command. */
  note(event: string, object = ''): void {
    this.transcript.push(`# ${event} ${object}`);
    this.covered.add(event);
  }

  /** Lets the cluster settle, checks the invariants, and then lets every task write a row. */
  async rest(): Promise<void> {
    const { oracle, services, world } = this;
    await world.rest();
    oracle.check();
    const listProblems = async () => (await services.problems(NO_TIMEOUT))?.problems ?? [];
    await oracle.checkAtRest(world.reachableWriters, world.deployed, listProblems);
    for (const writer of world.writers) world.write(writer);
    world.settle();
  }

  /** Runs a command without waiting for its effects. Returns its error, if any. */
  async run(line: string, changesLeft = Number.POSITIVE_INFINITY): Promise<MesoError | undefined> {
    const note = Number.isFinite(changesLeft) ? `  # interrupted after ${changesLeft} changes` : '';
    this.transcript.push(`mesoctl ${line}${/ (deploy|set)/.test(line) ? `  # ${describeFile(this.file)}` : note}`);
    const parsed = parse(line);
    this.boundary.changesLeft = changesLeft;
    try {
      await this.#dispatch(parsed);
      for (const flag of ['', ...(line.match(/ --\S+/g) ?? [])]) this.covered.add(parsed.command + flag);
      return undefined;
    } catch (error) {
      if (!(error instanceof MesoError) || error.code === 'INTERNAL') throw error;
      const text = [`Error: ${error.message}`, ...error.suggestions].join(' | Try: ');
      this.#print(text);
      if (['REFUSED', 'AMBIGUOUS'].includes(error.code) && !LEADS_ON.test(text))
        throw new Violation('names the next command', `"${parsed.command}" is refused without a command or flag`);
      return error;
    } finally {
      this.boundary.changesLeft = Number.POSITIVE_INFINITY;
    }
  }

  #createWorld(): World {
    const hosts = this.seed % 3 === 0 ? ['m1', 'm2', 'm3'] : ['m1', 'm2'];
    return new World(this.seed++, hosts, this.oracle, this.#print, { onEffect: this.onEffect });
  }

  async #dispatch(line: CommandLine): Promise<unknown> {
    const { argument, command, flags, name } = line;
    const { file, oracle, services, world } = this;
    const { force, prune } = flags;
    const accepted = flags['accept-data-risk'] ? { accept_data_risk: true } : undefined;
    switch (command) {
      case 'app deploy':
        await services.native.apply({ documents: toEarlierDocuments(file) }, NO_TIMEOUT);
        this.acceptedFile = file;
        return oracle.fileAccepted({ ...file, hasBackup: false });
      case 'project deploy': {
        const options = { force, prune, no_start: flags['no-start'], allow_missing_secrets: true, ...accepted };
        const { warnings } = await services.native.apply(
          { documents: [toProjectDocument(file)], ...options },
          NO_TIMEOUT,
        );
        for (const { message } of warnings) this.#print(`warning: ${message}`);
        if (warnings.some(({ message }) => UNKNOWN_HOME.test(message))) oracle.homeForgotten();
        this.acceptedFile = file;
        this.earlierFiles.push({ ...file, failing: undefined });
        return oracle.fileAccepted(file, accepted !== undefined);
      }
      case 'project rollback':
        return this.#rollBack(line);
      case 'project stop':
      case 'project start':
      case 'project restart':
      case 'project abort': {
        const request = { kind: 'project', name, action: command.split(' ')[1], ...(force && { force }), ...accepted };
        await services.native.act(request as ActionRequest, NO_TIMEOUT);
        return accepted && oracle.lossesAccepted();
      }
      case 'project delete': {
        const all = world.machines.flatMap(({ directories }) => [...directories.values()]);
        await services.native.delete({ kind: 'project', name, volumes: flags.volumes }, NO_TIMEOUT);
        oracle.definitionsLost();
        return flags.volumes && oracle.deletionAccepted(all);
      }
      case 'app scale':
        return scaleApp(name, Number(argument), flags);
      case 'app set':
        return this.#setImage(line);
      case 'app promote':
      case 'app pause':
      case 'app resume':
        return controlRollout(name, command.slice('app '.length) as Parameters<typeof controlRollout>[1], flags);
      case 'app abort':
        return this.#rollBackApp(line, () => controlRollout(name, 'abort', flags));
      case 'app restart':
        await restartApp(name, flags);
        return accepted && oracle.lossesAccepted();
      case 'app rollback':
        return this.#rollBackApp(line, () => rollBackApp(name, argument, flags));
      case 'app delete':
        await this.#delete(name, () => deleteApps([name], flags), `/${name}`);
        return oracle.definitionsLost();
      case 'app wipe':
        return this.#delete(name, (confirm) => wipeInstance(name, { ...flags, confirm }));
      case 'volume delete':
        return this.#delete(name, (confirm) => deleteVolume(name, { ...flags, confirm }));
      case 'volume dismiss':
        return dismissVolume(name, flags);
      case 'volume export':
        return exportVolume(name, argument ?? '', flags);
      case 'volume import':
        return this.#transfer(line, () => importVolume(name, argument ?? '', flags));
      case 'volume restore':
        return this.#transfer(line, () => restoreVolumes(name, argument, flags));
      case 'volume backup':
        return backUpVolumes(name, flags);
      case 'task kill':
        return world.cluster.kill(name);
      case 'agent drain':
        return world.setState(world.machineOf(name), 'drained');
      case 'agent reactivate':
        return world.setState(world.machineOf(name), 'up');
      case 'agent gone':
        return world.setState(world.machineOf(name), 'gone');
      default:
        throw new Error(`the model does not implement "mesoctl ${command}"`);
    }
  }

  /** Gives the deployed `db` the image of the edited file, outside a release. */
  async #setImage({ flags, name }: CommandLine): Promise<void> {
    const { failing, image } = this.file;
    const { mounts = {} } = this.world.deployed.find(({ service }) => service === 'db') ?? {};
    const program = { service: 'db', image, mounts, crashes: failing === 'db' };
    const input = { image: `db:${image}`, env: [`PROGRAM=${JSON.stringify(program)}`], words: [] };
    await setApp(name, input, { ...flags, 'dry-run': false });
    this.acceptedFile = { ...this.acceptedFile, image };
    this.oracle.programsNamed([program]);
  }

  async #rollBack({ argument, flags, name }: CommandLine): Promise<void> {
    const options = { release: argument ? Number(argument) : undefined, accept_data_risk: flags['accept-data-risk'] };
    await this.services.native.act({ kind: 'project', name, action: 'rollback', ...options }, NO_TIMEOUT);
    if (!options.accept_data_risk) return;
    const targets = Object.values(this.world.core.view.projects.get(name)?.[0].plan.spec.services ?? {});
    this.oracle.programsNamed(
      targets.flatMap(({ kind, spec }) => (kind === 'app' ? JSON.parse(`${spec.env.PROGRAM}`) : [])),
    );
  }

  /** The rollback of one app names its old version only with the flag, or if it warns and says how to undo it. */
  async #rollBackApp({ command, flags, name }: CommandLine, send: () => Promise<number>): Promise<void> {
    const outputAt = this.transcript.length;
    await send();
    const hasWarned = DATA_RISK.test(this.transcript.slice(outputAt).join());
    if (hasWarned) this.covered.add(`warned ${command}`);
    if (hasWarned && !flags['accept-data-risk']) this.oracle.riskTaken();
    if (hasWarned || flags['accept-data-risk'])
      this.oracle.programsNamed(this.world.deployed.filter(({ service }) => name === `shop/${service}`));
  }

  /** The consent covers what `volume list` shows under the name. With `owner`, it omits shared volumes. */
  async #delete(name: string, send: (confirm: string) => Promise<number>, owner?: string): Promise<void> {
    // Deleting an app leaves the volumes that were kept from an earlier definition.
    const rows = matchVolumes(await this.listVolumes(), name).filter(
      ({ appId, isKept }) => owner === undefined || (appId === owner && !isKept),
    );
    // An instance's volumes are deleted together, including those that it no longer mounts.
    const directories = rows.flatMap(({ host, id, instanceId = '', isPartial }) =>
      [...this.world.machineOf(host).directories].flatMap(([other, directory]) =>
        other === id || (!isPartial && other.includes(uuidOf(instanceId))) ? directory : [],
      ),
    );
    await send(rows[0]?.appId?.slice(1) ?? name);
    this.oracle.deletionAccepted(directories);
  }

  async #transfer({ argument, command, flags, name }: CommandLine, send: () => Promise<number>): Promise<void> {
    const listed = await this.listVolumes();
    // A restore of the project onto an agent replaces its volumes, wherever they are.
    const named = (name === 'shop' && flags.agent !== undefined ? listed : matchVolumes(listed, name)).flatMap(
      (row) => this.#directoryOf(row) ?? [],
    );
    const outputAt = this.transcript.length;
    this.repository.lastDumped = undefined;
    let hasSucceeded = false;
    try {
      hasSucceeded = (await send()) === 0;
    } finally {
      const output = this.transcript.slice(outputAt).join();
      const rows = this.#imports.length === 0 ? [] : await this.listVolumes();
      const imports = this.#imports.splice(0).flatMap((one) => {
        const row = rows.find((listed) => this.#directoryOf(listed) === one.directory);
        if (row === undefined) return [];
        const isShared = row.appId === `/shop:${row.name}`;
        const handOver = isShared ? `shop:${row.name} is now on` : `The instance is now ${instanceReference(row)}`;
        return { ...one, volume: row.name, isShared, isHandedOver: output.includes(handOver) };
      });
      if (imports.length > 0 && !hasSucceeded) this.covered.add(`interrupted ${command}`);
      if (hasSucceeded && command === 'volume restore' && argument) this.covered.add('volume restore ID');
      this.oracle.transferred({
        imports,
        named,
        hasId: argument !== undefined || flags.from !== undefined,
        replaces: flags.replace,
        hasWarned: NEWER_DATA.test(output),
        isFinished: hasSucceeded && !output.includes('is not finished'),
        scope: (name === 'shop' ? this.world.deployed.flatMap(({ mounts }) => Object.values(mounts)) : []).filter(
          // A volume that does not exist may be skipped with a warning, because no service starts without it.
          (volume) => listed.some((row) => row.name === volume) || !output.includes(`Warning: shop:${volume} `),
        ),
      });
    }
  }

  #directoryOf({ host, id }: VolumeRow): Directory | undefined {
    return this.world.machineOf(host).directories.get(id);
  }
}

function describeFile(file: ProjectFile): string {
  return Object.entries(file)
    .flatMap(([key, value]) => (value === true ? key : value ? `${key}=${value}` : []))
    .join(' ');
}
