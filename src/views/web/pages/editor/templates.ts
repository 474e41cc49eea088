/** The definitions from which a new app or job starts. The resources are the defaults of `app run` and `job run`. */
import type { DefinitionKind } from '../../definitions-protocol.js';

const NAMES: Readonly<Record<DefinitionKind, string>> = { app: 'hello', job: 'report' };

/** Both have an image, because a team's workloads need one by default. */
const BODIES: Readonly<Record<DefinitionKind, string>> = {
  app: `image: nginx:alpine
ports: [ 80 ]
instances: 1
cpus: 0.1
mem: 256M
# An update keeps the old instances until the new ones have run this long.
rollout: { min_healthy: 10s }
`,
  job: `image: alpine
cmd: echo hello
cpus: 0.1
mem: 256M
`,
};

/** `roles` are the roles to which the account is restricted. The name starts with the first, which owns such names. */
export function buildTemplate(kind: DefinitionKind, roles: readonly string[] = []): string {
  // Patterns such as `shop/%` do not count.
  const [role, ...others] = roles.filter((name) => /^[a-z][a-z0-9/-]*$/.test(name));
  const name = role === undefined ? NAMES[kind] : `${role}/${NAMES[kind]}`;
  // Only an account with exactly one role has a default role.
  const roleKey = others.length > 0 ? `role: ${role}\n` : '';
  return `kind: ${kind}\nname: ${name}\n${roleKey}${BODIES[kind]}`;
}
