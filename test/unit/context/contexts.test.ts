/** The contexts file: parsing, editing by commands, and cluster selection. */
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { changeConfig } from '../../../src/cli/access/context/change-config.js';
import {
  type AddContextOptions,
  addContext,
  removeContext,
  switchContext,
} from '../../../src/cli/access/context/change-contexts.js';
import { listContexts } from '../../../src/cli/access/context/list-contexts.js';
import { showContext } from '../../../src/cli/access/context/show-context.js';
import { chooseCluster } from '../../../src/client/contexts/choose-cluster.js';
import { requireWritableContext } from '../../../src/client/contexts/guard-context.js';
import { schemaErrors } from '../../harness/schemas.js';
import { FakeConsole } from '../commands/support/fake-console.js';

const FILE = `# of ann
current: lab # for now
contexts:
  lab:
    masters: [m1:5050, m2]
  prod: {masters: 'p1:5050,p2:5050', token_file: prod.token, confirm: name, color: Red}
  audit: # only to look
    masters:
      - p1:5050
    readonly: yes
later: [a, b]
`;
const ADD: AddContextOptions = {
  name: 'new',
  masters: 'n1',
  force: false,
  use: false,
  readonly: undefined,
  requiresNameConfirmation: undefined,
  color: undefined,
};

let home: string;
let path: string;
let env: NodeJS.ProcessEnv;
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'mesoctl-contexts-'));
  mkdirSync(join(home, 'mesoctl'));
  path = join(home, 'mesoctl/config.yaml');
  env = { XDG_CONFIG_HOME: home };
  writeFileSync(path, FILE);
});
afterEach(() => rmSync(home, { recursive: true, force: true }));

const m = (host: string) => ({ host, port: 5050 });

describe('chooseCluster', () => {
  it('prefers flags, then the environment, then the current context, then localhost', async () => {
    const at = async (flags: object, more: NodeJS.ProcessEnv = {}) => {
      const { context, masters, source } = await chooseCluster(flags, { ...env, ...more });
      return [source, context?.name, masters[0]?.host];
    };
    expect(await at({ master: 'x' }, { MESOCTL_CONTEXT: 'prod' })).toEqual(['--master', undefined, 'x']);
    expect(await at({ context: 'prod' }, { MESOCTL_MASTER: 'x' })).toEqual(['--context', 'prod', 'p1']);
    expect(await at({}, { MESOCTL_MASTER: 'x' })).toEqual(['MESOCTL_MASTER', undefined, 'x']);
    expect(await at({}, { MESOCTL_CONTEXT: 'prod', MESOCTL_MASTER: '' })).toEqual(['MESOCTL_CONTEXT', 'prod', 'p1']);
    expect(await at({})).toEqual(['current', 'lab', 'm1']);
    rmSync(path);
    expect(await at({})).toEqual(['default', undefined, '127.0.0.1']);
  });

  it('fails on conflicting selections, an unknown context or a malformed file', async () => {
    const failure = (flags: object, more: NodeJS.ProcessEnv = {}) => chooseCluster(flags, { ...env, ...more });
    await expect(failure({ master: 'x', context: 'lab' })).rejects.toMatchObject({ code: 'BAD_INPUT' });
    await expect(failure({}, { MESOCTL_MASTER: 'x', MESOCTL_CONTEXT: 'lab' })).rejects.toThrow('cannot both be set');
    await expect(failure({ context: 'prdo' })).rejects.toThrow('context "prdo" not found. Did you mean prod?');
    writeFileSync(path, 'current: lab\ncontexts: {}\n');
    await expect(failure({})).rejects.toMatchObject({ code: 'NOT_FOUND' });
    writeFileSync(path, 'contexts:\n  lab: [\n');
    await expect(failure({})).rejects.toThrow(/config\.yaml line \d+, column \d+: /);
    expect((await failure({ master: 'x' })).masters).toEqual([m('x')]);
  });

  it.each([
    ['contexts: {lab: {master: [m1]}}', 'Did you mean "masters"?'],
    ['contexts: {lab: {masters: [m1], read_only: true}}', 'Did you mean "readonly"?'],
    ['contexts: {lab: {masters: [m1], readonly: maybe}}', 'neither true nor false'],
    ['contexts: {lab: {masters: [m1], confirm: always}}', 'invalid value "always": expected name'],
    ['contexts: {lab: {masters: [m1: 5050]}}', 'expected [HOST:PORT, HOST:PORT]'],
    ['contexts: {lab: {masters: []}}', 'no address given'],
    ['contexts: {lab: }', 'has no "masters'],
    ['contexts: [lab]', '"contexts" must map each name'],
    ['context: {lab: {masters: [m1]}}', 'Did you mean "contexts"?'],
    ['current: [lab]', '"current" must be a context name'],
    ['lab', 'expected a mapping with a "contexts" key'],
    ['contexts: {lab: {masters: [m1]}}\n---\ncurrent: lab', 'line 2, column 1: expected a single YAML document'],
  ])('refuses %j with the reason', async (text, reason) => {
    writeFileSync(path, text);
    await expect(chooseCluster({ context: 'lab' }, env)).rejects.toThrow(reason);
  });

  it('reads files with CRLF, a byte-order mark, UTF-16 or JSON', async () => {
    const utf16 = Buffer.concat([Buffer.from([0xff, 0xfe]), Buffer.from(FILE, 'utf16le')]);
    for (const bytes of [
      FILE.replaceAll('\n', '\r\n'),
      `\uFEFF${FILE}`,
      utf16,
      JSON.stringify({ contexts: { prod: { masters: ['p1'] } } }),
    ]) {
      writeFileSync(path, bytes);
      expect((await chooseCluster({ context: 'prod' }, env)).masters[0]).toEqual(m('p1'));
    }
  });
});

describe('edits to the contexts file', () => {
  it('preserve comments and unknown keys', async () => {
    const console = new FakeConsole();
    await addContext({ ...ADD, use: true, readonly: true, color: 'blue' }, env, console);
    await addContext(
      { ...ADD, name: 'prod', masters: undefined, force: true, requiresNameConfirmation: false },
      env,
      console,
    );
    await removeContext('audit', env, console);
    expect(readFileSync(path, 'utf8')).toBe(`# of ann
current: new # for now
contexts:
  lab:
    masters: [m1:5050, m2]
  prod: {masters: 'p1:5050,p2:5050', token_file: prod.token, color: Red}
  new:
    masters: [n1:5050]
    readonly: true
    color: blue
later: [a, b]
`);
    expect(console.stdout).toBe(
      'Added new: n1:5050, now the current context\nChanged prod: p1:5050,p2:5050\nRemoved audit: p1:5050\n',
    );
    expect(statSync(path).mode & 0o777).toBe(0o600);
  });

  it('create a private file, and extend a file that has only comments', async () => {
    rmSync(join(home, 'mesoctl'), { recursive: true });
    await addContext(ADD, env, new FakeConsole());
    expect(readFileSync(path, 'utf8')).toBe('contexts:\n  new:\n    masters: [n1:5050]\n');
    expect([statSync(path).mode & 0o777, statSync(join(home, 'mesoctl')).mode & 0o777]).toEqual([0o600, 0o700]);
    writeFileSync(path, '# mine\n');
    await addContext(ADD, env, new FakeConsole());
    expect(readFileSync(path, 'utf8')).toMatch(/^# mine\n+contexts:\n {2}new:/);
  });

  it('are written to the target of a symlink', async () => {
    const real = join(home, 'dotfiles.yaml');
    writeFileSync(real, FILE);
    rmSync(path);
    symlinkSync(real, path);
    await switchContext('prod', env, new FakeConsole());
    expect(readFileSync(real, 'utf8')).toContain('current: prod # for now');
  });

  it('are retried if the file changes concurrently', async () => {
    let rounds = 0;
    await changeConfig(path, (document) => {
      if (rounds++ === 0) writeFileSync(path, `${FILE}# saved meanwhile\n`);
      document.set('current', 'prod');
    });
    expect(rounds).toBe(2);
    expect(readFileSync(path, 'utf8')).toMatch(/current: prod # for now\n[\s\S]*# saved meanwhile\n$/);
  });

  it('reject invalid input and leave the file unchanged', async () => {
    const add = (more: Partial<AddContextOptions>) => addContext({ ...ADD, ...more }, env, new FakeConsole());
    await expect(add({ name: 'lab' })).rejects.toMatchObject({ code: 'REFUSED' });
    await expect(add({ masters: undefined })).rejects.toThrow('--master is required');
    await expect(add({ masters: 'a b' })).rejects.toThrow('--master');
    for (const name of ['', '-x', 'a b', 'm1:5050', '__proto__', '../x', 'a\u001b[2J'])
      await expect(add({ name })).rejects.toMatchObject({ code: 'BAD_INPUT' });
    await expect(switchContext('no', env, new FakeConsole())).rejects.toMatchObject({ code: 'NOT_FOUND' });
    await expect(removeContext('no', env, new FakeConsole())).rejects.toMatchObject({ code: 'NOT_FOUND' });
    expect(readFileSync(path, 'utf8')).toBe(FILE);
  });

  it('warn if MESOCTL_MASTER overrides the selected context', async () => {
    const console = new FakeConsole();
    await switchContext('prod', { ...env, MESOCTL_MASTER: 'x' }, console);
    expect(console.stderr).toContain('unset MESOCTL_MASTER');
  });

  it.skipIf(process.getuid?.() === 0)(
    'fail with NOT_ALLOWED in a read-only directory (needs a non-root user)',
    async () => {
      chmodSync(join(home, 'mesoctl'), 0o500);
      try {
        await expect(switchContext('prod', env, new FakeConsole())).rejects.toMatchObject({ code: 'NOT_ALLOWED' });
      } finally {
        chmodSync(join(home, 'mesoctl'), 0o700);
      }
    },
  );
});

describe('context list and context show', () => {
  it('lists all contexts and warns about invalid ones', async () => {
    writeFileSync(path, `${FILE.replace('later:', '  bad: {masters: []}\nlater:')}`);
    const console = new FakeConsole();
    await listContexts('table', env, console);
    expect(console.stdout).toBe(
      [
        'CONTEXT  CURRENT  MASTERS          READONLY  CONFIRM  COLOR',
        'lab      yes      m1:5050,m2:5050  -         -        -',
        'prod     -        p1:5050,p2:5050  -         name     red',
        'audit    -        p1:5050          yes       -        -',
        'bad      -        -                -         -        -',
        '',
      ].join('\n'),
    );
    expect(console.stderr).toContain('! context bad, masters: no address given');
    const json = new FakeConsole();
    await listContexts('json', env, json);
    expect(schemaErrors('context-list', JSON.parse(json.stdout))).toEqual([]);
  });

  it('shows the origin of each value', async () => {
    const console = new FakeConsole();
    const cluster = await chooseCluster({}, { ...env, MESOCTL_CONTEXT: 'audit' });
    await showContext(cluster, { format: 'table', origin: true }, env, console);
    expect(console.stdout.replaceAll(path, 'FILE')).toBe(
      [
        'SETTING   VALUE    ORIGIN',
        'context   audit    MESOCTL_CONTEXT',
        'masters   p1:5050  contexts.audit in FILE',
        'readonly  yes      contexts.audit in FILE',
        'confirm   -        default',
        'color     -        default',
        '',
      ].join('\n'),
    );
    for (const flags of [{}, { master: 'x' }]) {
      const json = new FakeConsole();
      await showContext(await chooseCluster(flags, env), { format: 'json', origin: false }, env, json);
      expect(schemaErrors('context-show', JSON.parse(json.stdout))).toEqual([]);
    }
  });
});

describe('the credentials in context show', () => {
  const show = async (more: NodeJS.ProcessEnv) => {
    const secured = '  safe: {masters: [s1], ca: safe.pem, token_file: safe.token, readonly: true}';
    writeFileSync(path, FILE.replace('later:', `${secured}\nlater:`));
    const all = { ...env, ...more };
    const json = new FakeConsole();
    await showContext(await chooseCluster({}, all), { format: 'json', origin: false }, all, json);
    return JSON.parse(json.stdout.replaceAll(join(home, 'mesoctl'), 'DIR'));
  };
  const files = { ca_file: 'DIR/safe.pem', token_file: 'DIR/safe.token' };

  it('has absolute paths and the discovered masters in `connection`', async () => {
    const stored = { configured: ['s1:5050'], learned: ['s2:5050'] };
    writeFileSync(join(home, 'mesoctl/safe.masters.json'), JSON.stringify(stored));
    expect(await show({ MESOCTL_CONTEXT: 'safe' })).toMatchObject({
      masters: ['s1:5050'],
      ca: 'safe.pem',
      connection: { masters: ['s1:5050', 's2:5050'], ...files, readonly: true },
    });
  });

  it('prefers the files that the environment names', async () => {
    expect(await show({ MESOCTL_CONTEXT: 'safe', MESOCTL_TOKEN_FILE: 't', MESOCTL_CA_FILE: '/c' })).toMatchObject({
      ca: '/c',
      token_file: 't',
      origin: { ca: 'MESOCTL_CA_FILE', token_file: 'MESOCTL_TOKEN_FILE' },
      connection: { ca_file: '/c', token_file: join(process.cwd(), 't') },
    });
  });

  it('finds the login of a master that is selected by address', async () => {
    expect(await show({ MESOCTL_MASTER: 's1' })).toMatchObject({
      context: null,
      token_file: 'safe.token',
      origin: { token_file: 'contexts.safe in DIR/config.yaml' },
      connection: { ...files, readonly: false },
    });
  });

  it('leaves the token of a context without a CA out of `connection`', async () => {
    expect((await show({ MESOCTL_CONTEXT: 'prod' })).connection).toMatchObject({ ca_file: null, token_file: null });
  });
});

describe('a read-only context', () => {
  it('blocks modifying commands, except in a supported dry run', async () => {
    const refuse = (flags: Record<string, string | boolean>) => requireWritableContext('unless --dry-run', flags, env);
    await expect(refuse({ context: 'audit' })).rejects.toMatchObject({ code: 'REFUSED' });
    await expect(requireWritableContext(true, { context: 'audit', 'dry-run': true }, env)).rejects.toThrow('read-only');
    await refuse({ context: 'audit', 'dry-run': true });
    await refuse({ context: 'prod' });
    await refuse({ master: 'p1:5050' });
  });
});
