/** Maintenance API calls. */
import type { MachineID } from '../../../../wire/gen/mesos.js';
import { sendRequest } from '../../live/hooks.js';
import { RequestError } from '../../live/master-connection.js';
import type { Machine } from './format.js';

function idOf({ hostname, ip }: Machine): MachineID {
  return { hostname: hostname || undefined, ip: ip || undefined };
}

export async function startMaintenance(machines: readonly Machine[]): Promise<void> {
  await sendRequest({
    ask: 'mesos',
    call: { type: 'START_MAINTENANCE', start_maintenance: { machines: machines.map(idOf) } },
  });
}

export async function stopMaintenance(machines: readonly Machine[]): Promise<void> {
  await sendRequest({
    ask: 'mesos',
    call: { type: 'STOP_MAINTENANCE', stop_maintenance: { machines: machines.map(idOf) } },
  });
}

export async function unscheduleMaintenance(machines: readonly Machine[]): Promise<void> {
  await sendRequest({ ask: 'changeSchedule', machines: machines.map(idOf) });
}

/**
 * Schedules maintenance for agents given by hostname, IP address or ID. Rejects with `RequestError` if a request fails or a
 * name is unknown or ambiguous.
 */
export async function scheduleMaintenance(
  names: readonly string[],
  window: { readonly startMs: number; readonly durationMs: number | undefined },
): Promise<void> {
  const ids: MachineID[] = [];
  for (const name of names) ids.push(await findMachine(name));
  await sendRequest({ ask: 'changeSchedule', machines: ids, window });
}

async function findMachine(reference: string): Promise<MachineID> {
  const find = { kind: 'AGENTS', reference, limit: 1 } as const;
  const response = await sendRequest({ ask: 'mesoctl', call: { type: 'FIND', find } });
  const { total = 0, matches = [] } = response.find ?? {};
  const agent = matches[0]?.agent;
  if (agent === undefined) throw badInput(`agent "${reference}" not found`);
  if (total > 1) throw badInput(`"${reference}" matches ${total} agents; use a unique host name or ID`);
  return { hostname: agent.hostname, ip: agent.ip };
}

function badInput(message: string): RequestError {
  return new RequestError({ code: 'BAD_INPUT', message, suggestions: [] });
}
