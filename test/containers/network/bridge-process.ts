/**
 * Runs the `bridge` network in a process that a test can kill, in the network namespace where it is started.
 * - argv[2]: `BridgeNetworkOptions` as JSON, without the logger.
 * - stdin: JSON lines {id, verb, args}, where the verb is a method of `Network`, or one of `verbs`.
 * - stdout: {id, value} or {id, message}.
 */

import { createInterface } from 'node:readline';
import { getErrorMessage } from '../../../src/base/error.js';
import { createLogger } from '../../../src/base/system/logger.js';
import { createBridgeNetwork } from '../../../src/runtime/network/bridge/bridge-network.js';
import { diagnoseBridge, findBridgeWarnings } from '../../../src/runtime/network/bridge/diagnose-bridge.js';
import { PrivatePortStore } from '../../../src/runtime/network/private-port-store.js';
import { ScopeStore } from '../../../src/runtime/network/scope-store.js';
import type { PrivatePortRules, Service } from '../../../src/wire/gen/mesoctl-scopes.js';

const logger = createLogger({ name: 'agent', level: 'error' });
const options = JSON.parse(process.argv[2] ?? '{}');
const scopes = new ScopeStore(`${options.stateDir}-scopes`, logger);
scopes.load();
const privatePorts = new PrivatePortStore(`${options.stateDir}-private-ports`, logger);
privatePorts.taskCgroup = options.taskCgroup;
const network = createBridgeNetwork({ ...options, privatePorts, scopes, logger });

function setScope(key: unknown, services: unknown): Promise<void> {
  scopes.update(String(key), { id: { role: '*', name: '' }, services: services as Service[] });
  return scopes.flush();
}

/** Returns whether the rules were confirmed. */
async function setPrivatePorts(rules: unknown): Promise<boolean> {
  let isApplied = false;
  await privatePorts.update(rules as PrivatePortRules, () => {
    isApplied = true;
  });
  return isApplied;
}

/** Returns the numbers of attempts and of answers for a port of another machine. */
async function countHandshakes(address: unknown) {
  const counts = await privatePorts.filter?.countHandshakes();
  return [counts?.attempted.get(String(address)), counts?.answered.get(String(address))];
}

const verbs = {
  diagnose: diagnoseBridge,
  findWarnings: findBridgeWarnings,
  setScope,
  setPrivatePorts,
  countHandshakes,
};

type Verb = (...args: readonly unknown[]) => Promise<unknown>;

async function handleRequest(line: string): Promise<void> {
  const { id, verb, args } = JSON.parse(line);
  const started = performance.now();
  try {
    const own = (verbs as Readonly<Record<string, Verb | undefined>>)[verb];
    const value = await (own ?? (Reflect.get(network, verb) as Verb)).apply(network, args);
    process.stdout.write(`${JSON.stringify({ id, value, tookMs: performance.now() - started })}\n`);
  } catch (error) {
    process.stdout.write(`${JSON.stringify({ id, message: getErrorMessage(error) })}\n`);
  }
}

for await (const line of createInterface({ input: process.stdin })) void handleRequest(line);
