import type { Socket } from 'node:net';
import { Readable } from 'node:stream';
import { setImmediate as nextTick } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import { sniffConnection } from '../../../src/http/protocol-sniffer.js';

it('serves a connection whose request line is buffered in several chunks', async () => {
  const socket = new Readable({ read() {} });
  onTestFinished(() => void socket.destroy());
  const serve = vi.fn();
  sniffConnection(socket as Socket, serve, { sniffers: [], timeoutMs: 60_000, onTooSlow() {}, tryExempt: () => false });
  await nextTick();
  for (const text of ['P', 'OST', ' /a', 'pi ', 'HTTP/1.1\r\n']) socket.push(text);
  await nextTick();
  expect(serve).toHaveBeenCalledOnce();
  expect(String(socket.read())).toBe('POST /api HTTP/1.1\r\n');
});
