/**
 * A draft is a whole definition before its defaults and rules. Every format produces one, and `completion/` turns it
 * into the stored type. It has the stored fields, except where Marathon's and Metronome's error paths need their shape.
 */
import type {
  AppCheck,
  AppContainer,
  AppSpec,
  DockerImage,
  ExternalVolume,
  RolloutSpec,
  RouteSpec,
} from '../app-spec.js';
import type { PersistentVolume } from '../common-spec.js';
import type { APP_FIELDS, HiddenName } from '../fields.js';
import type { ImageOptions } from '../images/image-options.js';
import type { RequestedImageSettings } from '../images/image-semantics.js';
import type { JobSpec, RunSpec, Schedule } from '../job-spec.js';
import type { PodSpec, PodVolume } from '../pod-spec.js';

export type Optional<Fields> = { readonly [Name in keyof Fields]?: Fields[Name] | undefined };

/** `Stored` with the fields of `Changes` added or replaced. Only the fields in `Needed` are required. */
type Draft<Stored, Changes, Needed extends keyof Stored = never> = Pick<Stored, Needed> &
  Optional<Omit<Stored, keyof Changes | Needed> & Changes>;

type Constraints = readonly (readonly string[])[];
type NamedConstraint<Key extends string> = Record<Key | 'operator', string> & Optional<{ value: string }>;

export type PersistentDraft = Draft<PersistentVolume, { constraints: Constraints }, 'size'>;

export type VolumeDraft = { readonly containerPath: string } & Optional<{
  mode: 'RO' | 'RW';
  hostPath: string;
  persistent: PersistentDraft;
  external: Draft<ExternalVolume, { options: object }, 'name' | 'provider'>;
  secret: string;
}>;

interface AppChanges extends RequestedImageSettings {
  instances: number | 'all';
  constraints: Constraints;
  container: Omit<AppContainer, 'volumes'> & { readonly volumes: readonly VolumeDraft[] };
  check: Draft<AppCheck, { http: Optional<{ path: string; scheme: string }>; tcp: object }>;
  rollout: Omit<RolloutSpec, 'minHealthySeconds'> & Optional<RolloutSpec>;
  routes: readonly (RouteSpec & Optional<{ strip_path: boolean }>)[];
  restart: AppSpec['restart'] | 'always';
}

export type AppDraft = Draft<Omit<AppSpec, 'accountDefaults' | 'allAgents' | 'listsHostPortsOnly' | 'pod'>, AppChanges>;

type PodLevelName = 'dependencies' | 'instances' | 'labels' | 'networks' | 'role' | 'secrets' | 'user';

interface PodScheduling extends Pick<AppDraft, 'killSelection' | 'unreachableStrategy'> {
  backoff: Optional<Record<'backoff' | 'backoffFactor' | 'maxLaunchDelay', number>>;
  upgrade: AppSpec['upgradeStrategy'];
  placement: Optional<{ constraints: readonly NamedConstraint<'fieldName'>[]; acceptedResourceRoles: string[] }>;
}

export type PodDraft = Pick<AppDraft, PodLevelName | HiddenName<typeof APP_FIELDS>> &
  Draft<
    Omit<PodSpec, 'volumes'>,
    { environment: AppSpec['env']; scheduling: Optional<PodScheduling> },
    'containers'
  > & {
    readonly volumes: readonly Draft<PodVolume, { persistent: PersistentDraft }, 'name'>[];
  };

export type JobConstraint = NamedConstraint<'attribute'>;

interface RunChanges extends RequestedImageSettings, ImageOptions {
  docker: DockerImage;
  containerType: AppContainer['type'];
  volumes: readonly VolumeDraft[];
  placement: { readonly constraints: readonly JobConstraint[] };
  restart: Optional<{ activeDeadlineSeconds: number }>;
}

export type RunDraft = Draft<
  Omit<RunSpec, 'accountDefaults' | 'constraints' | 'container' | 'interactive' | 'retryDeadlineSeconds' | 'startAt'>,
  RunChanges,
  'cpus' | 'disk' | 'fetch' | 'gpus' | 'maxLaunchDelaySeconds' | 'mem' | 'networks' | 'retries'
>;

export type ScheduleDraft = Draft<Schedule, { timeZone: string; overlap: string; catch_up: number }, 'cron'>;

export type JobDraft = Draft<
  Omit<JobSpec, 'dependencies' | 'run'>,
  { after: readonly string[]; schedules: readonly ScheduleDraft[]; suspended: boolean },
  'id'
> & { readonly run: RunDraft };
