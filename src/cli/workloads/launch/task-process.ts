/** Determines the command, users and image semantics of a task launched from the CLI. Pure. */

import { invalidFlagError } from '../../../base/flags/bad-flag.js';
import { withImageOptions } from '../../../services/spec/images/image-options.js';
import { changeDirectoryLine, withShellPrelude } from '../../../services/spec/run-command.js';
import type { DockerSemantics } from '../../../wire/docker-semantics.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { commandFromArgs } from '../task/command-args.js';
import { type ImageInput, parseImageOptions } from './request/image-request.js';
import {
  commandForDocker,
  parseDockerParamFlag,
  parseRuntime,
  type RuntimeInput,
  type RuntimeRequest,
} from './request/runtime-request.js';

export interface ProcessInput extends ImageInput, RuntimeInput {
  /** Everything after `--`. */
  readonly words: readonly string[];
  /** True if the words go to the image's ENTRYPOINT instead of bypassing it. */
  readonly passesArgsToEntrypoint?: boolean | undefined;
}

interface TaskProcess {
  readonly command: mesos.CommandInfo;
  readonly runtime?: RuntimeRequest | undefined;
  /** Settings for running the image with Docker semantics. Undefined for Mesos semantics. */
  readonly dockerSemantics?: DockerSemantics | undefined;
  /** User that the framework registers with. Defaults to the caller's user name. */
  readonly frameworkUser: string | undefined;
}

/** Parses a task's command, runtime and user flags. Throws BAD_INPUT naming the invalid flag. */
export function parseTaskProcess(input: ProcessInput): TaskProcess {
  const { passesArgsToEntrypoint = false, hostUser, image, imageSemantics, user, words } = input;
  const runtime = parseRuntime(input);
  const hostDirectory = image === undefined ? input.workdir : undefined;
  const workdir = image === undefined ? undefined : input.workdir;
  // The host name of a task is a field of its container, and needs no image.
  const parameters = withImageOptions(
    [],
    parseImageOptions({ ...input, workdir, hostname: undefined }, image !== undefined),
  );
  if (runtime?.name === 'docker')
    return engineProcess(input, { ...runtime, parameters: [...runtime.parameters, ...parameters] });
  if (image !== undefined && runtime === undefined && imageSemantics !== 'mesos')
    return imageProcess(input, parameters);
  const flag = parameters[0]?.key ?? (passesArgsToEntrypoint ? 'args' : hostUser && 'host-user');
  if (flag !== undefined)
    throw invalidFlagError(`--${flag}`, 'requires --image, without --runtime lxc or --image-semantics mesos');
  return { command: { ...commandFromArgs(inDirectory(words, hostDirectory)), user }, runtime, frameworkUser: user };
}

function inDirectory(words: readonly string[], directory: string | undefined): readonly string[] {
  if (!directory) return words;
  const command = commandFromArgs(words).shell ? { cmd: words[0] } : { args: words };
  const { args, cmd = '' } = withShellPrelude(command, [changeDirectoryLine(directory)]);
  return args ?? [cmd];
}

function engineProcess(input: ProcessInput, runtime: RuntimeRequest): TaskProcess {
  const { passesArgsToEntrypoint, hostUser = 'root', imageSemantics, words } = input;
  if (hostUser !== 'root')
    throw invalidFlagError('--host-user', 'Docker Engine cannot confine a container to a host user: omit --runtime');
  return {
    command: passesArgsToEntrypoint === true ? argumentsOf(words) : commandForDocker(words, runtime),
    runtime,
    dockerSemantics:
      imageSemantics === 'mesos' ? undefined : { parameters: [], usesImageHealthCheck: runsDefaultCommand(input) },
    frameworkUser: undefined,
  };
}

function imageProcess(input: ProcessInput, options: readonly mesos.Parameter[]): TaskProcess {
  const { passesArgsToEntrypoint, hostUser, user, words } = input;
  const given = (input.dockerParams ?? []).map(parseDockerParamFlag);
  const hasEntrypoint = [...options, ...given].some(({ key }) => key === 'entrypoint');
  const command = passesArgsToEntrypoint === true || hasEntrypoint ? argumentsOf(words) : commandFromArgs(words);
  const parameters = [
    ...(user === undefined ? [] : [{ key: 'user', value: user }]),
    ...options,
    // As PID 1, a program without signal handlers would ignore Ctrl-C.
    ...(command.shell === false && command.value !== undefined ? [{ key: 'init', value: 'true' }] : []),
    ...given,
  ];
  return {
    command: { ...command, user: hostUser },
    dockerSemantics: { parameters, usesImageHealthCheck: runsDefaultCommand(input) },
    // The master authorizes this user, and replaces it with root if the caller may run tasks as root.
    frameworkUser: hostUser ?? (user === undefined || /^\d+$|:/.test(user) ? undefined : user),
  };
}

function argumentsOf(words: readonly string[]): mesos.CommandInfo {
  return { shell: false, arguments: [...words] };
}

/**
 * Returns whether the task runs the image's default command. The image's HEALTHCHECK applies only then, because a
 * server's check would kill a shell or client run from the same image.
 */
function runsDefaultCommand({ entrypoint, words }: ProcessInput): boolean {
  return words.length === 0 && entrypoint === undefined;
}
