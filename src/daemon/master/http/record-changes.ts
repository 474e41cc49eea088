/** Records successful calls in the history, with their callers as authors. */
import type { Exchange } from '../../../http/exchange.js';
import type * as master from '../../../wire/gen/master.js';
import type * as api from '../../../wire/gen/mesoctl-api.js';
import {
  type CallChange,
  describeExtensionCall,
  describeKill,
  describeOperatorCall,
  watchSecret,
} from '../history/describe-calls.js';
import type { MasterHandlerContext } from './handler-context.js';

export function recordOperatorCall(context: MasterHandlerContext, exchange: Exchange, call: master.Call): void {
  const changes = describeOperatorCall(call, context.view());
  exchange.onSuccess = () => void record(context, exchange, changes);
}

export function recordExtensionCall(context: MasterHandlerContext, exchange: Exchange, call: api.Call): void {
  const secret = call.type === 'SET_SECRET' ? call.set_secret : call.type === 'DELETE_SECRET' && call.delete_secret;
  const describe = secret ? watchSecret(secret.name, context.secrets.reader) : () => describeExtensionCall(call);
  const kills = call.type === 'KILL_TASK' && call.kill_task ? describeKill(call.kill_task, context.view()) : [];
  exchange.onSuccess = () => void record(context, exchange, [...kills, ...describe()]);
}

/** Records a leadership transfer in the history. Call it before the transfer, while this master can still write. */
export async function recordTransfer(context: MasterHandlerContext, exchange: Exchange, id = ''): Promise<void> {
  const { members } = await context.registry.members();
  const title = `master ${id}: asked to take over the leadership`;
  if (members.some(({ isSelf, name }) => name === id && !isSelf))
    await record(context, exchange, [{ kind: 'election', subject: { kind: 'master', id }, title }]);
}

async function record({ history }: MasterHandlerContext, { caller }: Exchange, changes: readonly CallChange[]) {
  if (changes.length > 0)
    await history.record(changes.map((one) => ({ ...one, time: history.now, author: caller.principal })));
}
