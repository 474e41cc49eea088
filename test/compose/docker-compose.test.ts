/** Compares the converter with `docker-compose config`, which needs no Docker Engine. In the samples, `%` stands for a dollar sign. */

import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { beforeAll, expect, test } from 'vitest';
import { diskFiles } from '../../src/cli/shared/files/disk-files.js';
import { findComposeFiles } from '../../src/compose/convert-compose.js';
import { installFromConda } from '../harness/conda.js';
import { convertFile, writeProject } from '../unit/compose/compose-directory.js';

const env = { SET: 'exported', EMPTY: '', TRICKY: `a$b "c" 'd' #e: [f` };
const dollars = (text: string) => text.replaceAll('%', '$');
const web = (keys: string) => dollars(`services:\n  web:\n    image: nginx\n    ${keys}\n`);
let program: string;

beforeAll(async () => {
  program = join(await installFromConda('docker-compose', 5), 'docker-compose');
}, 600_000);

async function config(path: string, ...args: readonly string[]): Promise<string> {
  return (await execa(program, ['-f', path, 'config', ...args], { env, extendEnv: false })).stdout;
}

async function expectSameValues(path: string): Promise<void> {
  const json = (await config(path, '--format', 'json')).replaceAll('$$', '$');
  const { command, environment } = JSON.parse(json, (_key, value) => value ?? undefined).services.web;
  const { web: ours } = (await convertFile(path, { env })).services;
  expect(command ?? environment).toBeDefined();
  expect({ command: ours?.args, environment: ours?.env }).toEqual({ command, environment });
}

const mapOf = (values: readonly string[]) =>
  `environment:${values.map((value, i) => `\n      V${i}: ${value}`).join('')}`;

test('interpolates every operator with set, empty and unset variables', async () => {
  const operators = ['', ':-x', '-x', ':+x', '+x', ':-', ':-%{UNSET:-%SET}', ':-{a}', ':-a}b', ':-%%', '-a:-b'];
  const values = ['SET', 'EMPTY', 'UNSET'].flatMap((name) => operators.map((operator) => `<%{${name}${operator}}>`));
  const others = ['%{SET:?m}', '%{EMPTY?m}', '%%SET', '%%%SET', '%SET.%SET_', '%TRICKY', '% %1 %', "'%SET'"];
  await expectSameValues(writeProject(web(mapOf([...values, ...others, '%COMPOSE_PROJECT_NAME', '%constructor']))));
});

test('reads unquoted scalars with the same types', async () => {
  const numbers = '010 08 0o17 0x1F 0b11 1_000 +1 -0 1.10 1.0 .5 1e3 1000000.0 0.00001 9007199254740993 1.2.3 1e999';
  const words = 'no on True FALSE 22:22 "010" 2001-01-01 2001-13-45 2001-01-01T10:00:00Z 123456789012345678901234';
  await expectSameValues(writeProject(web(mapOf([...`${numbers} ${words}`.split(' '), '!!str 1.10', '"a\u00A0b"']))));
});

test('reads .env and env_file with the same syntax and precedence', async () => {
  const first = String.raw`# comment
A=a # comment
export B="x\ty %A \%A \"q\" \\n \z %%A"
C='s %A \' \n'
D: colon
E=a#b
  F = spaces${'  '}
G="two
lines" # comment
TRICKY
UNSET
I=%{A}-%%x\n
J=
K= # text
L.x-y=a=b
SET=first
M=%SET %DOT %OWN
OWN=first
CLEARED=first
`;
  const files = { first: dollars(first), second: 'A=$A$E', raw: 'R="$A" # b', '.env': 'SET=dot\nX=1\nDOT=$SET$X' };
  const list = 'env_file: [first, second, {path: raw, format: raw}, {path: absent, required: false}]';
  await expectSameValues(
    writeProject(web(`${list}\n    environment: [OWN=a=b, DOT, CLEARED, BLANK=, "%SET=1"]`), files),
  );
});

test.each([String.raw`sh -c "echo \"a\n\" \%%X" 'b\c' d\ e %%'x' a#b "" x"y z"`, 'a && b', 'a 2>b', 'a\n  b\n'])(
  'splits the command %j into the same words',
  (command) => expectSameValues(writeProject(web(`command: ${JSON.stringify(command)}`))),
);

test.each(['%{UNSET?m}', '%{EMPTY:?m}', '%{', '%{}', '%{1}', '%{SET/a/b}'].map(dollars))(
  'both refuse %s',
  async (value) => {
    const path = writeProject(web(mapOf([value])));
    await expect(config(path)).rejects.toThrow(/interpolat/);
    await expect(convertFile(path, { env })).rejects.toThrow('line 5');
  },
);

test('converts the piped output of config to the same definitions as the original file', async () => {
  const text = `
x-common: &common {image: "nginx:%{TAG:-1}", environment: {B: "%%b", A: 1.10}, restart: always}
services:
  web:
    <<: *common
    entrypoint: sh -c
    command: '"echo %%B"'
    ports: [80, "80:8000", 22:22, "127.0.0.1:81:81", "8000-8001:90-91", "53:53/udp", {target: 70, published: 7000}]
    expose: [1, 2-3/udp]
    volumes: ["./conf:/conf:ro", "/srv:/srv", /cache, "remote:/remote"]
    configs: [inline, {source: inline, target: /etc/a, mode: 0440}]
    secrets: [password, outer]
    links: ["my_db:sql"]
    depends_on: {migrate: {condition: service_completed_successfully}}
    labels: ["traefik.http.routers.a.rule=Host(\`a.test\`)", z=1]
    healthcheck: {test: "true", interval: 90s, retries: 2}
    ulimits: {nproc: 3, nofile: {soft: 1, hard: 2}, memlock: -1}
    mem_limit: 1g
    shm_size: 64m
    cpus: 0.3
    deploy: {replicas: 2, update_config: {order: start-first}, resources: {reservations: {memory: 20M, cpus: "0.1"}}}
    x-mesoctl: {spread: rack}
  migrate: {<<: *common, depends_on: [my_db], env_file: .env, volumes: ["./work:/work", "data:/data"]}
  my_db: {<<: *common, image: postgres, volumes: ["data:/data/"], stop_grace_period: 1m30s}
volumes: {data: {x-mesoctl: {size: 2G}}, remote: {driver: nfs}}
configs: {inline: {content: "a %%b %SET"}}
secrets: {password: {file: ./password}, outer: {external: true}}`;
  const path = writeProject(dollars(text), { 'conf/a': 'a', password: 'p', '.env': 'TAG=2' });
  const original = await convertFile(path, { env });
  writeFileSync(path, await config(path));
  const { document, secrets, services } = await convertFile(path, { isPiped: true });
  expect(Object.keys(services)).toHaveLength(3);
  expect(document).toEqual(original.document);
  expect(secrets).toEqual(original.secrets);
});

/** Expects that the files which Compose finds by default convert to the same document as the one file that it merges them to. */
async function expectSameMerge(compose: string, files: Record<string, string>): Promise<Record<string, unknown>> {
  const texts = Object.entries(files).map(([name, text]) => [name, dollars(text)]);
  const cwd = dirname(writeProject(dollars(compose), Object.fromEntries(texts)));
  const ours = await convertFile(findComposeFiles(diskFiles, {}, env, cwd), { env });
  const merged = join(cwd, 'merged.yaml');
  writeFileSync(merged, (await execa(program, ['config'], { cwd, env, extendEnv: false })).stdout);
  const theirs = await convertFile(merged, { isPiped: true, env });
  expect(ours.document).toEqual(theirs.document);
  expect(ours.secrets).toEqual(theirs.secrets);
  return ours.services;
}

const BASE = `
name: first
services:
  db: {image: postgres, healthcheck: {test: [CMD, a, b], retries: 2}}
  cache: {image: redis}
  web:
    image: nginx
    command: [a, b]
    entrypoint: [c]
    user: first
    environment: {A: first, B: first, SET: first, GONE: first}
    env_file: [a.env, b.env]
    labels: [a=first, b=first]
    ports: ["80:80", "81:81"]
    expose: [1]
    volumes: ["./absent:/a", "data:/b", "./conf:/c:ro"]
    configs: [{source: one, target: /config}]
    cap_add: [CHOWN]
    dns: 10.0.0.1
    extra_hosts: {a: 10.0.0.1}
    sysctls: [net.core.somaxconn=1, net.ipv4.ip_forward=1]
    tmpfs: /run
    ulimits: {nofile: {soft: 1, hard: 2}, nproc: 3}
    depends_on: {db: {condition: service_healthy}, cache: {condition: service_healthy}}
    networks: {default: {aliases: [one]}}
    healthcheck: {test: [CMD, a, b], retries: 2}
    deploy: {resources: {limits: {memory: 1G}}, labels: {c: first}}
    x-mesoctl: {routes: [http://a.test], priority: 5}
volumes: {data: {}}
configs: {one: {content: one}, two: {content: two}}`;
const BASE_FILES = { 'a.env': 'E=a', 'b.env': 'E=b', 'c.env': 'F=c', 'conf/a': 'a', 'other/b': 'b' };

test.each([
  'command: c, entrypoint: null, user: null, healthcheck: {test: d}',
  'environment: [A=second, C=x=y, SET, GONE], labels: {b: second, d: null}, deploy: {labels: [c=second]}',
  'environment: {A: null, B: !reset null}, labels: !override [e=1], user: !reset null',
  'ports: ["81:81", "82:82"], expose: [1, 2], cap_add: [CHOWN, KILL], env_file: [a.env, c.env]',
  'ports: !override ["82:82"], volumes: !reset [], depends_on: !reset {}, deploy: !override {replicas: 2}',
  'volumes: ["./other:/c:ro", {type: volume, source: data, target: /a}], configs: [{source: two, target: /config}, one]',
  'dns: [10.0.0.2, 10.0.0.1], extra_hosts: [a=10.0.0.2, b=10.0.0.3], sysctls: {net.core.somaxconn: 2}, tmpfs: [/tmp]',
  'ulimits: {nofile: 5, nproc: {soft: 1, hard: 2}}, deploy: {resources: {limits: {cpus: "2"}}}',
  'depends_on: [db], networks: [default]',
  'depends_on: {db: {condition: service_started}, cache: !reset null}, networks: {default: {aliases: [two]}}',
  'x-mesoctl: {routes: [http://b.test], priority: 6}',
])('merges the override file with %s', async (keys) => {
  await expectSameMerge(BASE, { ...BASE_FILES, 'compose.override.yaml': `name: second\nservices: {web: {${keys}}}` });
});

test('merges the files of COMPOSE_FILE and their documents, with paths relative to the first', async () => {
  const services = await expectSameMerge(BASE, {
    ...BASE_FILES,
    '.env': 'COMPOSE_FILE=compose.yaml:sub/more.yaml',
    'compose.override.yaml': 'services: {unread: {image: a}}',
    'sub/more.yaml': `services: {web: {volumes: ["./other:/d:ro"]}, cache: {user: a}}
---
services: {cache: !override {image: valkey}, added: {image: "%COMPOSE_PROJECT_NAME"}, db: !reset null, web: {depends_on: !reset []}}`,
  });
  expect(Object.keys(services).sort()).toEqual(['added', 'cache', 'web']);
});

test('resolves extends in the same file and in others, each with its own directory', async () => {
  const services = await expectSameMerge(
    `services:
  a: {extends: {file: lib/base.yaml, service: middle}, environment: [A=own], cap_add: !reset [], volumes: ["./conf:/own:ro"]}
  b: {extends: a, command: !override [b], ports: ["81:81"], depends_on: [a]}`,
    {
      'conf/f': 'top',
      'compose.override.yaml': 'services: {a: {user: later}}',
      'lib/base.yaml': `services:
  middle: {extends: {file: deep/root.yaml, service: root}, environment: {B: "%SET"}, volumes: ["./conf:/middle:ro"]}`,
      'lib/conf/f': 'lib',
      'lib/deep/root.yaml':
        'services: {root: {image: a, command: a, cap_add: [KILL], env_file: vars, volumes: ["./data:/data"]}}',
      'lib/deep/vars': 'A=deep\nC=deep',
    },
  );
  expect(services.b).toMatchObject({
    env: { A: 'own', B: 'exported', C: 'deep' },
    files: { '/middle/f': { content: 'lib' } },
  });
});

test('includes projects with their own directories and variables', async () => {
  const services = await expectSameMerge(
    `include:
  - db/compose.yaml
  - {path: [lib/a.yaml, lib/b.yaml], project_directory: home, env_file: lib/vars}
services:
  web: {image: "web:%{INNER:-none}", depends_on: [db]}
  db: {user: outer}`,
    {
      '.env': 'OUTER=top',
      'db/.env': 'OUTER=db\nINNER=db',
      'db/compose.yaml': `name: ignored
include: [../nested/compose.yaml]
services: {db: {image: "db:%INNER-%OUTER", environment: [INNER], volumes: ["./init:/init:ro", "data:/data"], secrets: [key], configs: [conf]}}
volumes: {data: {}}
secrets: {key: {file: ./key}}
configs: {conf: {file: init/a}}`,
      ...{ 'db/init/a': 'a', 'db/key': 'secret', 'home/vars': 'H=home', 'lib/vars': 'TAG=lib' },
      'nested/compose.yaml': 'services: {nested: {image: "nested:%INNER"}}',
      'lib/a.yaml': 'services: {tool: {image: "tool:%TAG", env_file: vars}}',
      'lib/b.yaml': 'services: {tool: {command: b}}',
    },
  );
  expect(services).toMatchObject({
    db: { image: 'db:db-top' },
    web: { image: 'web:none' },
    tool: { env: { H: 'home' } },
  });
});
