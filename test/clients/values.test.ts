/** The part of the conformance scenario that needs no cluster: generated types, offers, and the server's identity. */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { mesos } from '../../src/client/index.js';
import { RemainingOffer } from '../../src/client/remaining-offer.js';
import { toMilli } from '../../src/offers/resources/resource-value.js';
import { identityOf, newAuthority } from '../harness/identities.js';
import { projectRoot, until } from '../harness/process.mjs';
import { testSeed } from '../harness/seed.js';
import { ConformanceProgram } from './conformance-program.js';
import { BUILD_TIMEOUT_MS, installLibrary, LIBRARIES, type Programs } from './libraries.js';

const LATER = { later: { list: [1, 'two', null, { deep: false }], text: 'größe "€" \\ 😀' } };
const APP = {
  ...{ kind: 'app', name: 'shop/web', cpus: 0.125, instances: 'all', args: [], labels: {}, tty: false, gpus: 0 },
  image: { name: 'nginx', pull: 'a-later-policy', ...LATER },
  env: { PLAIN: '', HIDDEN: { secret: 'shop/db', ...LATER } },
  ports: { http: 80, dns: { container: 53, protocol: 'udp', ...LATER } },
  routes: ['https://shop.example.com', { listen: 9000, port: 'http' }],
  health: false,
  marathon: { backoffFactor: 1.5 },
  ...LATER,
};
const OFFER = {
  ...{ id: { value: 'o', ...LATER }, framework_id: { value: 'f' }, agent_id: { value: 'a' }, hostname: 'node' },
  resources: [{ name: 'fpgas', type: 'A_LATER_TYPE', revocable: {}, ...LATER }],
  unavailability: { start: { nanoseconds: Number.MAX_SAFE_INTEGER } },
  ...LATER,
};

const amount = (maxMilli: number) => fc.nat(maxMilli).map((milli) => milli / 1000);
const traits = fc.oneof(
  { weight: 4, arbitrary: fc.constantFrom({}, { role: '*' }, { allocation_info: { role: 'a' } }) },
  { weight: 3, arbitrary: fc.constantFrom({ role: 'a' }, { reservations: [{ type: 'DYNAMIC', role: 'a' }] }) },
  fc.constantFrom({ revocable: {} }, { shared: {} }, { disk: { persistence: { id: 'v' } } }),
);
const scalars = (name: string) =>
  fc.array(
    fc.tuple(amount(4000), traits).map(([value, more]) => ({ name, type: 'SCALAR', scalar: { value }, ...more })),
    { minLength: 1, maxLength: 4 },
  );
const portRanges = fc.array(fc.tuple(fc.nat(3), traits), { maxLength: 3 }).map((sources) =>
  sources.map(([size, more], i) => {
    const range = [100 + 10 * i, 105 + 10 * i].map((begin) => ({ begin, end: begin + size }));
    return { name: 'ports', type: 'RANGES', ranges: { range }, ...more };
  }),
);
const need = fc.record({
  ...{ cpus: amount(2000), mem: amount(2000), disk: fc.constantFrom(0, 0.5), gpus: fc.constantFrom(0, 1) },
  ports: fc.array(fc.constantFrom(0, 0, 0, 100, 100, 101, 106, 110), { maxLength: 3 }),
});
const OFFERS = await fc.sample(
  fc.record({
    resources: fc
      .tuple(portRanges, ...['mem', 'gpus', 'cpus', 'disk'].map(scalars))
      .map((lists) => lists.flat() as mesos.Resource[]),
    needs: fc.array(need, { minLength: 1, maxLength: 4 }),
  }),
  { seed: testSeed(), numRuns: 1000 },
);

/** Returns what the SDK takes for each need. A need that does not fit takes nothing. */
function takeWithSdk({ resources, needs }: (typeof OFFERS)[number]) {
  const takeLast = (all: typeof needs) => {
    const offer = new RemainingOffer(resources);
    const results = all.map(({ ports, ...amounts }) => {
      const milli = Object.entries(amounts).map(([name, value]) => [name, toMilli(value)]);
      const taken = offer.takeScalars(Object.fromEntries(milli));
      const wanted = ports.map((port) => port || undefined);
      const chosen = offer.takePorts(wanted, { random: { next: () => 0 } });
      return taken && chosen && { resources: [...taken, ...chosen.resources], ports: chosen.ports };
    });
    return results.at(-1) ?? null;
  };
  const granted: typeof needs = [];
  return needs.map((next) => {
    const result = takeLast([...granted, next]);
    if (result !== null) granted.push(next);
    return result;
  });
}

test.for([
  ['python/run_tasks.py', 30],
  ['java/RunTasks.java', 50],
  ['cpp/run_tasks.cpp', 50],
] as const)('the example %s has at most %i lines', ([path, limit]) => {
  const lines = readFileSync(join(projectRoot, 'examples', path), 'utf8')
    .trimEnd()
    .split('\n');
  expect(lines.length).toBeLessThanOrEqual(limit);
});

describe.for(LIBRARIES)('the %s library', (name) => {
  let programs: Programs;
  let program: ConformanceProgram;

  beforeAll(async () => {
    programs = await installLibrary(name);
    program = new ConformanceProgram(programs.conformance, process.env);
  }, BUILD_TIMEOUT_MS);

  afterAll(() => program?.kill());

  test('keeps unknown fields, unknown enum values and empty values', async ({ skip }) => {
    skip(name === 'typescript', 'it drops unknown fields of offers; test/unit/sdk/client.test.ts covers documents');
    expect(await program.request({ op: 'roundTrip', type: 'AppDocument', value: APP })).toEqual(APP);
    expect(await program.request({ op: 'roundTrip', type: 'Offer', value: OFFER })).toEqual(OFFER);
  });

  test('takes the same resources as the SDK from 1,000 offers', async () => {
    const cases = OFFERS.map((offer) => ({ offer, number: program.send({ op: 'take', ...offer }) }));
    const results = [];
    for (const { offer, number } of cases) {
      const taken = await program.result(number);
      expect(taken, JSON.stringify(offer)).toEqual(takeWithSdk(offer));
      results.push(...taken);
    }
    expect(results.filter((taken) => taken === null).length).toBeGreaterThan(200);
    expect(results.filter((taken) => taken?.ports.length > 0).length).toBeGreaterThan(100);
  });

  test.for([
    { role: 'master', issuer: 'cluster', received: ['Bearer mct_id.secret'] },
    { role: 'agent', issuer: 'cluster', received: [] },
    { role: 'master', issuer: 'other', received: [] },
  ] as const)('sends $received to a certified $role of the $issuer CA', async ({ role, issuer, received }) => {
    const authorities = { cluster: newAuthority(), other: newAuthority() };
    const { certificate, key } = identityOf(authorities[issuer], role);
    const tokens = new Set<string>();
    let hasClosed = false;
    const server = createServer({ cert: certificate, key }, ({ headers }, response) => {
      if (headers.authorization !== undefined) tokens.add(headers.authorization);
      response.writeHead(401).end();
    });
    server.on('connection', (socket) =>
      socket.on('close', () => {
        hasClosed = true;
      }),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const folder = mkdtempSync(join(tmpdir(), 'mesoctl-clients-'));
    const files = { MESOCTL_CA_FILE: join(folder, 'ca.pem'), MESOCTL_TOKEN_FILE: join(folder, 'token') };
    writeFileSync(files.MESOCTL_CA_FILE, authorities.cluster.certificate);
    writeFileSync(files.MESOCTL_TOKEN_FILE, 'mct_id.secret\r\n', { mode: 0o600 });
    const master = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    const client = new ConformanceProgram(programs.conformance, { ...process.env, ...files, MESOCTL_MASTER: master });
    onTestFinished(() => {
      client.kill();
      server.close().closeAllConnections();
      rmSync(folder, { recursive: true });
    });
    client.send({ op: 'call', call: { type: 'GET_AGENTS' } });
    await until('a token arrives, or the client hangs up', () => tokens.size > 0 || (hasClosed && !received[0]));
    expect([...tokens]).toEqual(received);
  });
});
