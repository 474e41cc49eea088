/** Runs the command of `dev --local` on this terminal, with the address of the cluster in its environment. */
import { getErrorMessage, isNotFound, MesoError } from '../../../base/error.js';
import { SIGINT, SIGKILL } from '../../../base/signals.js';
import { withUmask } from '../../../daemon/lifecycle/umask.js';
import { formatAddress } from '../../../net/address.js';
import { runAttached } from '../../../runtime/process/run-attached.js';
import { DEFAULT_CPUS, DEFAULT_DISK, DEFAULT_MEM } from '../../shared/args/task-resources.js';
import { CommandFailure } from '../../shared/errors/command-failure.js';
import type { InterruptSignalListener } from '../../shared/input/interrupts.js';
import type { TaskRequestInput } from '../../workloads/launch/request/task-request.js';

/** Conventional shell exit statuses. */
const NOT_EXECUTABLE = 126;
const NOT_FOUND = 127;

export interface LocalCommand {
  readonly words: readonly string[];
  /** Environment variables to add to the inherited ones. */
  readonly variables: Readonly<Record<string, string>>;
  /** The original umask. This process has switched to the agents' umask. */
  readonly umask: number;
}

/** Validates `--local`. Throws BAD_INPUT for task-only flags, which would otherwise be silently ignored. */
export function validateLocalCommand(input: TaskRequestInput | undefined): void {
  if (input === undefined)
    throw new MesoError('BAD_INPUT', '--local: nothing to run: specify a command after --', {
      suggestions: ['mesoctl dev --local -- ./my-test'],
    });
  const { cpus = DEFAULT_CPUS, disk = DEFAULT_DISK, mem = DEFAULT_MEM, resources } = input;
  const { health = {}, hostname, image, name, networks = [], publish = [], uris = [], user } = input;
  const taskOnlyFlags = {
    '--cpus': cpus !== DEFAULT_CPUS,
    '--mem': mem !== DEFAULT_MEM,
    '--disk': disk !== DEFAULT_DISK,
    '--resources': resources !== undefined,
    '--name': name !== undefined,
    '--uri': uris.length > 0,
    '--image': image !== undefined,
    '--network': networks.length > 0,
    '--publish': publish.length > 0,
    '--hostname': hostname !== undefined,
    '--args': input.passesArgsToEntrypoint === true,
    '--entrypoint': input.entrypoint !== undefined,
    '--workdir': input.workdir !== undefined,
    '--stop-signal': input.stopSignal !== undefined,
    '--shm-size': input.shmSize !== undefined,
    '--host-user': input.hostUser !== undefined,
    '--image-semantics': input.imageSemantics !== undefined,
    '--user': user !== undefined,
    '--health-*': Object.values(health).some((one) => one !== undefined),
  };
  const given = Object.entries(taskOnlyFlags).flatMap(([flag, isGiven]) => (isGiven ? [flag] : []));
  if (given.length > 0)
    throw new MesoError(
      'BAD_INPUT',
      `${given.join(', ')}: not supported with --local, which does not run the command as a task`,
    );
}

/** Runs the command and returns its exit status. The first signal is forwarded, and the second kills the command. */
export async function runLocalCommand(
  { umask, variables, words: [program = '', ...args] }: LocalCommand,
  master: { readonly ip: string; readonly port: number },
  interrupts: InterruptSignalListener,
): Promise<number> {
  const address = formatAddress({ host: master.ip, port: master.port });
  const environment = {
    ...process.env,
    ...variables,
    MESOS_MASTER: address,
    MESOCTL_MASTER: address,
    MESOCTL_CONTEXT: undefined,
  };
  const command = withUmask(umask, () => runAttached(program, args, environment));
  const forwardSignal = () => {
    const signal = interrupts.first?.signal ?? SIGINT;
    // A terminal already delivers Ctrl-C to the whole foreground process group.
    if (signal !== SIGINT || !process.stdin.isTTY) command.signal(signal);
  };
  const kill = () => command.signal(SIGKILL);
  interrupts.stage(0).addEventListener('abort', forwardSignal, { once: true });
  interrupts.stage(1).addEventListener('abort', kill, { once: true });
  if (interrupts.stage(0).aborted) forwardSignal();
  return command.ended.catch((error: unknown) => {
    throw new CommandFailure('LAUNCH_FAILED', getErrorMessage(error), isNotFound(error) ? NOT_FOUND : NOT_EXECUTABLE);
  });
}
