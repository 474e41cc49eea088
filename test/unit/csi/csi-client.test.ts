/** The CSI client, the plugin files and their check by the doctor. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { type CsiError, callCsiPlugin } from '../../../src/csi/call-plugin.js';
import { NodeGetCapabilities, NodePublishVolume, NodeUnpublishVolume } from '../../../src/csi/methods.js';
import { type CsiPlugin, readCsiPluginConfig } from '../../../src/csi/plugin-config.js';
import { checkCsiPlugins } from '../../../src/runtime/doctor/check-csi-plugins.js';
import { FakeNodeService, fail, frame, type ReceivedCall, respond } from './fake-node-service.js';

let dir: string;
let service: FakeNodeService;
let plugin: CsiPlugin;
beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), 'mesoctl-csi-'));
  mkdirSync(join(dir, 'plugins'));
  plugin = { type: 'disks', file: '/etc/disks.json', nodeSocket: join(dir, 'csi.sock'), targetPathExists: false };
  service = new FakeNodeService();
  await service.listen(plugin.nodeSocket);
});
afterEach(async () => {
  await service.close();
  rmSync(dir, { recursive: true });
});

const endpointsOf = (endpoint: string, csi_service = 'NODE_SERVICE') => [{ csi_service, endpoint }];
function writePlugin(name: string, fields: object): void {
  const text = JSON.stringify({ type: name, endpoints: endpointsOf(plugin.nodeSocket), ...fields });
  writeFileSync(join(dir, 'plugins', `${name}.json`), text);
}

describe('a call to a CSI plugin', () => {
  const failureOf = (call: Promise<unknown>) =>
    call.then(
      () => expect.unreachable(),
      (error: CsiError) => error,
    );
  const publish = (secrets = {}, mount_flags = ['o']) =>
    callCsiPlugin(plugin, NodePublishVolume, {
      volume_id: 'v',
      staging_target_path: 's',
      target_path: 't',
      volume_capability: { mount: { fs_type: 'x', mount_flags }, access_mode: { mode: 'MULTI_NODE_MULTI_WRITER' } },
      readonly: true,
      secrets,
      volume_context: { c: 'd' },
    });
  beforeEach(() => {
    service.intercept = ({ name, stream }) => name === 'NodePublishVolume' && respond(stream, frame(Buffer.alloc(0)));
  });

  it('uses the field numbers of the specification', async () => {
    await publish({ a: 'b' });
    const capability = '2a0c 1206 0a0178 12016f 1a02 0805';
    const expected = `0a0176 1a0173 220174 ${capability} 3001 3a06 0a0161 120162 4206 0a0163 120164`;
    expect(service.calls[0]?.bytes.toString('hex')).toBe(expected.replaceAll(' ', ''));
  });

  it.each([
    [3, 'INVALID_ARGUMENT', "Correct the volume's ID, access mode"],
    [7, 'PERMISSION_DENIED', "Check the volume's secrets"],
    [8, 'RESOURCE_EXHAUSTED', 'Raise the quota'],
    [77, 'UNKNOWN', "Check the plugin's log"],
  ])('quotes the plugin and chooses the fix by the status %i', async (status, code, fix) => {
    service.intercept = ({ stream }) => fail(stream, status, 'größe: not found');
    const error = await failureOf(publish());
    expect(error.message).toContain(`NodePublishVolume failed with ${code}: "größe: not found". ${fix}`);
    expect(error.finalCode).toBe(code);
  });

  it('reads an error from the trailers, even with an invalid escape', async () => {
    service.intercept = ({ stream }) =>
      respond(stream, Buffer.alloc(0), { 'grpc-status': 5, 'grpc-message': '9%z%21' });
    expect((await failureOf(publish())).message).toContain('failed with NOT_FOUND: "9%z!"');
  });

  it('removes secrets and control characters from a quotation, and shortens it', async () => {
    service.intercept = ({ stream }) => fail(stream, 13, `\u001b[2J-o ro,password=hunter2\nk.y+1 ${'x'.repeat(5000)}`);
    const { message } = await failureOf(publish({ key: 'k.y+1', empty: '' }, ['ro', 'password=hunter2']));
    expect(message).toContain('"?[2J-o ro,password=[redacted] [redacted] xxx');
    expect(message.length).toBeLessThan(1100);
  });

  it.each<[string, (call: ReceivedCall) => unknown]>([
    ['exceeds 1048576 bytes', ({ stream }) => respond(stream, frame(Buffer.alloc(2 << 20)))],
    ['not a single uncompressed', ({ stream }) => respond(stream, Buffer.from('0000000009', 'hex'))],
    ['not a single uncompressed', ({ stream }) => respond(stream, Buffer.from('0100000000', 'hex'))],
    ['not a single uncompressed', ({ stream }) => respond(stream, Buffer.alloc(0))],
    ['returned an invalid message', ({ stream }) => respond(stream, frame(Buffer.from('0aff', 'hex')))],
    ['without a gRPC status', ({ stream }) => stream.respond({ ':status': 404 }, { endStream: true })],
    ['got no valid response', ({ stream }) => stream.session?.destroy()],
    ['failed with ABORTED', ({ stream }) => fail(stream, 10, 'pending')],
  ])('has no final result if the error is "%s"', async (text, misbehave) => {
    service.intercept = (call) => {
      misbehave(call);
      return true;
    };
    const error = await failureOf(callCsiPlugin(plugin, NodeGetCapabilities, {}));
    expect(error.message).toContain(text);
    expect(error).toMatchObject({ finalCode: undefined, hasTimedOut: false });
  });

  it('ends at its deadline', async () => {
    service.intercept = () => true;
    const error = await failureOf(callCsiPlugin(plugin, NodeGetCapabilities, {}, 100));
    expect(error.message).toContain('timed out after 0.1s');
    expect(error).toMatchObject({ finalCode: undefined, hasTimedOut: true });
  });

  it('names a missing socket and the file that configures it', async () => {
    await service.close();
    expect((await failureOf(publish())).message).toBe(
      `cannot connect to the plugin's socket ${plugin.nodeSocket} (ENOENT). Start the plugin, or correct "endpoint" in /etc/disks.json`,
    );
  });

  it('reads the secrets file each time, and never quotes it', async () => {
    const secretsFile = join(dir, 'secrets');
    plugin = { ...plugin, secretsFile };
    for (const token of ['first', 'second']) {
      writeFileSync(secretsFile, JSON.stringify({ token, user: 'file' }));
      await publish({ user: 'task' });
      expect({ ...service.calls.at(-1)?.request.secrets }).toEqual({ token, user: 'task' });
    }
    writeFileSync(secretsFile, 'token=hunter2');
    expect((await failureOf(publish())).message).toBe(
      `invalid secrets_file ${secretsFile}: the file is not a JSON object. Correct its syntax`,
    );
    // An unmount takes no secrets, so the broken file does not prevent it.
    await callCsiPlugin(plugin, NodeUnpublishVolume, { volume_id: 'v', target_path: 't' });
  });
});

describe('CSI plugin files', () => {
  const read = () => readCsiPluginConfig(join(dir, 'plugins'));

  it("accept Mesos' format, and skip a plugin without a node service", async () => {
    const paths = { target_path_root: '/mnt', target_path_exists: true, secrets_file: '/s' };
    writePlugin('a', { name: 'default', containers: [], endpoints: endpointsOf('unix:///run/a.sock'), ...paths });
    writePlugin('b', { endpoints: endpointsOf('/run/b.sock', 'CONTROLLER_SERVICE') });
    writeFileSync(join(dir, 'plugins/.a.json.swp'), 'x');
    mkdirSync(join(dir, 'plugins/old'));
    const { errors, plugins } = await read();
    expect(errors).toEqual([]);
    expect([...plugins.values()]).toMatchObject([
      { type: 'a', nodeSocket: '/run/a.sock', targetPathRoot: '/mnt', targetPathExists: true, secretsFile: '/s' },
    ]);
  });

  it.each([
    [{ containers: [{}] }, 'Run the plugin as a system service'],
    [{ type: '../x' }, '"type" must be'],
    [{ type: 'a' }, 'already defines a'],
    [{ secret_file: '/s' }, 'unknown key "secret_file"'],
    [{ secrets_file: 's' }, '"secrets_file" must be an absolute path'],
    [{ endpoints: [] }, '"endpoints" must be a list'],
    [{ endpoints: endpointsOf('tcp://127.0.0.1:1') }, 'must be a Unix socket'],
    [{ endpoints: endpointsOf('/s', 'NODE') }, '"csi_service" must be'],
  ])('report %j without losing the other plugins', async (fields, message) => {
    writePlugin('a', {});
    writePlugin('b', fields);
    const { errors, plugins } = await read();
    expect([...plugins.keys()]).toEqual(['a']);
    expect(errors).toEqual([{ path: join(dir, 'plugins/b.json'), message: expect.stringContaining(message) }]);
  });

  it('report a missing directory instead of throwing', async () => {
    expect((await readCsiPluginConfig(join(dir, 'none'))).errors[0]?.message).toContain('(ENOENT). Create it');
  });

  it('are checked by the doctor, which calls each plugin', async () => {
    const check = () => checkCsiPlugins(join(dir, 'plugins'));
    expect(await check()).toMatchObject([{ state: 'warning' }]);
    writePlugin('a', {});
    writePlugin('b', { endpoints: endpointsOf(join(dir, 'none.sock')) });
    writePlugin('c', { secrets_file: join(dir, 'none') });
    writePlugin('d', { containers: [{}] });
    expect(await check()).toMatchObject([
      { state: 'ok', found: 'a' },
      { state: 'missing', remedy: expect.stringContaining('Start the plugin') },
      { state: 'missing', remedy: expect.stringContaining('invalid secrets_file') },
      { state: 'missing', remedy: expect.stringContaining('"containers" is not supported') },
    ]);
    service.intercept = ({ stream }) => respond(stream, frame(Buffer.from('0a00', 'hex')));
    expect((await check())[0]).toMatchObject({ state: 'warning', found: 'a is not ready' });
  });
});
