/** Sends a long-running call and waits until the server has received it, without waiting for the response. */
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { text } from 'node:stream/consumers';

function send(url: string, call: object) {
  const sent = request(url, { method: 'POST', agent: false, headers: { 'content-type': 'application/json' } });
  const answer = once(sent, 'response').then(([response]: IncomingMessage[]) => text(response as IncomingMessage));
  return { left: once(sent.end(JSON.stringify(call)), 'finish'), answer };
}

/**
 * The server reads connections in arrival order, so the response to a later health call proves that this call is in
 * progress.
 */
export async function postAhead(url: string, call: object): Promise<{ readonly answer: Promise<string> }> {
  const { answer, left } = send(url, call);
  await left;
  await send(url, { type: 'GET_HEALTH' }).answer;
  return { answer };
}
