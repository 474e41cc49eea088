/** The commands that do what the editor's buttons do. FILE stands for the definition in view. */
import { shellCommand } from '../../../../base/text/shell-word.js';
import { DEFAULT_MEM } from './form-keys.js';
import type { FormReading } from './form-text.js';

const JOB_FLAG_KEYS = ['kind', 'name', 'image', 'cmd', 'cpus', 'mem', 'gpus', 'array', 'schedule'];

export function deployCommand(...flags: readonly string[]): string {
  return shellCommand(['mesoctl', 'app', 'deploy', 'FILE', ...flags]);
}

/** Returns `job run` or `job schedule` with the form's values, if their flags can express the whole definition. */
export function submitJobCommand({ hasTrigger, hasNestedKeys, keys, values }: FormReading): string {
  const { arraySize, command = '', cpus, gpus, image, schedule } = values;
  // A definition has a smaller default than the flag.
  const mem = values.mem?.trim() || DEFAULT_MEM;
  const name = values.name?.trim() || 'NAME';
  const fitsFlags = keys.every((key) => JOB_FLAG_KEYS.includes(key)) && !hasNestedKeys && arraySize !== undefined;
  if (!fitsFlags)
    return hasTrigger
      ? deployCommand()
      : `${deployCommand()} && ${shellCommand(['mesoctl', 'job', 'run', name, '--detach'])}`;
  const array = arraySize && `0-${Number(arraySize) - 1}`;
  const flags = Object.entries({ cron: schedule, image, cpus, mem, gpus, array }).flatMap(([flag, value]) =>
    value?.trim() ? [`--${flag}`, value.trim()] : [],
  );
  const start = hasTrigger ? ['schedule', name] : ['run', name, '--detach'];
  return shellCommand(['mesoctl', 'job', ...start, ...flags, ...commandWords(command.trim())]);
}

/** The commands pass a single word to a shell only if it contains whitespace. */
function commandWords(command: string): readonly string[] {
  if (command === '') return [];
  return ['--', /\s/.test(command) ? command : `${command} `];
}
