/** A call that is answered much later, and has to have arrived before the test goes on. */
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { text } from 'node:stream/consumers';

function send(url: string, call: object) {
  const sent = request(url, { method: 'POST', agent: false, headers: { 'content-type': 'application/json' } });
  const answer = once(sent, 'response').then(([response]: IncomingMessage[]) => text(response as IncomingMessage));
  return { left: once(sent.end(JSON.stringify(call)), 'finish'), answer };
}

/** Connections are read in the order in which they came: when a later call is answered, this one is being worked on. */
export async function postAhead(url: string, call: object): Promise<{ readonly answer: Promise<string> }> {
  const { answer, left } = send(url, call);
  await left;
  await send(url, { type: 'GET_HEALTH' }).answer;
  return { answer };
}
