/** Proxy selection from the environment, and downloads through a local test proxy. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, request, type Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { findProxy } from '../../../src/net/proxy.js';
import { trustedCertificates } from '../../../src/net/trusted-certificates.js';
import { download } from '../../../src/runtime/fetcher/http-download.js';
import { identityOf, newAuthority } from '../../harness/identities.js';

describe('a proxy', () => {
  const choose = (url: string, environment: Record<string, string>) => {
    const proxy = findProxy(new URL(url), environment);
    return proxy && `${proxy.isSecure ? 'tls ' : ''}${proxy.credentials ?? ''}@${proxy.host}:${proxy.port}`;
  };

  test.each([
    ['http://h/x', { http_proxy: 'http://p:80' }, '@p:80'],
    ['http://h/x', { http_proxy: 'p' }, '@p:1080'],
    ['http://h/x', { https_proxy: 'p', HTTP_PROXY: 'p' }, undefined],
    ['http://h/x', { http_proxy: '', all_proxy: 'p' }, undefined],
    ['https://h/x', { HTTPS_PROXY: 'https://me:a%40b@[::1]/' }, 'tls me:a@b@::1:443'],
    ['https://h/x', { http_proxy: 'p', ALL_PROXY: 'q:3' }, '@q:3'],
  ])('for %s with %j is %s', (url, environment, proxy) => {
    expect(choose(url, environment)).toBe(proxy);
  });

  test.each([
    ['*', true],
    ['example.org', true],
    ['other, .example.org', true],
    ['ample.org', false],
    ['h.example.org.', true],
    ['10.0.0.0/8', false],
  ])('is bypassed for h.example.org with no_proxy=%s: %s', (no_proxy, isDirect) => {
    expect(choose('http://h.example.org/x', { http_proxy: 'p', no_proxy }) === undefined).toBe(isDirect);
  });

  test.each([
    ['http://10.1.2.3/x', '10.0.0.0/8', true],
    ['http://11.1.2.3/x', '10.0.0.0/8', false],
    ['http://10.1.2.3/x', '10.1.2.3', true],
    ['http://10.1.2.3/x', '10.0.0.0/99', false],
    ['http://[fd00::1]/x', 'fd00::/8', true],
  ])('is bypassed for %s with no_proxy=%s: %s', (url, no_proxy, isDirect) => {
    expect(choose(url, { http_proxy: 'p', no_proxy }) === undefined).toBe(isDirect);
  });

  test('is rejected if it uses SOCKS', () => {
    expect(() => choose('http://h/x', { all_proxy: 'socks5://p' })).toThrow('is not a valid http:// or https:// URL');
  });
});

describe('a download through a proxy', () => {
  let scratch: string;
  /** The requests that the proxy received. */
  const asked: (string | undefined)[][] = [];
  const servers: Server[] = [];
  let proxy: string;
  let plain: string;
  let secure: string;

  const listen = async (server: Server) => {
    servers.push(server);
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  };
  const note = ({ headers, method, url }: IncomingMessage) =>
    asked.push([method, url, headers.host, headers['proxy-authorization']]);

  beforeAll(async () => {
    scratch = mkdtempSync(join(tmpdir(), 'mesoctl-proxy-'));
    const ca = newAuthority();
    const { certificate, key } = identityOf(ca, 'master');
    writeFileSync(join(scratch, 'ca.pem'), ca.certificate);
    // Another test file in this worker may have filled the cache, so this file always starts from that state.
    trustedCertificates();
    vi.stubEnv('SSL_CERT_FILE', join(scratch, 'ca.pem'));
    plain = await listen(createServer(({ headers }, response) => response.end(`plain ${headers.authorization}`)));
    const tls = { key, cert: certificate };
    secure = await listen(createTlsServer(tls, ({ url }, response) => response.end(`secure ${url}`)));
    const forwarder = createServer((incoming, response) => {
      note(incoming);
      const { headers, url = '' } = incoming;
      request(url, { headers, agent: false }, (answer) => answer.pipe(response)).end();
    });
    forwarder.on('connect', (incoming: IncomingMessage, socket) => {
      note(incoming);
      if (incoming.headers['proxy-authorization'] === undefined)
        return socket.end('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n');
      const [host, port] = (incoming.url ?? '').split(':');
      const server = connect(Number(port), host, () => socket.write('HTTP/1.1 200 OK\r\n\r\n'));
      server.pipe(socket).pipe(server);
    });
    proxy = await listen(forwarder);
  });
  afterEach(() => {
    asked.length = 0;
  });
  afterAll(() => {
    vi.unstubAllEnvs();
    for (const server of servers) server.close();
    rmSync(scratch, { recursive: true });
  });

  async function read(url: string): Promise<string> {
    const options = { signal: new AbortController().signal, onSize: () => undefined };
    let text = '';
    for await (const data of download(url, options)) text += data.toString();
    return text;
  }

  const KNOWN = `Basic ${Buffer.from('me:secret').toString('base64')}`;

  test('requests the absolute URL, with separate proxy and server credentials', async () => {
    vi.stubEnv('http_proxy', `http://me:secret@${proxy}`);
    expect(await read(`http://you:too@${plain}/a?b`)).toBe(`plain Basic ${btoa('you:too')}`);
    expect(asked).toEqual([['GET', `http://${plain}/a?b`, plain, KNOWN]]);
    vi.stubEnv('no_proxy', '127.0.0.0/8');
    expect(await read(`http://${plain}/a`)).toBe('plain undefined');
    expect(asked).toHaveLength(1);
    vi.stubEnv('no_proxy', undefined);
  });

  test('tunnels HTTPS with CONNECT and verifies the server certificate', async () => {
    vi.stubEnv('https_proxy', `me:secret@${proxy}`);
    expect(await read(`https://${secure}/a`)).toBe('secure /a');
    expect(asked).toEqual([['CONNECT', secure, secure, KNOWN]]);
    await expect(read(`https://localhost:${secure.split(':')[1]}/a`)).rejects.toThrow(/does not match certificate/);
  });

  test('names the proxy when it rejects the request or is unreachable', async () => {
    vi.stubEnv('https_proxy', proxy);
    await expect(read(`https://${secure}/a`)).rejects.toThrow(
      `refused with 407 Proxy Authentication Required (via proxy ${proxy})`,
    );
    const gone = await listen(createServer());
    await new Promise((resolve) => servers.pop()?.close(resolve));
    vi.stubEnv('http_proxy', gone);
    await expect(read(`http://${plain}/a`)).rejects.toThrow(`connection refused (via proxy ${gone})`);
  });
});
