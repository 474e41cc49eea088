/** The part of FTP that curl needs for one passive download. */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { onTestFinished } from 'vitest';

/** Serves `content` under every name until the test ends. Returns `host:port`. */
export async function serveFtp(content: string): Promise<string> {
  const dataPort = await listen((socket) => socket.end(content));
  const replies: Readonly<Record<string, string>> = {
    USER: '331 password required',
    PASS: '230 logged in',
    PWD: '257 "/"',
    EPSV: `229 passive (|||${dataPort}|)`,
    SIZE: `213 ${content.length}`,
    RETR: '150 sending\r\n226 sent',
  };
  const port = await listen((socket) => {
    socket.write('220 ready\r\n');
    createInterface(socket).on('line', (line) => socket.write(`${replies[line.split(' ')[0] ?? ''] ?? '200 ok'}\r\n`));
  });
  return `127.0.0.1:${port}`;
}

async function listen(onConnection: (socket: Socket) => void): Promise<number> {
  const server = createServer(onConnection).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}
