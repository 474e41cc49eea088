/** A cluster with one project, whose releases succeed at once. */

import type { MesoError } from '../../../../src/base/error.js';
import { mapValues } from '../../../../src/base/map-values.js';
import type { AppReport } from '../../../../src/services/api/reports.js';
import {
  type ProjectPlan,
  type ProjectRequest,
  type ProjectState,
  planProject,
} from '../../../../src/services/plan/plan-project.js';
import type { ExistingVolume } from '../../../../src/services/plan/project-volumes.js';
import type { Job } from '../../../../src/services/records/jobs.js';
import type { Release } from '../../../../src/services/records/projects.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { imagesOf } from '../../../../src/services/spec/image-digests.js';
import type { JobSpec } from '../../../../src/services/spec/job-spec.js';
import {
  DEFAULT_RELEASE_SETTINGS,
  type ProjectSpec,
  type ServiceSpec,
} from '../../../../src/services/spec/project-spec.js';

type Options = Omit<ProjectRequest, 'at' | 'document'> & { readonly pull?: boolean };

export const digest = (digit: number) => `sha256:${String(digit).repeat(64)}`;

export class ProjectCluster {
  /** The digests and TCP ports of images by tag. Other images cannot be read. */
  registry: Record<string, { readonly digest: string; readonly ports?: readonly number[] }> = {};
  /** The apps and jobs by id, as they are stored. */
  readonly deployed = new Map<string, ServiceSpec>();
  volumes: readonly ExistingVolume[] = [];
  releases: readonly Release[] = [];
  current: ProjectSpec | undefined;
  settings: Partial<Pick<ProjectState, 'defaults' | 'enforcesRole'>> = {};

  /** Makes the definitions release 0 of the project `shop`. */
  adopt(definitions: readonly (AppSpec | JobSpec)[]): this {
    for (const spec of definitions)
      this.deployed.set(spec.id, 'run' in spec ? { kind: 'job', spec, needs: {} } : { kind: 'app', spec, needs: {} });
    const services = Object.fromEntries([...this.deployed].map(([id, one]) => [id.replace(/^\/?[^./]+./, ''), one]));
    const rest = { labels: {}, volumes: {}, secrets: {}, release: DEFAULT_RELEASE_SETTINGS };
    this.#record({ name: 'shop', role: 'marathon', services, ...rest }, 0);
    return this;
  }

  plan(written: object, { pull = false, ...options }: Options = {}): ProjectPlan {
    const request = { document: JSON.parse(JSON.stringify(written)), at: [], ...options };
    const reportOf = (id: string) => {
      const { imageDigests, spec } = this.deployed.get(id) ?? {};
      return spec && { spec, imageDigests, version: 'v', deployments: [], wanted: (spec as AppSpec).instances };
    };
    const state: ProjectState = {
      ...{ current: this.current, releases: this.releases, volumes: this.volumes, nowMs: 0 },
      ...{ enforcesRole: () => false, defaults: undefined, ...this.settings },
      app: (id) => reportOf(id) as AppReport | undefined,
      job: (id) => reportOf(id) as Job | undefined,
    };
    const digests = planProject(request, state).images.map(({ isUnchanged, pinned, spec }) => {
      const pins = imagesOf('run' in spec ? spec.run : spec).map(({ name }) => {
        const isResolved = pull || (pinned[name] === undefined && !isUnchanged);
        return [name, (isResolved ? this.registry[name]?.digest : undefined) ?? pinned[name]];
      });
      return Object.fromEntries(pins.filter(([, pin]) => pin !== undefined));
    });
    const exposed = mapValues(this.registry, ({ ports = [] }) => ports.map((port) => ({ port, protocol: 'tcp' })));
    return planProject(request, state, { digests, exposedPorts: new Map(Object.entries(exposed)) });
  }

  deploy(document: object, options?: Options): ProjectPlan {
    const plan = this.plan(document, options);
    for (const service of Object.values(plan.spec.services))
      if (service.deferred === undefined) this.deployed.set(service.spec.id, service);
    const shared = Object.entries(plan.spec.volumes).filter(([, { perInstance }]) => perInstance === undefined);
    this.volumes = [...shared.map(([name, { size }]) => ({ name, size })), ...this.volumes];
    this.#record(plan.spec, (this.releases[0]?.number ?? 0) + 1);
    return plan;
  }

  /** Returns the errors as `path: message`. */
  errorsOf(document: object, options?: Options): readonly string[] {
    try {
      this.plan(document, options);
      return [];
    } catch (error) {
      const fields = (error as MesoError).details.fields as { path: string[]; message: string }[];
      return fields.map(({ message, path }) => `${path.join('.')}: ${message}`);
    }
  }

  #record(spec: ProjectSpec, number: number): void {
    const step = { change: 'update', state: 'applied' } as const;
    const steps = Object.fromEntries(Object.values(spec.services).map((one) => [one.spec.id, step]));
    const plan = { action: 'deploy', createdAt: 0, by: {}, spec } as const;
    this.releases = [{ project: spec.name, number, plan, state: 'succeeded', steps }, ...this.releases];
    this.current = { ...spec, services: { ...this.current?.services, ...spec.services } };
  }
}

/** Returns the change of each service that has one. */
export function changesOf({ services }: ProjectPlan): Record<string, string> {
  return Object.fromEntries(services.flatMap(({ change, name }) => (change === 'none' ? [] : [[name, change]])));
}

export function appOf({ spec }: ProjectPlan, name: string): AppSpec {
  return spec.services[name]?.spec as AppSpec;
}
