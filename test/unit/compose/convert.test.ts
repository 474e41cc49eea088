/** The conversion of each Compose key. The tier `compose` compares values with docker-compose itself. */
import { expect, test } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { stringify } from '../../../src/base/text/yaml.js';
import { readDefinitionSources } from '../../../src/cli/app/definition-files.js';
import { ComposeFile } from '../../../src/cli/compose/compose-file.js';
import { inspectCluster } from '../../../src/cli/compose/inspect-cluster.js';
import type { ServicesSession } from '../../../src/cli/services/services-session.js';
import { readDocument } from '../../../src/services/plan/read-documents.js';
import { parseDefinitions } from '../../../src/views/operations/parse-definitions.js';
import { type ConvertOptions, convertFile, type Files, writeProject } from './compose-directory.js';

const FILES = {
  'conf/a': 'A',
  'conf/run.sh': 'B',
  'keys/password': 'hunter2',
  vars: 'A=1\nB=2',
  broken: 'A=1\nB="hunter2',
};
const TOP = `
volumes: {data: , big: {x-mesoctl: {size: 10G}}, nfs: {driver: rexray, driver_opts: {iops: 5}}}
configs: {site: {file: conf/a}, inline: {content: hi}}
secrets: {password: {file: keys/password}, token: {environment: TOKEN}, outer: {external: true, name: team/key}}`;

const convert = (text: Files[string], options?: ConvertOptions, files: Files = FILES) =>
  convertFile(writeProject(text, files), options);
/** Converts a service whose `keys` are on line 3. */
const web = (keys: string, options?: ConvertOptions) =>
  convert(`services:\n  web: {image: nginx,\n    ${keys}}${TOP}`, options);
const errorsOf = (result: Promise<unknown>) =>
  result.then(
    () => [],
    (error: Error) => error.message.split('\n'),
  );
const parameters = (values: object) => ({
  container: { docker: { parameters: Object.entries(values).map(([key, value]) => ({ key, value })) } },
});
const volumes = (...list: object[]) => ({ container: { volumes: list } });
const strategy = (minimumHealthCapacity: number, maximumOverCapacity: number) => ({
  upgradeStrategy: { minimumHealthCapacity, maximumOverCapacity },
});
const ROUTER = 'traefik.http.routers.a';

test.each<[string, object]>([
  ['restart: always, privileged: false', { id: '/shop/web', scope: 'shop', instances: 1, ...strategy(0, 0) }],
  ['mem_limit: 0', { cpus: 0.1, mem: 128, resourceLimits: { cpus: 'unlimited', mem: 'unlimited' } }],
  ['volumes: ["/srv:/a:ro,rslave"]', volumes({ hostPath: '/srv', mode: 'RO' })],
  [`entrypoint: sh -c, command: "'a b' $$c"`, { entrypoint: 'sh', args: ['-c', 'a b', '$c'] }],
  ['entrypoint: [], command: [sleep, 5]', { entrypoint: '', args: ['sleep', '5'] }],
  ['env_file: vars, environment: {B: no, C: 010, D: "1.10"}', { env: { A: '1', B: 'no', C: '8', D: '1.10' } }],
  ['ulimits: {nofile: {soft: "5", hard: 6}}', { ulimits: { nofile: { soft: 5, hard: 6 } } }],
  ['labels: [a=b=c, d]', { labels: { a: 'b=c', d: '' } }],
  ['stop_grace_period: 1m30s, shm_size: 134217728', { grace: 90, shm_size: 128 }],
  [
    'ulimits: {nproc: "5"}, cap_add: [CHOWN], cap_drop: [ALL]',
    { ulimits: { nproc: 5 }, cap_add: ['CHOWN'], cap_drop: ['ALL'] },
  ],
  [
    'user: 1000, working_dir: /a, stop_signal: INT, hostname: h',
    { user: '1000', workdir: '/a', stop_signal: 'INT', hostname: 'h' },
  ],
  ['init: true, group_add: [5], tty: true', { tty: true, ...parameters({ init: 'true', 'group-add': '5' }) }],
  ['pull_policy: always', { container: { docker: { image: 'nginx', forcePullImage: true } } }],
  [
    'ports: ["8080:80", "[::]:8080:80", "80:81", 82]',
    {
      routes: [
        { listen: 8080, port: 80 },
        { url: 'http://*', port: 81 },
      ],
    },
  ],
  [
    `labels: ["${ROUTER}.rule=Host(\`a.test\`) && PathPrefix(\`/x/\`) || Host(\`b.test\`)", ${ROUTER}.tls=true, ${ROUTER}.middlewares=auth@file, traefik.http.services.s.loadBalancer.server.port=81]`,
    { routes: [{ url: 'https://a.test/x/', port: 81, middlewares: ['auth'] }, { url: 'https://b.test/' }] },
  ],
  [
    'healthcheck: {test: [CMD, up, a b], retries: 2, interval: 5s, timeout: 1s, start_period: 1m}',
    parameters({
      ...{ 'health-cmd': '["CMD","up","a b"]', 'health-retries': '2', 'health-interval': '5000ms' },
      ...{ 'health-timeout': '1000ms', 'health-start-period': '60000ms' },
    }),
  ],
  ['healthcheck: {test: a || b}', parameters({ 'health-cmd': 'a || b' })],
  ['healthcheck: {disable: true}', parameters({ 'no-healthcheck': 'true' })],
  ['deploy: {mode: global}', { instances: 'all' }],
  ['deploy: {replicas: 3}', { instances: 3, ...strategy(0.666, 0) }],
  [
    'deploy: {replicas: 4, update_config: {order: start-first, parallelism: 2, failure_action: rollback, monitor: 5s}}',
    { ...strategy(1, 0.5), rollout: { on_failure: 'rollback', min_healthy: 5 } },
  ],
  [
    'deploy: {placement: {max_replicas_per_node: 2, constraints: [node.hostname != a.b], preferences: [spread: node.labels.rack]}}',
    {
      constraints: [
        ['hostname', 'MAX_PER', '2'],
        ['hostname', 'UNLIKE', 'a\\.b'],
        ['rack', 'GROUP_BY'],
      ],
    },
  ],
  ['mem_limit: 64m, cpus: 2', { cpus: 0.1, mem: 64, resourceLimits: { cpus: 2, mem: 64 } }],
  [
    'deploy: {resources: {reservations: {cpus: "1", memory: 1G}, limits: {memory: 2G}}}',
    { cpus: 1, mem: 1024, resourceLimits: { mem: 2048 } },
  ],
  ['volumes: ["data:/a"]', volumes({ persistent: { size: 1024 } }, { containerPath: '/a', hostPath: 'data' })],
  ['volumes: ["big:/a:ro"]', volumes({ persistent: { size: 10_240 } }, { mode: 'RO' })],
  [
    'volumes: ["nfs:/a"]',
    volumes({ external: { name: 'shop_nfs', options: { 'dvdi/driver': 'rexray', 'dvdi/iops': '5' } } }),
  ],
  ['volumes: ["/srv:/a:ro,z"]', volumes({ containerPath: '/a', hostPath: '/srv', mode: 'RO' })],
  ['volumes: ["./conf:/c/:ro"]', { files: { '/c/a': { content: 'A' }, '/c/run.sh': { content: 'B', mode: '0555' } } }],
  [
    'configs: [inline, {source: site, target: /s, mode: 0440}]',
    { files: { '/inline': { content: 'hi' }, '/s': { content: 'A', mode: '0440' } } },
  ],
  ['secrets: [outer]', { files: { '/run/secrets/outer': { secret: 'team/key', mode: '0444' } } }],
  ['container_name: Front, networks: {default: {aliases: [www]}}', { aliases: ['front', 'www'] }],
  [
    'command: a, environment: [A=1], x-mesoctl: {cmd: b, mem: 1G, ports: {http: 80}, env: {B: 1.10}, files: {/f: {from: conf/a, mode: 0440}}}',
    { cmd: 'b', mem: '1G', env: { A: '1', B: '1.10' }, files: { '/f': { content: 'A', mode: '0440' } } },
  ],
])('converts %s to a definition that reads back the same', async (keys, expected) => {
  const { documents, services, warnings } = await web(keys);
  expect(documents.web).toMatchObject(expected);
  expect(warnings).toEqual([]);
  const [printed] = parseDefinitions(stringify(documents.web), 'web.yaml');
  expect(printed?.json).toEqual(readDocument(services[0]?.source.value ?? {}, []).definitions[0]?.json);
});

test.each([
  ['restart: "no"', 'restarts whenever it exits'],
  ['logging: {driver: syslog}', 'app logs'],
  ['pull_policy: never', 'pulls it from its registry'],
  ['build: .', 'push it first'],
  ['hostname: my_web', 'only as an alias'],
  ['x-mesoctl: {instnces: 2}', 'unknown and is ignored'],
  ['command: a\u00A0b', 'non-breaking space'],
  ['read_only: true', 'is writable'],
  ['volumes: ["./conf:/c"]', 'read-only copy'],
  ['volumes: [/cache]', 'lost at each restart'],
  ['volumes: ["data:/a:ro,nocopy"]', '"nocopy" is ignored'],
  ['volumes: [{type: volume, source: data, target: /a, volume: {nocopy: true}}]', '"nocopy" is ignored'],
  ['volumes: ["/:/a:ro,rshared"]', '"rshared" is ignored'],
  [
    'volumes: [{type: bind, source: /a, target: /a, read_only: true, bind: {propagation: shared}}]',
    '"shared" is ignored',
  ],
  ['command: a && b', 'no shell runs'],
  ['user: $NOBODY', 'NOBODY is not set'],
  ['ports: ["127.0.0.1:80:80"]', 'gets no route'],
  ['ports: [{host_ip: "::1", published: 80, target: 80}]', 'gets no route'],
  ['ports: ["53:53/udp"]', 'no UDP'],
  ['network_mode: host, ports: ["80:80"]', 'listens directly'],
])('accepts %s with one warning and no route', async (keys, text) => {
  const { documents, warnings } = await web(keys);
  expect(warnings).toEqual([expect.stringMatching(`^compose.yaml line 3, .*${text}`)]);
  expect(documents.web).not.toHaveProperty('routes');
});

test.each([
  ['devices: [/dev/dri]', 'type DOCKER'],
  ['sysctls: {a: 1}', 'set the values on the agents'],
  ['enviroment: [A=1]', 'write "environment"'],
  ['environment: {<<: common}', 'only maps can be merged'],
  ['extends: base', 'docker compose config'],
  ['ports: ["80:http"]', 'invalid port'],
  ['ports: ["80:80", "80:81"]', 'listed twice'],
  ['volumes: ["./absent:/a"]', 'Use a named volume'],
  ['volumes: ["other:/a"]', 'add it to the top-level'],
  ['volumes: ["./keys:/a:ro"]', 'secret password unencrypted'],
  ['env_file: broken', 'broken line 2: invalid entry: write NAME=VALUE, and close each quote$'],
  ['depends_on: [web]', 'dependency cycle'],
  ['depends_on: [db]', 'no such service'],
  ['labels: [traefik.tcp.routers.a.rule=x]', 'remove it'],
  [`labels: ["${ROUTER}.rule=Host(\`a\`) && (PathPrefix(\`/a\`) || PathPrefix(\`/b\`))"]`, 'rule is not supported'],
  [`labels: ["${ROUTER}.rule=Host(\`a\`)", ${ROUTER}.entrypoints=vpn]`, 'only public entry points'],
  [
    `labels: ["${ROUTER}.rule=Host(\`a\`)", ${ROUTER}.middlewares=auth], expose: [80], x-mesoctl: {routes: [http://a]}`,
    'move the middlewares',
  ],
  ['volumes: [{type: bind, source: "", target: /a}]', 'has no source'],
  ['ulimits: {nofile: ""}', 'whole number'],
  ['working_dir: relative', 'not an absolute path'],
  ['mem_limit: 1m, mem_reservation: 2m', 'less than the request'],
  ['x-mesoctl: {rotes: []}', 'Did you mean "routes"'],
])('refuses %s with its line', async (keys, text) => {
  expect(await errorsOf(web(keys))).toEqual([expect.stringMatching(`^compose.yaml line 3, .*${text}`)]);
});

test.each([
  [
    'would not share data',
    'a: {image: a, volumes: ["x:/a"]}, b: {image: a, volumes: ["y:/a"]}',
    'volumes: {x: {name: n}, y: {name: n}}',
  ],
  [
    'runs exactly once',
    'a: {image: a, scale: 0}, b: {image: a, depends_on: {a: {condition: service_completed_successfully}}}',
    '',
  ],
  ['the variable that "environment" names', 'a: {image: a, configs: [c]}', 'configs: {c: {environment: hunter2}}'],
  ['at most 500 services', Array.from({ length: 501 }, (_, i) => `s${i}: {}`).join(), ''],
])('refuses a project with the message: %s', async (message, services, rest) => {
  expect(await errorsOf(convert(`services: {${services}}\n${rest}`))).toEqual([expect.stringContaining(message)]);
});

test('drops values with the tag !reset', async () => {
  const { documents } = await web('ports: !reset ["80:80"], user: !reset null, cap_add: [!reset CHOWN]');
  expect(documents).toEqual((await web('')).documents);
});

test('gives a rejection from the scheduler the line of the service that it names', async () => {
  const sources = await readDefinitionSources([writeProject('services:\n  db: {image: a}\n  db-2: {image: a}')]);
  const error = new MesoError('REFUSED', '/shop/db-2: cannot shrink\n/shop/dbx is locked', { suggestions: ['wait'] });
  expect(new ComposeFile(sources, {}, {}).locateRejection(error)).toMatchObject({
    code: 'REFUSED',
    message: expect.stringMatching(/compose.yaml line 3, .*cannot shrink\n\/shop\/dbx is locked$/),
    suggestions: ['wait'],
  });
});

test('mounts the volume that external.name names', async () => {
  const { documents } = await convert(
    'services: {a: {image: a, volumes: ["x:/a"]}}\nvolumes: {x: {driver: nfs, external: {name: real}}}',
  );
  expect(documents.a).toMatchObject(volumes({ external: { name: 'real' } }));
});

test('warns that the middlewares of a path prefix cover fewer paths than in Traefik', async () => {
  const { warnings } = await web(
    `expose: [80], labels: ["${ROUTER}.rule=PathPrefix(\`/a\`)", ${ROUTER}.middlewares=auth]`,
  );
  expect(warnings).toEqual([expect.stringContaining('whole path segments')]);
});

test('reports the errors of all steps in one run, in the order of their lines', async () => {
  const text = `include: [other.yaml]
services:
  a:
    build: .
    ports: ["80:80"]
    volumes: ["data:/a"]
  b:
    image: b
    privileged: true
    ports: ["80:80"]
    volumes: ["data:/a"]
    cpus: many
    stop_signal: NOPE
    environment:
      - A=\${A:?}${TOP}`;
  const lines = (await errorsOf(convert(text))).map((error) => Number(/line (\d+)/.exec(error)?.[1]));
  expect(lines).toEqual([1, 4, 9, 10, 11, 12, 13, 15]);
});

test('refuses a second document, and recommends docker compose config', async () => {
  await expect(convert('services: {}\n---\nservices: {}')).rejects.toThrow(
    'docker compose config | mesoctl app deploy -',
  );
});

test('adds the ports of the image after the declared ones', async () => {
  const { documents } = await web('expose: [53/udp, 80]', { imagePortsOf: () => ['22/tcp', '80/tcp'] });
  expect(documents.web?.container).toMatchObject({
    portMappings: ['udp-53', 'tcp-80', 'tcp-22'].map((name) => ({ name })),
  });
});

test('refers to secrets by version, and keeps their values out of the definitions', async () => {
  const options = { env: { TOKEN: 'hunter3' }, secretVersions: new Map([['shop/password', 3]]) };
  const { documents, secrets } = await web('secrets: [password], x-mesoctl: {env: {T: {secret: shop/token}}}', options);
  expect(documents.web?.files).toEqual({ '/run/secrets/password': { secret: 'shop/password@3', mode: '0444' } });
  expect([...secrets].map(([name, value]) => `${name} ${Buffer.from(value)}`)).toEqual([
    'shop/token hunter3',
    'shop/password hunter2',
  ]);
  expect(JSON.stringify(documents)).not.toContain('hunter');
});

test('makes an awaited service a job, in a stage after its dependencies', async () => {
  const { documents, services, warnings } = await convert(`services:
  tasks: {image: a, links: ["My_DB:sql"], depends_on: {migrate: {condition: service_completed_successfully}}}
  migrate: {image: a, depends_on: [My_DB], pull_policy: always}
  My_DB: {image: a, networks: [back]}
  probe: {image: a, network_mode: host}`);
  const stages = services.map(({ service }) => `${service.stage} ${service.id}`);
  expect(stages).toEqual(['0 /shop/my-db', '1 shop.migrate', '1 /shop/tasks-service', '0 /shop/probe']);
  expect(documents).toMatchObject({
    tasks: { dependencies: ['/shop/my-db'], aliases: ['tasks'] },
    migrate: { run: { scope: 'shop' } },
    My_DB: { aliases: ['my_db', 'sql'] },
  });
  expect(documents.probe).not.toHaveProperty('scope');
  expect(warnings).toEqual([expect.stringContaining('separates services'), expect.stringContaining('add "expose"')]);
});

test.each<[ConvertOptions, string[]]>([
  [{}, ['/my-site/a']],
  [{ env: { COMPOSE_PROJECT_NAME: 'env', COMPOSE_PROFILES: 'x,debug' } }, ['/env/a', '/env/b']],
  [{ env: { COMPOSE_PROJECT_NAME: 'env' }, project: 'flag', profile: ['debug'] }, ['/flag/a', '/flag/b']],
])('selects the project and its services with %j', async (options, ids) => {
  const text =
    'name: my_site\nservices: {a: {image: a}, b: {image: b, profiles: [debug]}, c: {privileged: true, profiles: [c]}}';
  expect((await convert(text, options)).services.map(({ service }) => service.id)).toEqual(ids);
});

test.each<[string, (text: string) => Files[string]]>([
  ['CRLF', (text) => text.replaceAll('\n', '\r\n')],
  ['a byte-order mark', (text) => `\uFEFF${text}`],
  ['UTF-16', (text) => Buffer.from(`\uFEFF${text}`, 'utf16le')],
])('reads a Compose file, .env and an env file with %s', async (_name, encode) => {
  const text = 'services:\n  web:\n    image: a\n    env_file: vars\n    environment:\n      C: |\n        $A\n';
  const { documents } = await convert(encode(text), {}, { '.env': encode('A=ä\n'), vars: encode('B="1\n2"\n') });
  expect(documents.web?.env).toEqual({ B: '1\n2', C: 'ä\n' });
});

test("lists the file's profiles if a selected one is unknown", async () => {
  const { warnings } = await web('profiles: [tools, debug]', { profile: ['debgu', 'tools', '*', ''] });
  expect(warnings).toEqual([expect.stringContaining(`profile "debgu". The file's profiles: debug, tools`)]);
  await expect(web('profiles: [debug]', { profile: ['debgu'] })).rejects.toThrow("The file's profiles: debug");
});

test.each([
  ['my_shop', 'my-shop'],
  ['my-shop', 'my_shop'],
])('keeps the group of the project %s from the project %s', async (first, second) => {
  const path = writeProject('services: {web: {image: a, network_mode: host}}');
  const apps = [{ id: '/my-shop/web', spec: (await convertFile(path, { project: first })).documents.web }];
  const services = {
    apps: async () => apps,
    jobs: async () => [],
    groups: async () => [],
    accountDefaults: async () => ({}),
  };
  const session = { cluster: { timeoutMs: 60_000 }, services } as unknown as ServicesSession;
  const sources = await readDefinitionSources([path]);
  const inspect = (project: string) =>
    inspectCluster(new ComposeFile(sources, { project }, {}), new Map(), {}, session);
  expect((await inspect(first)).owned.apps).toEqual(apps);
  await expect(inspect(second)).rejects.toThrow(`belongs to the project ${first}. Choose another name with --project`);
});

const LARGE = { BIG: 'x'.repeat(512 * 1024) };
const repeated = (line: (i: number) => string) => Array.from({ length: 100 }, (_, i) => line(i)).join('\n');

test.each([
  ['values', `services:\n  web:\n    image: nginx\n    labels:\n${repeated((i) => `      l${i}: $BIG`)}`],
  ['an env file', 'services: {web: {image: nginx, env_file: vars}}'],
  ['inherited variables', `services:\n${repeated((i) => `  s${i}: {image: nginx, environment: [BIG]}`)}`],
])('limits the total size of a variable that is repeated in %s', async (_, text) => {
  const errors = await errorsOf(convert(text, { env: LARGE }, { vars: repeated((i) => `V${i}=$BIG`) }));
  expect(errors.filter((line) => line.includes('exceed 32 MiB in total'))).toHaveLength(1);
});
