// A v1 client that uses connections as libmesos does: it opens one for SUBSCRIBE and one for calls, and gives up when either closes.
import { once } from 'node:events';
import { request } from 'node:http';
import { connect } from 'node:net';

export class TwoConnections {
  events = [];
  /** Which connection closed first; undefined while both are open. */
  lost;
  #path;
  #stream;
  #calls;
  #streamId;
  /** The resolvers of calls that wait for their response, oldest first. */
  #waiting = [];

  /** Resolves when the server has accepted the subscription. */
  static async subscribe({ host, port, path }, call, { onEvent, onLost } = {}) {
    const client = new TwoConnections();
    client.#path = path;
    const open = async (name) => {
      const socket = connect(port, host).on('error', () => undefined);
      socket.once('close', () => {
        client.lost ??= name;
        for (const resolve of client.#waiting.splice(0)) resolve(undefined);
        onLost?.(name);
      });
      await once(socket, 'connect');
      return socket;
    };
    [client.#stream, client.#calls] = await Promise.all([open('the event stream'), open('the call connection')]);
    client.#calls.on('data', (bytes) => {
      for (const [, status] of String(bytes).matchAll(/HTTP\/1\.1 (\d+)/g)) client.#waiting.shift()?.(Number(status));
    });
    const headers = { 'Content-Type': 'application/json', Accept: 'application/json', Connection: 'keep-alive' };
    const sent = request({ host, port, path, method: 'POST', headers, createConnection: () => client.#stream });
    const [response] = await once(sent.end(JSON.stringify(call)), 'response');
    if (response.statusCode !== 200) throw new Error(`SUBSCRIBE failed with status ${response.statusCode}`);
    sent.on('error', () => undefined);
    client.#streamId = response.headers['mesos-stream-id'];
    readRecords(response, (event) => {
      client.events.push(event);
      onEvent?.(event, client);
    });
    return client;
  }

  /** Resolves to the status of the response, or to undefined if a connection has closed. */
  call(call) {
    if (this.lost !== undefined) return Promise.resolve(undefined);
    const body = JSON.stringify(call);
    const head = [
      `POST ${this.#path} HTTP/1.1`,
      'Host: 127.0.0.1',
      'Content-Type: application/json',
      ...(this.#streamId === undefined ? [] : [`Mesos-Stream-Id: ${this.#streamId}`]),
      `Content-Length: ${Buffer.byteLength(body)}`,
    ];
    this.#calls.write(`${head.join('\r\n')}\r\n\r\n${body}`);
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  close() {
    this.#stream.destroy();
    this.#calls.destroy();
  }
}

function readRecords(response, onRecord) {
  let pending = Buffer.alloc(0);
  response.on('error', () => undefined);
  response.on('data', (chunk) => {
    pending = Buffer.concat([pending, chunk]);
    for (let newline = pending.indexOf('\n'); newline >= 0; newline = pending.indexOf('\n')) {
      const end = newline + 1 + Number(pending.toString('latin1', 0, newline));
      if (pending.length < end) return;
      onRecord(JSON.parse(pending.toString('utf8', newline + 1, end)));
      pending = pending.subarray(end);
    }
  });
}
