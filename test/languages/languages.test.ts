/**
 * The example frameworks in Go and JavaScript are built, and run concurrently against real clusters.
 * MESOCTL_LANGUAGE selects one of them, for example `MESOCTL_LANGUAGE=go npm run test:system -- languages`.
 */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, test, vi } from 'vitest';
import { OperatorClient } from '../../src/client/index.js';
import { waitForLeader } from '../failover/api.js';
import { type Cluster, type Daemon, startCluster } from '../harness/cluster.mjs';
import { sweep, until } from '../harness/process.mjs';
import { SecuredCluster } from '../harness/secured-cluster.js';
import { type Example, type Outcome, run, withEach } from './examples.js';
import { BUILD_DEADLINE_MS, LANGUAGES, type Language } from './languages.js';
import { checkScriptedExchange, sendError } from './scripted-exchange.js';

const LINES_BELOW = 150;
const MAX_COLUMNS = 120;

vi.setConfig({ testTimeout: 300_000 });

const only = process.env.MESOCTL_LANGUAGE;
const languages = LANGUAGES.filter(({ name }) => only === undefined || name.toLowerCase() === only.toLowerCase());
if (languages.length === 0)
  throw new Error(`MESOCTL_LANGUAGE must be one of ${LANGUAGES.map(({ name }) => name).join(', ')}`);

let scratch: string;
let cluster: Cluster;
const builds = new Map<Language, Promise<Example>>();
/** The examples that could be built. A failed build is reported by its own test. */
let examples: readonly Example[] = [];

beforeAll(async () => {
  scratch = mkdtempSync(join(tmpdir(), 'mesoctl-languages-'));
  for (const language of languages) builds.set(language, build(language));
  const results = await Promise.allSettled(builds.values());
  examples = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
}, BUILD_DEADLINE_MS);

// This also kills the compilers and examples of an interrupted run, which name the directory.
afterAll(() => sweep(scratch));

async function build(language: Language): Promise<Example> {
  const lines = readFileSync(language.source, 'utf8').trimEnd().split('\n');
  assert.ok(lines.length < LINES_BELOW, `${language.source} has ${lines.length} lines`);
  for (const line of lines) assert.ok(line.length <= MAX_COLUMNS, `longer than ${MAX_COLUMNS} columns: ${line}`);
  return { language, program: await language.build(mkdtempSync(join(scratch, 'build-'))) };
}

/** Ignores lost tasks and task numbers: an unplanned election can lose a task, which renumbers the others. */
function assertEnds({ status, lines, stderr }: Outcome, count: number, exitStatus: number): void {
  const state = exitStatus === 0 ? 'TASK_FINISHED' : 'TASK_FAILED';
  const ends = lines.filter((line) => !line.includes(' TASK_LOST: ')).map((line) => line.replace(/^task-\d+ /, ''));
  const expected = [
    `${exitStatus === 0 ? count : 0} of ${count} tasks finished`,
    ...new Array<string>(count).fill(`${state}: Command exited with status ${exitStatus}`),
  ];
  const details = `status ${status} after\n${lines.join('\n')}\n${stderr}`;
  assert.deepEqual({ status, ends }, { status: exitStatus === 0 ? 0 : 1, ends: expected }, details);
}

/** A task that finishes during an election may first be reported by RECONCILE, which omits its message, as in Mesos. */
function withReconciledEnds(outcome: Outcome): Outcome {
  const asUpdate = (line: string) =>
    line.replace(/ TASK_FINISHED: latest known state$/, ' TASK_FINISHED: Command exited with status 0');
  return { ...outcome, lines: outcome.lines.map(asUpdate) };
}

/** Returns the reason that a master has logged for removing the framework, or undefined if none has removed it yet. */
function findRemovalReason(frameworkId: string): string | undefined {
  const line = cluster.masters
    .flatMap(({ name }) =>
      readFileSync(join(cluster.scratchDir, `${name}.log`), 'utf8')
        .split('\n')
        .slice(0, -1),
    )
    .find((each) => each.includes('"msg":"framework removed"') && each.includes(`"${frameworkId}"`));
  return line === undefined ? undefined : JSON.parse(line).reason;
}

async function listFrameworkIds(): Promise<string[]> {
  const operator = new OperatorClient({
    masters: (await waitForLeader(cluster.masters, { explain: cluster.logs })).address,
  });
  try {
    const { frameworks = [] } = await operator.getFrameworks();
    return frameworks.map(({ framework_info }) => framework_info.id?.value ?? '');
  } finally {
    operator.close();
  }
}

for (const language of languages)
  test(`the ${language.name} example builds without a warning and has fewer than ${LINES_BELOW} lines`, async () => {
    await builds.get(language);
  });

test('each example packs or declines offers, acknowledges updates, replaces lost tasks and reads split records', () =>
  withEach(examples, checkScriptedExchange));

test('each example exits on an ERROR event', () => withEach(examples, sendError));

test('each example prints its usage for invalid arguments', () =>
  withEach(examples, async (example) => {
    const usage = { status: 2, lines: [], stderr: 'usage: run-tasks URL[,URL...] COUNT COMMAND' };
    for (const args of [[], ['no-scheme', '1', 'true'], ['http://', 'many', 'true']])
      assert.deepEqual(await run(example, args), usage);
  }));

test('each example gives up after ten attempts if no master is reachable', async () => {
  // The local port of an open connection has no listener, and the kernel gives it to no other process.
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const holder = connect((server.address() as AddressInfo).port, '127.0.0.1');
  try {
    await once(holder, 'connect');
    const url = `http://127.0.0.1:${holder.localPort}`;
    await withEach(examples, async (example) => {
      const { status, lines, stderr } = await run(example, [url, '1', 'true']);
      assert.match(stderr, new RegExp(`^(${url}.*connect.*\n){10}no leading master at ${url}$`, 'i'));
      assert.deepEqual({ status, lines }, { status: 2, lines: [] });
    });
  } finally {
    holder.destroy();
    server.close();
  }
});

describe('with three masters', () => {
  beforeAll(async () => {
    // The agent has capacity for 20 tasks.
    cluster = await startCluster({ masters: 3, agent: { resources: 'cpus:5;mem:4096;disk:1024' } });
  });

  afterAll(() => cluster?.stop());

  test('each example finishes more tasks than the cluster can run at once', async () => {
    const { url } = await waitForLeader(cluster.masters, { explain: cluster.logs });
    await withEach(examples, async (example) => assertEnds(await run(example, [url, '21', 'true']), 21, 0));
  });

  test('each example exits with status 1 if its command fails', async () => {
    const { url } = await waitForLeader(cluster.masters, { explain: cluster.logs });
    await withEach(examples, async (example) => assertEnds(await run(example, [`${url}/`, '2', 'exit 3']), 2, 3));
  });

  test('each example passes a non-ASCII command unchanged', async () => {
    const { url } = await waitForLeader(cluster.masters, { explain: cluster.logs });
    await withEach(examples, async (example) => {
      const file = join(scratch, `text-${example.language.name}`);
      assertEnds(await run(example, [url, '1', `printf %s 'größe "€" \\ 😀' > ${file}`]), 1, 0);
      assert.equal(readFileSync(file, 'utf8'), 'größe "€" \\ 😀');
    });
  });

  test('each example follows the redirect of a follower', async () => {
    const leader = await waitForLeader(cluster.masters, { explain: cluster.logs });
    const follower = cluster.masters.find((master) => master !== leader) as Daemon;
    await withEach(examples, async (example) => assertEnds(await run(example, [follower.url, '2', 'true']), 2, 0));
  });

  test('each example survives the loss of the leader, runs each task once and tears its framework down', async () => {
    const { masters, logs } = cluster;
    const [starts, gate] = [join(scratch, 'starts'), join(scratch, 'gate')];
    writeFileSync(starts, '');
    const countStarts = () => readFileSync(starts).length;
    const command = `echo >> ${starts}; until test -e ${gate}; do sleep 0.2; done`;
    const urls = masters.map(({ url }) => url).join(',');
    let frameworkIds: readonly string[] = [];
    const killLeader = async () => {
      try {
        await until('all tasks run', () => countStarts() === 2 * examples.length, { explain: logs });
        frameworkIds = await listFrameworkIds();
        await (await waitForLeader(cluster.masters, { explain: cluster.logs })).kill();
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
    assert.ok(frameworkIds.length >= examples.length, `frameworks: ${frameworkIds}`);
    for (const id of frameworkIds)
      assert.equal(await until(`${id} is removed`, () => findRemovalReason(id), { explain: logs }), 'teardown');
    await until('no framework is left', async () => (await listFrameworkIds()).length === 0, { explain: logs });
  });
});

test('each example authenticates to a secured cluster with a token, and is rejected without one', async ({
  onTestFinished,
}) => {
  const cluster = await SecuredCluster.start();
  onTestFinished(() => cluster.stop());
  await cluster.administer({ type: 'SET_USER', set_user: { create: true, name: 'fw', level: 'FRAMEWORK' } });
  const { created_token } = await cluster.administer({ type: 'CREATE_TOKEN', create_token: { user: 'fw' } });
  const pemFile = join(scratch, 'ca.pem');
  writeFileSync(pemFile, cluster.authorities.join(''));
  const args = [`https://${cluster.master.address}`, '2', 'true'];
  await withEach(examples, async ({ language, program }) => {
    const example = {
      language,
      program: { ...program, env: { SSL_CERT_FILE: pemFile, NODE_EXTRA_CA_CERTS: pemFile } },
    };
    assertEnds(await run(example, args, { token: created_token?.secret ?? '' }), 2, 0);
    const { status, stderr } = await run(example, args);
    assert.match(stderr, /^refused: (401|call not authenticated)/);
    assert.equal(status, 2);
  });
});
