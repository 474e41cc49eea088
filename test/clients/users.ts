/** The users of a secured cluster, one for each library, who act at the same time. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { onTestFinished } from 'vitest';
import type { OperatorClient } from '../../src/client/index.js';
import type { Daemon } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import type { SecuredCluster } from '../harness/secured-cluster.js';
import { ConformanceProgram, DEADLINE_MS } from './conformance-program.js';
import { createUserEnvironment } from './dev-cluster.js';
import type { Library } from './libraries.js';

/** The account and its role have the name of the library. */
export interface User extends Library {
  readonly home: string;
  readonly env: NodeJS.ProcessEnv;
}

/** Logs in with the address of only one master. */
export async function logIn(cluster: SecuredCluster, master: Daemon, library: Library, home: string): Promise<User> {
  const { name } = library;
  const access = await cluster.accessOf({ name, level: 'OPERATE', roles: { names: [name] } });
  const [env, ca] = [createUserEnvironment(home), join(home, 'ca.pem')];
  writeFileSync(ca, cluster.authorities.join(''));
  const input = access.authorization?.()?.replace('Bearer ', '');
  await execa('mesoctl', ['login', master.address, '--token-file', '-', '--ca', ca], { env, extendEnv: false, input });
  return { ...library, home, env };
}

/** Returns a function that runs `act` for all users concurrently. Its error lists the failure of each. */
export function eachOf<U extends { readonly name: string }>(users: readonly U[]) {
  return async <T>(act: (user: U, index: number) => Promise<T>): Promise<T[]> => {
    const attempts = users.map(act);
    const failures = (await Promise.allSettled(attempts)).flatMap((result, i) =>
      result.status === 'rejected'
        ? [`${users[i]?.name}: ${result.reason.stack} ${JSON.stringify(result.reason.actual)}`]
        : [],
    );
    if (failures.length > 0) throw new Error(failures.join('\n'));
    return Promise.all(attempts);
  };
}

/** Starts a conformance program of the user, which ends with the test. */
export function startProgram({ env, programs }: User): ConformanceProgram {
  const program = new ConformanceProgram(programs.conformance, env);
  onTestFinished(() => program.kill());
  return program;
}

/** Returns a function like `until` that retries a probe that rejects, as it may during a failover. */
export function createEventually(explain: () => string) {
  return <T>(what: string, probe: () => Promise<T | undefined | false>): Promise<T> =>
    until<T>(what, () => probe().catch(() => undefined), { deadlineMs: DEADLINE_MS, pollMs: 100, explain });
}

/** Waits until a leader is connected to both other masters. */
export function findLeader({ daemons }: SecuredCluster, operator: OperatorClient): Promise<Daemon> {
  return createEventually(daemons.logs)('a leader with two followers', async () => {
    const { isLeader, master, members } = await operator.members();
    const isComplete = members.members?.every(({ leader, connected }) => leader || connected);
    return isLeader && isComplete && daemons.masters.find(({ port }) => port === master.port);
  });
}
