/** A real cluster for the tests of the project views. Its projects run shell commands. */
import { OperatorClient } from '../../src/client/operator-client.js';
import { findServicesClient } from '../../src/services/api/connection/find-client.js';
import type { ProjectResource } from '../../src/services/api/projects.js';
import type { Cluster } from './cluster.mjs';
import { until } from './process.mjs';

const WAIT = { deadlineMs: 110_000, pollMs: 250 };
const signal = () => AbortSignal.timeout(WAIT.deadlineMs);

export const serve = (text: string, more = {}) => ({
  cmd: `echo ${text}; exec sleep 1000`,
  cpus: 0.01,
  mem: '32M',
  ...more,
});

/** Services whose migration cannot be undone, so that a rollback puts the data at risk. */
export const MIGRATED = {
  migrate: { ...serve(''), kind: 'job', cmd: 'echo schema upgraded', irreversible: true },
  web: serve('web-2', { needs: { migrate: 'succeeded' } }),
};

export async function connectToProjects({ master }: Cluster) {
  const client = new OperatorClient({ masters: master.address });
  const services = await until(
    'the scheduler accepts projects',
    async () => {
      const found = await findServicesClient({ client }, signal()).catch(() => undefined);
      return (await found?.native.info(signal()).catch(() => undefined))?.features.includes('releases') && found;
    },
    WAIT,
  );

  /** `wanted` is the number and the state of the latest release, such as `2 succeeded`. */
  function untilRelease(name: string, wanted: string) {
    let project: ProjectResource | undefined;
    return until(
      `${name} has release ${wanted}`,
      async () => {
        project = await services.native.project({ name }, signal());
        return `${project?.release.number} ${project?.release.state}` === wanted && project;
      },
      { ...WAIT, explain: () => JSON.stringify(project?.release) },
    );
  }

  return {
    untilRelease,
    commandOf: async (id: string) => (await services.app(id, signal()))?.spec.cmd,
    async deploy(name: string, document: object, wanted: string) {
      const documents = [{ kind: 'project', name, release: { stable_for: '1s' }, ...document }];
      await services.native.apply({ documents }, signal());
      await untilRelease(name, wanted);
    },
  };
}
