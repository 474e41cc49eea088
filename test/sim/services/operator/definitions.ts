/** What the reference model knows about an app's definition, and the JSON that the operator sends for it. */
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { type AppName, type Checks, type Policy, type Program, WRONG_CHECKS } from './scenario.js';

export interface Release {
  /** Each deployment of a new program has the next number. */
  readonly build: number;
  readonly program: Program;
  readonly checks: Checks;
}

export interface Definition {
  readonly release: Release;
  readonly instances: number;
}

export const GROUP = '/shop';
export const SECRET = 'shop/db';
export const WRONG_PATH = '/typo';
export const WRONG_COMMAND = 'false';
export const CHECK_TIMING = {
  gracePeriodSeconds: 10,
  intervalSeconds: 2,
  timeoutSeconds: 1,
  maxConsecutiveFailures: 2,
};
const DEADLINE_SECONDS = 40;

export const idOf = (app: AppName): string => `${GROUP}/${app}`;

export function nameOfRelease({ build, checks, program }: Release): string {
  return `v${build} (${program}, checks: ${checks})`;
}

export const isSameRelease = (a: Release, b: Release): boolean => nameOfRelease(a) === nameOfRelease(b);

export function isSameDefinition(a: Definition | undefined, b: Definition | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return a.instances === b.instances && isSameRelease(a.release, b.release);
}

/** Whether instances of the release become ready. A sick program passes when nothing checks it. */
export function isGood({ checks, program }: Release): boolean {
  if (program === 'crashing' || WRONG_CHECKS.some((wrong) => wrong === checks)) return false;
  return program === 'good' || checks === 'none';
}

const http = (path: string) => ({ protocol: 'HTTP', path, ...CHECK_TIMING });
const command = (value: string) => ({ protocol: 'COMMAND', command: { value }, ...CHECK_TIMING });
const readiness = (path: string) => ({ portName: 'http', path, intervalSeconds: 2, timeoutSeconds: 1 });

const CHECK_FIELDS: Readonly<Record<Checks, object>> = {
  none: {},
  http: { healthChecks: [http('/health')] },
  'other-http': { healthChecks: [http('/ping')] },
  command: { healthChecks: [command('true')] },
  'http+command': { healthChecks: [http('/health'), command('true')] },
  readiness: { readinessChecks: [readiness('/ready')] },
  'wrong-http': { healthChecks: [http(WRONG_PATH)] },
  'wrong-command': { healthChecks: [command(WRONG_COMMAND)] },
  'wrong-readiness': { readinessChecks: [readiness(WRONG_PATH)] },
};

const PLACEMENT_FIELDS: Readonly<Record<Policy['placement'], object>> = {
  anywhere: {},
  spread: { constraints: [['hostname', 'GROUP_BY']] },
  'spread-racks': {
    constraints: [
      ['rack', 'GROUP_BY'],
      ['hostname', 'GROUP_BY'],
    ],
  },
  'two-racks': {
    constraints: [
      ['rack', 'GROUP_BY', '2'],
      ['rack', 'LIKE', 'r[12]'],
    ],
  },
  unique: { constraints: [['hostname', 'UNIQUE']] },
  'two-per-rack': { constraints: [['rack', 'MAX_PER', '2']] },
  single: { labels: { MARATHON_SINGLE_INSTANCE_APP: 'true' } },
};

export function jsonOf(app: AppName, { instances, release }: Definition, policy: Policy): object {
  const { canary, maximumOverCapacity, minimumHealthCapacity, onFailure, onSecretChange } = policy;
  return {
    id: idOf(app),
    cmd: release.program,
    env: { BUILD: String(release.build), ...(onSecretChange && { PASSWORD: { secret: 'password' } }) },
    secrets: onSecretChange && { password: { source: SECRET } },
    instances,
    cpus: 1,
    portDefinitions: [{ port: 0, name: 'http' }],
    healthChecks: [],
    readinessChecks: [],
    ...CHECK_FIELDS[release.checks],
    ...PLACEMENT_FIELDS[policy.placement],
    dependencies: policy.hasDependency && app === 'b' ? [idOf('a')] : [],
    backoffFactor: 2,
    maxLaunchDelaySeconds: 20,
    upgradeStrategy: { minimumHealthCapacity, maximumOverCapacity },
    ...(policy.waitsForUnreachable && { unreachableStrategy: { inactiveAfterSeconds: 30, expungeAfterSeconds: 3600 } }),
    rollout: {
      canary: canary === 'none' ? 0 : 1,
      autoPromote: canary === 'auto',
      minHealthySeconds: 2,
      deadlineSeconds: DEADLINE_SECONDS,
      drainSeconds: 2,
      onFailure,
      onSecretChange,
    },
  };
}

/** The inverse of `jsonOf`, for a definition that the product returns. */
export function definitionOf({ cmd, env, healthChecks, instances, readinessChecks }: AppSpec): Definition {
  const targets = [...healthChecks.map((check) => check.command?.value ?? check.path), readinessChecks[0]?.path];
  const checks = CHECKS_BY_TARGETS[targets.join()];
  if (checks === undefined) throw new Error(`The product returned checks that no step sends: ${targets.join()}`);
  return { instances, release: { build: Number(env.BUILD), program: cmd as Program, checks } };
}

const CHECKS_BY_TARGETS: Readonly<Record<string, Checks>> = {
  '': 'none',
  '/health,': 'http',
  '/ping,': 'other-http',
  'true,': 'command',
  '/health,true,': 'http+command',
  '/ready': 'readiness',
  [`${WRONG_PATH},`]: 'wrong-http',
  [`${WRONG_COMMAND},`]: 'wrong-command',
  [WRONG_PATH]: 'wrong-readiness',
};
