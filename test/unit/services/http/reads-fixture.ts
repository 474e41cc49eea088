/** Adds helpers for reads to the native port. Requests are those of `ann` by default. */
import { countWaits } from '../../../../src/services/http/native/waits.js';
import type { TaskState } from '../../../../src/wire/gen/mesos.js';
import { until } from '../../http/fixture.js';
import { startNativePort } from './native-fixture.js';

export async function startReadsPort() {
  const { accounts, as, dispatcher: services, port, world } = await startNativePort();
  for (const principal of accounts.keys()) port.master.callers.set(principal, { principal, security: 'off' });
  return {
    port,
    world,
    services,
    accounts,
    get: (path: string, account = 'ann') => as(account).ask('GET', path),
    /** Makes a change through any API, and returns the JSON of its response. */
    async change(method: string, path: string, body?: object, authorization = 'ann') {
      const { json, status, text } = await port.ask(method, path, body, { authorization });
      if (status >= 300) throw new Error(`${method} ${path}: ${status} ${text}`);
      return json;
    },
    /** Moves the tasks whose ids contain `part` to this state. */
    report(part: string, state: TaskState, message?: string): void {
      for (const id of [...world.cluster.tasks.keys()])
        if (id.includes(part)) world.cluster.update(id, state, { message });
      world.settle();
    },
    untilWaits: (count: number) => until(`${count} requests wait`, () => countWaits(services) === count),
  };
}
