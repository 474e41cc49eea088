/** Replaces `{index}` in the definition of an app with members. Pure. */
import type { TaskTemplate } from './app-spec.js';
import { INDEX_PLACEHOLDER } from './members.js';

/** Returns the template with the index in `env`, `args`, `cmd`, `hostname` and the commands of health checks. */
export function withMemberIndex(spec: TaskTemplate, index: number): TaskTemplate {
  const fill = (text: string) => text.replaceAll(INDEX_PLACEHOLDER, String(index));
  const { args, cmd, container, env, healthChecks } = spec;
  const docker = container?.docker && {
    ...container.docker,
    parameters: container.docker.parameters.map((one) =>
      one.key === 'hostname' ? { ...one, value: fill(one.value) } : one,
    ),
  };
  return {
    ...spec,
    args: args?.map(fill),
    cmd: cmd && fill(cmd),
    container: container && { ...container, docker },
    env: Object.fromEntries(
      Object.entries(env).map(([name, one]) => [name, typeof one === 'string' ? fill(one) : one]),
    ),
    healthChecks: healthChecks.map((one) => ({ ...one, command: one.command && { value: fill(one.command.value) } })),
  };
}
