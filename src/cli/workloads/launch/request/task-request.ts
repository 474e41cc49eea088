/**
 * Parses and validates the task that `task launch` and `dev` run. The caller supplies the user name and environment.
 */
import { getErrorMessage, MesoError } from '../../../../base/error.js';
import { unwrapParsedFlag } from '../../../../base/flags/bad-flag.js';
import { type Rejection, reject } from '../../../../base/rejection.js';
import { parseDuration } from '../../../../base/text/duration.js';
import { type ImageReference, parseImageReference } from '../../../../runtime/provision/reference.js';
import { DOCKER_STOP_GRACE_SECONDS } from '../../../../services/spec/app-traits.js';
import type { DockerSemantics } from '../../../../wire/docker-semantics.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type { OfferConstraints_RoleConstraints } from '../../../../wire/gen/scheduler.js';
import { validateRole } from '../../../../wire/validation/roles.js';
import {
  parseTaskResources,
  type RequestedResources,
  type ResourceInput,
} from '../../../shared/args/task-resources.js';
import type { SecretInput } from '../../secret/secret-input.js';
import { type ProcessInput, parseTaskProcess } from '../task-process.js';
import { type HealthInput, parseHealthCheck } from './health-request.js';
import type { RuntimeRequest } from './runtime-request.js';
import { type NetworkInput, parseTaskNetwork, type TaskNetwork } from './task-network.js';
import { parseTaskVolume } from './task-volume.js';

const URI_OPTION = /,(cache|executable|no-extract|as=[^,]+)$/;

/** The conditions of `--where`. */
export interface AgentFilter {
  readonly texts: readonly string[];
  readonly constraints: OfferConstraints_RoleConstraints;
  accepts(agent: Pick<mesos.Offer, 'attributes' | 'domain' | 'hostname'>): boolean;
}

export interface TaskRequest extends RequestedResources {
  readonly where?: AgentFilter | undefined;
  readonly name: string;
  readonly command: mesos.CommandInfo;
  readonly image?: mesos.Image | undefined;
  readonly dockerSemantics?: DockerSemantics | undefined;
  /** The external container runtime. Undefined selects the agent's built-in containerizer. */
  readonly runtime?: RuntimeRequest | undefined;
  readonly volumes?: readonly mesos.Volume[] | undefined;
  readonly labels?: readonly mesos.Label[] | undefined;
  /** Whether the task has secrets or files, which agents of earlier releases do not support. */
  readonly usesSecrets?: boolean | undefined;
  readonly network: TaskNetwork;
  /** Whether the task's CPUs and memory are revocable. */
  readonly useRevocable?: boolean | undefined;
  readonly role: string;
  readonly user: string;
  readonly healthCheck?: mesos.HealthCheck | undefined;
  /** Undefined uses the agent's default. */
  readonly killPolicy?: mesos.KillPolicy | undefined;
  readonly maxCompletionTime?: mesos.DurationInfo | undefined;
}

/** The unparsed flags that describe a task. */
export interface TaskRequestInput extends NetworkInput, ResourceInput, ProcessInput {
  readonly image?: string | undefined;
  /** Contents of a Docker configuration file with registry credentials. */
  readonly imageSecret?: string | undefined;
  /** Secrets and files. `parseTaskRequest` ignores them, because tasks, apps and jobs each have their own form. */
  readonly secrets?: SecretInput | undefined;
  /**
   * Values of `--where`. `parseTaskRequest` ignores them, because tasks, apps and jobs each convert them differently.
   */
  readonly where?: readonly string[] | undefined;
  /** Values of `--rate-limit`, which only apps and jobs have. */
  readonly rateLimits?: readonly string[] | undefined;
  /** Whether to check the registry even if the agent has the image. */
  readonly mustPull?: boolean | undefined;
  /** Values of `--volume`; see `parseTaskVolume`. */
  readonly volumes?: readonly string[] | undefined;
  readonly volumeDriver?: string | undefined;
  readonly name?: string | undefined;
  readonly useRevocable?: boolean | undefined;
  /** Environment variables, each as NAME=VALUE, or as NAME to inherit the caller's value. */
  readonly env: readonly string[];
  /** Values of `--uri`; see `parseTaskFile`. */
  readonly uris?: readonly string[] | undefined;
  readonly user?: string | undefined;
  readonly health?: HealthInput | undefined;
  /** Grace period between the stop signal and SIGKILL. */
  readonly grace?: string | undefined;
  /** Maximum run time. Undefined means no limit. */
  readonly killAfter?: string | undefined;
}

export interface CallerEnvironment {
  readonly userName: string;
  readonly env: Readonly<Record<string, string | undefined>>;
}

const SYSTEM_GRACE = '30secs';
const NS_PER_MS = 1e6;
const MAX_NAME_CHARS = 200;

/** Parses command-line input into a task request. Throws BAD_INPUT naming the invalid flag. */
export function parseTaskRequest(input: TaskRequestInput, { userName, env }: CallerEnvironment): TaskRequest {
  const [first] = input.words;
  if (input.image === undefined ? first === undefined || first === '' : first === '')
    throw new MesoError('BAD_INPUT', 'nothing to run: specify a command after --', {
      suggestions: ['mesoctl task launch -- echo hello'],
    });
  const { command, dockerSemantics, frameworkUser, runtime } = parseTaskProcess(input);
  const usesDockerEngine = runtime?.name === 'docker';
  const environment = unwrapParsedFlag('--env', parseEnvironment(input.env, env));
  const uris = (input.uris ?? []).map((uri) => unwrapParsedFlag('--uri', parseTaskFile(uri)));
  const roleProblem = validateRole(input.role);
  if (roleProblem !== undefined) unwrapParsedFlag('--role', roleProblem);
  return {
    name: unwrapParsedFlag('--name', parseName(input.name ?? nameOfTask(input))),
    command: {
      ...command,
      environment,
      ...(uris.length === 0 ? {} : { uris }),
    },
    image: imageOf(input),
    dockerSemantics,
    runtime,
    volumes: volumesOf(input),
    network: parseTaskNetwork(usesDockerEngine ? { ...input, networks: input.networks ?? ['bridge'] } : input),
    ...parseTaskResources(input),
    useRevocable: input.useRevocable,
    role: input.role,
    user: frameworkUser ?? userName,
    healthCheck: parseHealthCheck(input.health ?? {}),
    killPolicy: killPolicyOf(input, dockerSemantics !== undefined),
    maxCompletionTime: input.killAfter === undefined ? undefined : durationOf('--kill-after', input.killAfter),
  };
}

/**
 * Returns the kill policy. A system container gets a longer grace period, because it stops its services sequentially.
 */
function killPolicyOf(
  { grace, runtime, words }: TaskRequestInput,
  hasDockerSemantics: boolean,
): mesos.KillPolicy | undefined {
  const isSystem = runtime === 'lxc' && words.length === 0;
  if (grace === undefined && !isSystem && !hasDockerSemantics) return undefined;
  return {
    grace_period: durationOf('--grace', grace ?? (isSystem ? SYSTEM_GRACE : `${DOCKER_STOP_GRACE_SECONDS}secs`)),
  };
}

function durationOf(flag: string, text: string): mesos.DurationInfo {
  return { nanoseconds: Math.round(unwrapParsedFlag(flag, parseDuration(text)) * NS_PER_MS) };
}

/** Parses `NAME=VALUE` pairs. A bare `NAME` takes its value from `env`. */
export function parseEnvironment(
  pairs: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): mesos.Environment | undefined | Rejection {
  const variables: mesos.Environment_Variable[] = [];
  for (const pair of pairs) {
    const at = pair.indexOf('=');
    const name = at < 0 ? pair : pair.slice(0, at);
    const value = at < 0 ? env[name] : pair.slice(at + 1);
    if (name === '' || pair.includes('\0')) return reject('invalid', `"${pair}" is not NAME=VALUE`);
    if (value === undefined) return reject('invalid', `"${name}" is not set in the environment: use ${name}=VALUE`);
    variables.push({ name, type: 'VALUE', value });
  }
  return variables.length === 0 ? undefined : { variables };
}

function parseName(name: string): string | Rejection {
  if (name.trim() !== '' && name.length <= MAX_NAME_CHARS && !/\p{Cc}/u.test(name)) return name;
  return reject(
    'invalid',
    `invalid name ${JSON.stringify(name)}: expected 1 to ${MAX_NAME_CHARS} characters without control characters`,
  );
}

function imageOf({ image, imageSecret, mustPull = false, runtime }: TaskRequestInput): mesos.Image | undefined {
  const [missing] = [imageSecret === undefined ? [] : '--image-secret-file', mustPull ? '--pull' : []].flat();
  if (image === undefined && missing !== undefined) throw new MesoError('BAD_INPUT', `${missing} requires --image`);
  if (image === undefined) return undefined;
  if (!isDirectory(image, runtime)) referenceOf(image);
  const config: mesos.Secret | undefined =
    imageSecret === undefined ? undefined : { type: 'VALUE', value: { data: Buffer.from(imageSecret) } };
  return { type: 'DOCKER', docker: { name: image, config }, ...(mustPull ? { cached: false } : {}) };
}

/** Whether `image` is a host directory with the root file system for an LXC container. */
function isDirectory(image: string, runtime: TaskRequestInput['runtime']): boolean {
  return runtime === 'lxc' && image.startsWith('/');
}

function volumesOf(input: TaskRequestInput): readonly mesos.Volume[] | undefined {
  const { image, runtime, volumeDriver: driver, volumes } = input;
  const volumeOptions = { hasImage: image !== undefined, driver, allowsNames: runtime === 'docker' };
  return volumes?.map((volume) => unwrapParsedFlag('--volume', parseTaskVolume(volume, volumeOptions)));
}

/** Derives the default task name from the program, or from the image if the words are arguments of its ENTRYPOINT. */
function nameOfTask({ passesArgsToEntrypoint, entrypoint, image, runtime, words }: TaskRequestInput): string {
  const areArguments = runtime === 'docker' || passesArgsToEntrypoint === true || entrypoint !== undefined;
  if (image === undefined || (words.length > 0 && !areArguments)) return nameOfProgram(words);
  return nameOfProgram([isDirectory(image, runtime) ? image : referenceOf(image).repository]);
}

function referenceOf(image: string): ImageReference {
  try {
    return parseImageReference(image);
  } catch (error) {
    throw new MesoError('BAD_INPUT', `--image: ${JSON.stringify(image)} ${getErrorMessage(error)}`, {
      details: { flag: '--image' },
    });
  }
}

function nameOfProgram(words: readonly string[]): string {
  const [first = ''] = words;
  const program = words.length === 1 ? (first.trim().split(/\s/)[0] ?? '') : first;
  return asciiWordOf(program.split('/').at(-1) ?? '').slice(0, 60);
}

/**
 * Converts a name to a task ID prefix that is safe in paths and shells: `été` becomes `ete`, and `/q/logs` becomes
 * `q-logs`.
 */
export function toSafeTaskIdPrefix(name: string): string {
  return asciiWordOf(name.normalize('NFKD').replaceAll(/\p{M}/gu, '')).slice(0, 100);
}

function asciiWordOf(text: string): string {
  const plain = text.replaceAll(/[^A-Za-z0-9_.-]/g, '-').replace(/^[^A-Za-z0-9_]+/, '');
  return plain === '' ? 'task' : plain;
}

/** Parses `URI[,cache][,executable][,no-extract][,as=NAME]`. Other commas belong to the URI. */
function parseTaskFile(text: string): mesos.CommandInfo_URI | Rejection {
  let value = text.trim();
  const file: { cache?: boolean; executable?: boolean; extract?: boolean; output_file?: string } = {};
  for (let option = URI_OPTION.exec(value)?.[1]; option !== undefined; option = URI_OPTION.exec(value)?.[1]) {
    value = value.slice(0, -option.length - 1);
    if (option === 'cache') file.cache = true;
    else if (option === 'executable') file.executable = true;
    else if (option === 'no-extract') file.extract = false;
    else file.output_file = option.slice('as='.length);
  }
  return value === '' ? reject('invalid', `"${text}" contains no URI`) : { value, ...file };
}
