/**
 * The languages tier: the examples in C++, Go, Java, JavaScript and Python are built, and run side by side against real clusters.
 * Run: node --import tsx test/languages/run.ts [LANGUAGE]. Needs a built dist/. Installs the Debian packages that are missing, if it may.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { OperatorClient } from '../../src/client/index.js';
import { type Cluster, type Daemon, startCluster } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import { SecuredCluster } from '../harness/secured-cluster.js';
import { Tier } from '../harness/tier.mjs';
import { holdDialogue, sendError } from './dialogue.js';
import { type Example, type Outcome, run, withEach } from './examples.js';
import { BUILD_DEADLINE_MS, LANGUAGES, type Language } from './languages.js';
import { findMissing, tryToInstall } from './packages.js';

const LINES_BELOW = 150;
const MAX_COLUMNS = 120;
const DEADLINE_MS = 300_000;

const [only] = process.argv.slice(2);
const languages = LANGUAGES.filter(({ name }) => only === undefined || name.toLowerCase() === only.toLowerCase());
if (languages.length === 0) throw new Error(`${only} is none of ${LANGUAGES.map(({ name }) => name).join(', ')}`);
await tryToInstall(languages.flatMap(({ needs }) => findMissing(needs)));

const tier = new Tier('languages', undefined);
const scratch = mkdtempSync(join(tmpdir(), 'mesoctl-languages-'));
const examples: Example[] = [];
let open: Promise<Cluster> | undefined;
let secured: Promise<SecuredCluster> | undefined;

/** Has room for 20 tasks. */
function openCluster(): Promise<Cluster> {
  open ??= startCluster({ masters: 3, agent: { resources: 'cpus:5;mem:4096;disk:1024' } });
  return open;
}

async function findLeader(): Promise<Daemon> {
  const { masters, logs } = await openCluster();
  const leads = async ({ url }: Daemon) => {
    const answer = await fetch(`${url}/leader`);
    return answer.ok && ((await answer.json()) as { self: boolean }).self;
  };
  const probe = async () => {
    for (const master of masters) if (master.running && (await leads(master))) return master;
    return undefined;
  };
  return until('a master leads', probe, { explain: logs });
}

async function build(language: Language): Promise<Example> {
  const lines = readFileSync(language.source, 'utf8').trimEnd().split('\n');
  assert.ok(lines.length < LINES_BELOW, `${language.source} has ${lines.length} lines`);
  for (const line of lines) assert.ok(line.length <= MAX_COLUMNS, `longer than ${MAX_COLUMNS} columns: ${line}`);
  return { language, program: await language.build(mkdtempSync(join(scratch, 'build-'))) };
}

/** A task that is lost, as by an election that nobody asked for, changes the numbers of the others. */
function assertEnds({ status, lines, stderr }: Outcome, count: number, exitStatus: number): void {
  const state = exitStatus === 0 ? 'TASK_FINISHED' : 'TASK_FAILED';
  const ends = lines.filter((line) => !line.includes(' TASK_LOST: ')).map((line) => line.replace(/^task-\d+ /, ''));
  const expected = [
    `${exitStatus === 0 ? count : 0} of ${count} tasks finished`,
    ...new Array<string>(count).fill(`${state}: Command exited with status ${exitStatus}`),
  ];
  const told = `status ${status} after\n${lines.join('\n')}\n${stderr}`;
  assert.deepEqual({ status, ends }, { status: exitStatus === 0 ? 0 : 1, ends: expected }, told);
}

/** A task that ends during an election may be heard of first in the answer to RECONCILE, which has its state and not its message, as in Mesos. */
function withReconciledEnds(outcome: Outcome): Outcome {
  const asUpdate = (line: string) =>
    line.replace(/ TASK_FINISHED: latest known state$/, ' TASK_FINISHED: Command exited with status 0');
  return { ...outcome, lines: outcome.lines.map(asUpdate) };
}

const missingOf = new Map(languages.map((language) => [language, findMissing(language.needs)]));
for (const [language, missing] of missingOf) {
  const skip = missing.length > 0 ? `apt-get install ${missing.join(' ')}` : undefined;
  // All at once; each is reported in its turn.
  const built = skip === undefined ? build(language) : undefined;
  built?.catch(() => undefined);
  const wait = async () => void examples.push(await (built as Promise<Example>));
  tier.add(`${language.name} builds without a warning, in under 150 lines`, wait, {
    skip,
    deadlineMs: BUILD_DEADLINE_MS,
  });
}

function add(name: string, act: () => Promise<void>): void {
  const skip = [...missingOf.values()].every(({ length }) => length > 0) ? 'no example can be built' : undefined;
  const names = () => examples.map(({ language }) => language.name).join(' ');
  tier.add(name, () => act().then(names), { skip, deadlineMs: DEADLINE_MS });
}

add('offers are packed or declined, updates acknowledged, lost tasks replaced; records are cut anywhere', () =>
  withEach(examples, holdDialogue),
);

add('an ERROR event ends it', () => withEach(examples, sendError));

add('wrong arguments get the usage', () =>
  withEach(examples, async (example) => {
    const usage = { status: 2, lines: [], stderr: 'usage: run-tasks URL[,URL...] COUNT COMMAND' };
    for (const args of [[], ['no-scheme', '1', 'true'], ['http://', 'many', 'true']])
      assert.deepEqual(await run(example, args), usage);
  }),
);

add('no master is there', async () => {
  // The near end of a connection: nobody listens at its port, and nobody is given it meanwhile.
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const holder = connect((server.address() as AddressInfo).port, '127.0.0.1');
  try {
    await once(holder, 'connect');
    const url = `http://127.0.0.1:${holder.localPort}`;
    await withEach(examples, async (example) => {
      const { status, lines, stderr } = await run(example, [url, '1', 'true']);
      assert.match(stderr, new RegExp(`^(${url}.*connect.*\n){10}no master leads at ${url}$`, 'i'));
      assert.deepEqual({ status, lines }, { status: 2, lines: [] });
    });
  } finally {
    holder.destroy();
    server.close();
  }
});

add('all tasks finish, more than there is room for', async () => {
  const { url } = await findLeader();
  await withEach(examples, async (example) => assertEnds(await run(example, [url, '21', 'true']), 21, 0));
});

add('a command that fails gives status 1', async () => {
  const { url } = await findLeader();
  await withEach(examples, async (example) => assertEnds(await run(example, [`${url}/`, '2', 'exit 3']), 2, 3));
});

add('a command that is not ASCII arrives as it is', async () => {
  const { url } = await findLeader();
  await withEach(examples, async (example) => {
    const file = join(scratch, `text-${example.language.name}`);
    assertEnds(await run(example, [url, '1', `printf %s 'größe "€" \\ 😀' > ${file}`]), 1, 0);
    assert.equal(readFileSync(file, 'utf8'), 'größe "€" \\ 😀');
  });
});

add('a master that does not lead shows the way', async () => {
  const leader = await findLeader();
  const follower = (await openCluster()).masters.find((master) => master !== leader) as Daemon;
  await withEach(examples, async (example) => assertEnds(await run(example, [follower.url, '2', 'true']), 2, 0));
});

add('the leader is killed while tasks run: each runs once, and no framework stays behind', async () => {
  const { masters, logs } = await openCluster();
  const [starts, gate] = [join(scratch, 'starts'), join(scratch, 'gate')];
  writeFileSync(starts, '');
  const countStarts = () => readFileSync(starts).length;
  const command = `echo >> ${starts}; until test -e ${gate}; do sleep 0.2; done`;
  const urls = masters.map(({ url }) => url).join(',');
  const killLeader = async () => {
    try {
      await until('all tasks run', () => countStarts() === 2 * examples.length, { explain: logs });
      await (await findLeader()).kill();
    } finally {
      writeFileSync(gate, '');
    }
  };
  await Promise.all([
    withEach(examples, async (example) =>
      assertEnds(withReconciledEnds(await run(example, [urls, '2', command])), 2, 0),
    ),
    killLeader(),
  ]);
  assert.equal(countStarts(), 2 * examples.length);
  const operator = new OperatorClient({ masters: (await findLeader()).address });
  try {
    // Sooner than their failover_timeout would remove them.
    const areGone = async () => ((await operator.getFrameworks()).frameworks ?? []).length === 0;
    await until('all are torn down', areGone, { deadlineMs: 45_000, explain: logs });
  } finally {
    operator.close();
  }
});

add('a secured cluster takes the token, and refuses who has none', async () => {
  secured ??= SecuredCluster.start();
  const cluster = await secured;
  await cluster.administer({ type: 'SET_USER', set_user: { create: true, name: 'fw', level: 'FRAMEWORK' } });
  const { created_token } = await cluster.administer({ type: 'CREATE_TOKEN', create_token: { user: 'fw' } });
  const pemFile = join(scratch, 'ca.pem');
  writeFileSync(pemFile, cluster.authorities.join(''));
  const args = [`https://${cluster.master.address}`, '2', 'true'];
  await withEach(examples, async ({ language, program }) => {
    const trusting = (await language.trusting?.(program, pemFile)) ?? { ...program, env: { SSL_CERT_FILE: pemFile } };
    const example = { language, program: trusting };
    assertEnds(await run(example, args, { token: created_token?.secret ?? '' }), 2, 0);
    const { status, stderr } = await run(example, args);
    assert.match(stderr, /^refused: (401|call not authenticated)/);
    assert.equal(status, 2);
  });
});

await tier.run(async () => {
  // One that did not start has failed its cases, and has cleaned up.
  for (const cluster of await Promise.allSettled([open, secured]))
    if (cluster.status === 'fulfilled') await cluster.value?.stop();
  rmSync(scratch, { recursive: true, force: true });
});
