/** Converts the flags of `job run` and `job schedule` into a job definition. */
import { durationSecondsSchema } from '../../services/api/definition-formats.js';
import { ROOT_USER } from '../../services/api/definitions.js';
import { buildAppDefinition } from '../app/app-request.js';
import { invalidFlagError } from '../args/bad-flag.js';
import { parseImageOptions } from '../launch/request/image-request.js';
import type { TaskRequestInput } from '../launch/request/task-request.js';
import { parseVolumeName } from '../launch/request/task-volume.js';
import { withJobSecrets } from '../secret/secret-edit.js';

export interface JobInput extends TaskRequestInput {
  /** Number of retries after a failure. */
  readonly retries?: number | undefined;
  readonly scope?: string | undefined;
}

type Json = Readonly<Record<string, unknown>>;

/** Resources that `buildJobRunSpec` fills with defaults if no flag sets them. */
const AMOUNTS = ['cpus', 'mem', 'disk', 'gpus'] as const;

/** Builds the `run` section of a job. Throws BAD_INPUT that names the flag. */
export function buildJobRunSpec({ killAfter, retries, secrets, ...input }: JobInput, env: NodeJS.ProcessEnv): Json {
  if (input.volumes?.some((text) => parseVolumeName(text) !== undefined))
    throw invalidFlagError(
      '--volume',
      'a job cannot have a persistent volume: mount an absolute path of the agent instead',
    );
  const [timeoutIssue] = durationSecondsSchema.optional().safeParse(killAfter).error?.issues ?? [];
  if (timeoutIssue !== undefined) throw invalidFlagError('--kill-after', timeoutIssue.message);
  const app = buildAppDefinition('/job', input, env);
  const { container, fetch, healthChecks: _checks, id: _id, portDefinitions: _ports, ...run } = app;
  const { docker, type, volumes } = (container ?? {}) as { docker?: Json; type?: string; volumes?: readonly Json[] };
  if (type !== 'DOCKER' && (input.dockerParams ?? []).length > 0)
    throw invalidFlagError('--docker-param', 'requires a container of type DOCKER in a job: add --runtime docker');
  const built = {
    ...run,
    artifacts: fetch,
    ...(docker === undefined
      ? {}
      : type === 'DOCKER'
        ? { docker }
        : { ucr: { image: { id: docker.image, forcePull: docker.forcePullImage } } }),
    ...parseImageOptions(input, docker !== undefined),
    ...(volumes === undefined ? {} : { volumes }),
    ...(retries === undefined ? {} : { retries }),
    ...(killAfter === undefined ? {} : { timeout: killAfter }),
  };
  return withJobSecrets(built, secrets);
}

/**
 * Applies the flags to an existing `run` section from `writeJob`, keeping its other fields. Throws BAD_INPUT that names
 * the flag.
 */
export function updateJobRunSpec(run: Json, input: JobInput, ownEnv: NodeJS.ProcessEnv): Json {
  const hasWords = input.words.length > 0;
  // Flags such as --workdir are valid only with an image, which may be the stored one.
  const stored = run as { docker?: { image: string }; ucr?: { image: { id: string } }; hostUser?: string };
  const image = input.image ?? stored.docker?.image ?? stored.ucr?.image.id;
  if (input.image === undefined && (input.runtime !== undefined || input.mustPull === true))
    throw invalidFlagError(input.runtime === undefined ? '--pull' : '--runtime', 'requires --image');
  if (input.runtime === 'docker' && (input.hostUser ?? stored.hostUser ?? ROOT_USER) !== ROOT_USER)
    throw invalidFlagError(
      '--runtime',
      'Docker Engine requires the host user root: set --host-user root, or omit --runtime',
    );
  // A stored image keeps its semantics, and Mesos semantics allow no host user.
  const keepsHostUser =
    (stored.docker ?? stored.ucr) !== undefined && (input.hostUser ?? input.imageSemantics) === undefined;
  const { args, cmd, docker, env, hostUser, ucr, ...others } = buildJobRunSpec(
    { ...input, image, secrets: undefined, words: hasWords ? input.words : ['true'] },
    ownEnv,
  );
  const isDefault = (key: string) => AMOUNTS.some((amount) => amount === key && input[amount] === undefined);
  const isEmpty = (value: unknown) => value === undefined || (Array.isArray(value) && value.length === 0);
  const updated = {
    ...run,
    // A job that joins a scope moves to the scope's default network.
    ...(input.scope && run.scope === undefined ? { networks: undefined } : {}),
    ...(hasWords ? { args, cmd } : {}),
    ...(keepsHostUser || hostUser === undefined ? {} : { hostUser }),
    ...(input.image === undefined ? {} : { docker, ucr }),
    ...Object.fromEntries(Object.entries(others).filter(([key, value]) => !isDefault(key) && !isEmpty(value))),
    env: { ...(run.env as Json), ...(env as Json | undefined) },
  };
  return withJobSecrets(updated, input.secrets, run);
}

/** Returns the arguments for one run of an existing job. A single word with whitespace runs under `/bin/sh`. */
export function jobRunArgs(words: readonly string[]): readonly string[] {
  const [first = ''] = words;
  return words.length === 1 && /\s/.test(first) ? ['/bin/sh', '-c', first] : words;
}
