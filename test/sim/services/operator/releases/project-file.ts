/** The file that the operator edits, and the project definition that stands for it. */
import type { ProjectSpec, ServiceSpec } from '../../../../../src/services/spec/project-spec.js';
import { runSpec } from '../../job-simulation.js';
import { app, job, shop } from '../../projects/project-simulation.js';
import { ROLE } from '../../reserving-cluster.js';
import { residentSpec } from '../../resident-simulation.js';
import { httpCheck } from '../../specs.js';
import type { Edit, Policy, Program, Service } from './scenario.js';

export interface Version {
  readonly service: Service;
  readonly program: Program;
  readonly build: number;
  /** The digest. All images have the same tag. */
  readonly image: number;
  readonly isIrreversible: boolean;
}

export type Versions = ReadonlyMap<Service, Version>;

export const TAG = 'shop:latest';
export const DEADLINE_SECONDS = 30;
export const STABLE_SECONDS = 10;
export const VOLUMES: Partial<Record<Service, string>> = {
  db: 'data',
  migrate: 'files',
  worker: 'files',
  consumer: 'files',
};
export const NEEDS: Partial<Record<Service, ServiceSpec['needs']>> = {
  migrate: { db: 'ready' },
  web: { migrate: 'succeeded' },
  worker: { db: 'started' },
  consumer: { db: 'started' },
};

export const idOf = (service: Service): string => (service === 'migrate' ? 'shop.migrate' : `/shop/${service}`);
export const instancesOf = (service: Service): number => (service === 'web' ? 2 : 1);
export const nameOf = (version: Version | undefined): string =>
  version === undefined
    ? 'nothing'
    : `${version.service} v${version.build} (${version.program}, image ${version.image})`;

export function works({ program, service }: Version, { hasChecks }: Policy): boolean {
  return program === 'good' || program === 'slow' || (program === 'sick' && !hasChecks && service !== 'migrate');
}

/** Reads a version back from the command and the pinned image of a task or a definition. */
export function versionOf(command = '', image = ''): Version {
  return { ...JSON.parse(command), image: Number(/sha256:(\d+)/.exec(image)?.[1]) };
}

export class ProjectFile {
  #versions = new Map<Service, Version>();
  #builds = 0;

  constructor(private readonly policy: Policy) {
    for (const service of ['db', 'migrate', 'web', 'worker'] as const) this.#build(service, 'good');
  }

  get versions(): Versions {
    return new Map(this.#versions);
  }

  /** `revert` returns to `lastGood`. */
  edit(edit: Edit, lastGood?: Versions): void {
    const versions = this.#versions;
    const worker = versions.has('consumer') ? 'consumer' : 'worker';
    const service = 'service' in edit && edit.service !== 'worker' ? edit.service : worker;
    const version = versions.get(service);
    if (edit.do === 'edit') this.#build(service, edit.program, edit.risky);
    if (edit.do === 'revert') this.#versions = new Map(lastGood ?? versions);
    if (edit.do === 'correct')
      for (const one of versions.values()) if (!works(one, this.policy)) this.#build(one.service, 'good');
    if (version === undefined) return;
    if (edit.do === 'move-tag') versions.set(service, { ...version, image: ++this.#builds });
    if (edit.do === 'remove' && (service === worker || service === 'cache')) versions.delete(service);
    if (edit.do === 'rename') {
      const renamed = worker === 'worker' ? 'consumer' : 'worker';
      versions.set(renamed, { ...version, service: renamed }).delete(worker);
    }
  }

  toSpec(): ProjectSpec {
    const { allowsRollback, onFailure } = this.policy;
    const volume = { size: 100, isFilled: true, allowsRollback };
    return shop(
      Array.from(this.#versions.values(), (version) => this.#toService(version)),
      {
        volumes: { data: volume, files: volume },
        release: { onFailure, deadlineSeconds: DEADLINE_SECONDS, stableForSeconds: STABLE_SECONDS },
      },
    );
  }

  #build(service: Service, program: Program, isRisky = false): void {
    const build = ++this.#builds;
    const image = isRisky ? build : (this.#versions.get(service)?.image ?? build);
    this.#versions.set(service, { service, program, build, image, isIrreversible: isRisky && service === 'migrate' });
  }

  #toService({ image, ...version }: Version): ServiceSpec {
    const { isIrreversible, service } = version;
    const [cmd, needs, volume] = [JSON.stringify(version), NEEDS[service], VOLUMES[service]];
    const imageDigests = { [TAG]: `sha256:${image}` };
    const docker = { image: TAG, forcePullImage: false, privileged: false, parameters: [] };
    const common = {
      container: { type: 'MESOS', docker, volumes: [] } as const,
      ...(volume && { sharedVolumes: [{ volume: `shop:${volume}`, containerPath: volume, mode: 'RW' }] as const }),
    };
    if (service === 'migrate') {
      const run = runSpec({ ...common, cmd, role: ROLE, cpus: 0.1 });
      return { ...job(service, cmd, needs, { run }), imageDigests, ...(isIrreversible && { isIrreversible }) };
    }
    const { unreachableStrategy, upgradeStrategy } = residentSpec('/any');
    const settings = {
      ...common,
      ...(volume && { unreachableStrategy, upgradeStrategy }),
      instances: instancesOf(service),
      maxLaunchDelaySeconds: 5,
      healthChecks: this.policy.hasChecks ? [httpCheck({ protocol: 'COMMAND', command: { value: 'true' } })] : [],
    };
    return { ...app(service, cmd, needs, settings), imageDigests };
  }
}
