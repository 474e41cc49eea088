/** Opens the registry in a work directory as a master does, including its migrations. */
import { registryFile } from '../../src/daemon/master/registry/registry-location.js';
import { RegistryStateMachine } from '../../src/daemon/master/registry/registry-state-machine.js';
import { MIGRATIONS } from '../../src/daemon/master/registry/sqlite/registry-schema.js';
import { LogStore } from '../../src/raft/sqlite/log-store.js';

export function withRegistry<T>(workDir: string, read: (machine: RegistryStateMachine, store: LogStore) => T): T {
  let machine: RegistryStateMachine | undefined;
  const store = LogStore.open({
    file: registryFile(workDir),
    migrations: MIGRATIONS,
    createStateMachine: (options) => {
      machine = new RegistryStateMachine(options);
      return machine;
    },
    newId: () => 'unused',
    nowMs: () => 0,
  });
  try {
    if (machine === undefined) throw new Error('The log store created no state machine');
    return read(machine, store);
  } finally {
    store.close();
  }
}
