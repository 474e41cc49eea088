// Generates docs/reference/mesos-api.md, the table of supported Mesos calls and endpoints. It probes both daemons' routes with
// every call in the schema and every endpoint of Mesos 1.12. `--check` only compares.
// Run by: npm run api-table
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { relativeToReference } from './manual/links.mjs';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');
const path = join(root, 'docs/reference/mesos-api.md');
const source = (name) => import(pathToFileURL(join(root, 'src', name)).href);

const { isRejection } = await source('base/rejection.ts');
const { Router } = await source('http/router.ts');
const { AGENT_PROCESS_NAME } = await source('daemon/agent/drivers/process-names.ts');
const { addAgentRoutes } = await source('daemon/agent/http/routes.ts');
const { addMasterRoutes } = await source('daemon/master/http/routes.ts');
const { createOperatorApi } = await source('daemon/master/http/v1/operator-api.ts');
const agent = await source('wire/gen/agent.ts');
const master = await source('wire/gen/master.ts');

const INTRODUCTION = `# Mesos calls and endpoints

This page lists the calls and endpoints of Mesos 1.12 that mesoctl's masters and agents support. For the differences from Mesos, see [the protocol reference](docs/reference/protocol.md).
For the calls that mesoctl adds, see [the extension API](docs/reference/extension-api.md).

mesoctl does not support resource providers or the profiler endpoints. To profile a daemon, use Node's own tools, such as \`NODE_OPTIONS=--perf-basic-prof\` together with \`perf\`.

This page is generated from the request handlers by \`npm run api-table\`. Do not edit it.
`;

/** `ENDPOINTS` maps each path, without the process name, to the Mesos daemons that serve it. */
const BOTH = ['master', 'agent'];
const ENDPOINTS = {
  '/api/v1': BOTH,
  '/api/v1/scheduler': ['master'],
  '/api/v1/executor': ['agent'],
  '/api/v1/resource_provider': ['agent'],
  '/containerizer/debug': ['agent'],
  '/containers': ['agent'],
  '/create-volumes': ['master'],
  '/destroy-volumes': ['master'],
  '/files/browse': BOTH,
  '/files/debug': BOTH,
  '/files/download': BOTH,
  '/files/read': BOTH,
  '/flags': BOTH,
  '/frameworks': ['master'],
  '/health': BOTH,
  '/help': BOTH,
  '/logging/toggle': BOTH,
  '/machine/down': ['master'],
  '/machine/up': ['master'],
  '/maintenance/schedule': ['master'],
  '/maintenance/status': ['master'],
  '/metrics/snapshot': BOTH,
  '/monitor/statistics': ['agent'],
  '/quota': ['master'],
  '/redirect': ['master'],
  '/reserve': ['master'],
  '/roles': ['master'],
  '/slaves': ['master'],
  '/state': BOTH,
  '/state-summary': ['master'],
  '/system/stats.json': BOTH,
  '/tasks': ['master'],
  '/teardown': ['master'],
  '/unreserve': ['master'],
  '/version': BOTH,
  '/weights': ['master'],
  '/__processes__': BOTH,
  '/allocator/offer_constraints_debug': ['master'],
  '/memory-profiler/start': BOTH,
  '/profiler/start': BOTH,
  '/registrar(1)/registry': ['master'],
};

/** Stub contexts. An implemented handler fails on them, while an unsupported one returns `unimplemented`. */
const MASTER = { config: {}, leader: () => ({ kind: 'leading' }), visibilityFilters: { of: () => undefined } };
const AGENT = { config: {}, findView: () => ({}), fileAuthorizerFor: () => undefined };
const ROUTERS = { master: new Router(['master']), agent: new Router([AGENT_PROCESS_NAME]) };
addMasterRoutes(ROUTERS.master, MASTER);
addAgentRoutes(ROUTERS.agent, AGENT);

/** Runs a handler and returns its rejection, or undefined if it succeeds or throws first. */
async function refusalOf(handle) {
  let refusal;
  try {
    const answer = await handle((rejection) => {
      refusal = rejection;
    });
    return isRejection(answer) ? answer : refusal;
  } catch {
    return refusal;
  }
}

async function answersCall(daemon, type) {
  const refusal = await refusalOf((reject) =>
    daemon === 'master'
      ? askMaster(type)
      : ROUTERS.agent.find('/api/v1').route.handle(exchangeWith(callOf(type), reject)),
  );
  if (refusal?.message.startsWith('Failed to validate') === true) throw new Error(`${type}: ${refusal.message}`);
  return refusal?.code !== 'unimplemented';
}

function askMaster(type) {
  return createOperatorApi(MASTER).answer({ exchange: {}, call: callOf(type), format: 'json' });
}

/** Builds a call whose generic payload passes validation for any type. */
function callOf(type) {
  const container_id = { value: 'c', parent: { value: 'p' } };
  return { type, [type.toLowerCase()]: { type: 'CONTAINER_ID', container_id, info: {} } };
}

function exchangeWith(call, reject) {
  return {
    method: 'POST',
    header: (name) => (name === 'content-type' ? 'application/json' : undefined),
    readBody: async () => Buffer.alloc(0),
    calls: { decode: async () => call },
    request: {},
    caller: { proof: 'none' },
    approves: () => true,
    approvesAll: () => true,
    checkRouteAccess: () => undefined,
    setAuditLine: () => undefined,
    reject,
  };
}

async function answersPath(daemon, at) {
  const found = ROUTERS[daemon].find(at);
  if (found?.routePath !== at) return false;
  const refusal = await refusalOf((reject) => found.route.handle(exchangeWith(undefined, reject)));
  return refusal?.code !== 'unimplemented';
}

function typesOf({ Call }) {
  return [...Call.byName.get('type').enum.numberOf.keys()].filter((type) => type !== 'UNKNOWN');
}

/** Formats the entries, grouped by the daemons that serve them. `owners` are the daemons that do so in Mesos. */
async function formatTable(heading, entries, answers) {
  const groups = { 'master and agent': [], master: [], agent: [], unsupported: [] };
  for (const [name, owners] of entries) {
    const daemons = [];
    for (const daemon of owners) if (await answers(daemon, name)) daemons.push(daemon);
    if (daemons.length > 0) groups[daemons.join(' and ')].push(`\`${name}\``);
    if (daemons.length < owners.length)
      groups.unsupported.push(`\`${name}\` (${owners.filter((daemon) => !daemons.includes(daemon)).join(', ')})`);
  }
  const rows = Object.entries(groups).map(([daemons, names]) => [daemons, names.join(', ')]);
  return [['served by', heading], ['---', '---'], ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}

const types = { master: typesOf(master), agent: typesOf(agent) };
const calls = [...new Set([...types.master, ...types.agent])]
  .sort()
  .map((type) => [type, BOTH.filter((daemon) => types[daemon].includes(type))]);
const page = `${INTRODUCTION}
## Calls of \`/api/v1\`

${await formatTable('calls', calls, answersCall)}

## Endpoints

${await formatTable('paths', Object.entries(ENDPOINTS).sort(), answersPath)}
`;
process.exitCode = write(relativeToReference(page));

/** Returns the exit status. */
function write(text) {
  if (existsSync(path) && readFileSync(path, 'utf8') === text) return 0;
  if (process.argv.includes('--check')) {
    console.error('docs/reference/mesos-api.md is out of date. Run: npm run api-table');
    return 1;
  }
  writeFileSync(path, text);
  return 0;
}
