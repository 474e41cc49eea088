// A standalone Node executor that speaks the libmesos driver protocol. A task's data is a shell command. Like pesos, it
// retains every update. It ignores shutdown requests and echoes messages in upper case.
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { hostname } from 'node:os';

const { env } = process;
const [RUNNING, FINISHED, FAILED, KILLED] = [1, 2, 3, 4];

const varint = (n) => (n < 128 ? [n] : [(n & 127) | 128, ...varint(n >> 7)]);
const join = (...parts) => Buffer.concat(parts.map((part) => Buffer.from(part)));
const field = (number, ...parts) => join([(number << 3) | 2], varint(join(...parts).length), ...parts);
const idField = (number, value) => field(number, field(1, value));

/** Returns the last field with that number from a message that has only length-delimited fields. */
function read(bytes, number, ...deeper) {
  let found;
  let at = 0;
  const next = (byte = bytes[at++]) => (byte < 128 ? byte : (byte & 127) + 128 * next());
  while (at < bytes.length) {
    const [tag, length] = [next(), next()];
    if (tag >> 3 === number) found = bytes.subarray(at, at + length);
    at += length;
  }
  return deeper.length === 0 ? found : read(found, ...deeper);
}

let agent;
let socket;
const updates = [];
const children = new Map();

function link(pid) {
  const [name, host, port] = pid.split(/[@:]/);
  agent = name;
  socket = connect({ host, port: Number(port) }).resume();
  socket.on('error', () => undefined);
}

function send(name, ...parts) {
  const body = join(...parts);
  const head = `POST /${agent}/mesos.internal.${name} HTTP/1.1\r\nLibprocess-From: ${self}\r\nHost: \r\n`;
  socket.write(join(`${head}Content-Length: ${body.length}\r\n\r\n`, body));
}

function report(task, state) {
  const time = Buffer.alloc(9, (5 << 3) | 1);
  time.writeDoubleLE(Date.now() / 1000, 1);
  const ids = [idField(1, env.MESOS_FRAMEWORK_ID), idField(2, env.MESOS_EXECUTOR_ID)];
  updates.push(join(...ids, field(4, idField(1, task), [2 << 3, state]), time, field(6, randomBytes(16))));
  send('StatusUpdateMessage', field(1, updates.at(-1)), field(2, self));
}

const handlers = {
  RunTaskMessage(body) {
    const task = String(read(body, 4, 2, 1));
    const child = spawn('/bin/sh', ['-c', String(read(body, 4, 6))], { stdio: 'inherit' });
    children.set(task, child);
    report(task, RUNNING);
    child.once('exit', (code) => {
      report(task, code === null ? KILLED : code === 0 ? FINISHED : FAILED);
      console.log(`${task} has ended`);
    });
  },
  KillTaskMessage: (body) => children.get(String(read(body, 2, 1)))?.kill('SIGKILL'),
  FrameworkToExecutorMessage(body) {
    const ids = [1, 2, 3].map((number) => field(number, read(body, number)));
    send('ExecutorToFrameworkMessage', ...ids, field(4, String(read(body, 4)).toUpperCase()));
  },
  ReconnectExecutorMessage(_body, from) {
    link(from);
    const ids = [idField(1, env.MESOS_EXECUTOR_ID), idField(2, env.MESOS_FRAMEWORK_ID)];
    send('ReregisterExecutorMessage', ...ids, ...updates.map((update) => field(4, update)).reverse());
  },
};

const server = createServer({ keepAliveTimeout: 0 }, async (request, response) => {
  const name = request.url.split('.').at(-1);
  const body = Buffer.concat(await request.toArray());
  response.writeHead(202).end();
  console.log(name);
  handlers[name]?.(body, request.headers['libprocess-from']);
});
await once(server.listen(Number(env.LIBPROCESS_PORT), env.LIBPROCESS_IP), 'listening');
const ip = env.LIBPROCESS_IP === '0.0.0.0' ? (await lookup(hostname(), 4)).address : env.LIBPROCESS_IP;
const self = `executor(1)@${ip}:${server.address().port}`;
link(env.MESOS_SLAVE_PID);
send('RegisterExecutorMessage', idField(1, env.MESOS_FRAMEWORK_ID), idField(2, env.MESOS_EXECUTOR_ID));
