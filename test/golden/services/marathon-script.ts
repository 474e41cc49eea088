/**
 * Sends requests to the Marathon API and prints the exact responses. It uses the real HTTP server, core and placement
 * over a simulated cluster. Each line advances virtual time by one second.
 *
 *   GET /v2/apps [ACCEPT]      POST /v2/apps {"id": "/w"}      prints the status, non-default headers and body
 *   run                        moves launched tasks to RUNNING and passes their HTTP checks
 *   fail TASK                  makes the task's command exit with status 1
 *   PORTS(100)                 in a body, expands to that many port definitions
 *
 * Draining instances terminate before the next line, without advancing the wall clock. Agents a1 and a2 have 4 CPUs
 * each. UUIDs are sequential and are printed as U1, U2, ...
 */
import { expect } from 'vitest';
import type { ServicesEffect, ServicesEvent } from '../../../src/services/core/protocol/protocol.js';
import { matchOffersInTimeSlices } from '../../../src/services/placement/matching/match-offers.js';
import { RequestDispatcher } from '../../../src/services/shell/request-dispatcher.js';
import { assignServicePorts } from '../../../src/services/spec/network/service-ports.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { ServicesSimulation } from '../../sim/services/services-simulation.js';
import { startPort, type TestPort } from '../../unit/services/http/fixture.js';
import type { GoldenScript } from '../replay.js';

const UUID = '00000000-0000-1000-8000-';
const COMMON_HEADERS: Readonly<Record<string, string>> = {
  'x-frame-options': 'DENY',
  'cache-control': 'no-cache, no-store, must-revalidate',
  pragma: 'no-cache',
  expires: '0',
};
const TRANSPORT_HEADERS = [
  'connection',
  'content-encoding',
  'content-length',
  'date',
  'keep-alive',
  'transfer-encoding',
  'vary',
];
const FIRST_PORT = 31_000;
const DRAIN_MS = 5_000;

export class MarathonScript implements GoldenScript {
  #uuids = 0;
  readonly #world: ServicesSimulation = new ServicesSimulation({
    core: {
      match: matchOffersInTimeSlices,
      assignServicePorts,
      random: { next: () => 0 },
      uuid: () => `${UUID}${String(++this.#uuids).padStart(12, '0')}`,
    },
    arrange: (events) => [events.map((event) => this.#complete(event))],
    onEffect: (effect) => this.#see(effect),
  });
  readonly #dispatcher = new RequestDispatcher({
    machine: this.#world.core,
    listedRoles: () => undefined,
    post: (event) => {
      this.#world.post(event);
      this.#world.settle();
    },
  });
  #port: Promise<TestPort> | undefined;

  constructor() {
    for (const name of ['a1', 'a2']) this.#world.cluster.addAgent(name, 4, { rack: 'r1' });
  }

  async run(line: string): Promise<readonly string[]> {
    this.#world.advance(1_000);
    this.#finishDrains();
    const whole = line.replaceAll(/\bU(\d+)\b/g, (_, number: string) => `${UUID}${number.padStart(12, '0')}`);
    const [, verb = '', target = '', rest = ''] = /^(\S+) ?(\S*) ?(.*)$/.exec(whole) ?? [];
    if (verb === 'run') this.#runAll();
    else if (verb === 'fail')
      this.#world.cluster.update(target, 'TASK_FAILED', { message: 'Command exited with status 1' });
    else return await this.#ask(verb, target, rest);
    return [];
  }

  async #ask(method: string, path: string, rest: string): Promise<readonly string[]> {
    this.#port ??= startPort({ services: () => this.#dispatcher });
    const port = await this.#port;
    const given = rest === '' ? undefined : rest;
    const body = given?.replaceAll(/PORTS\((\d+)\)/g, (_, count) =>
      JSON.stringify(Array(Number(count)).fill({ port: 0 })),
    );
    const { headers, status, text } = await (method === 'GET'
      ? port.ask(method, path, undefined, given === undefined ? {} : { accept: given })
      : port.ask(method, path, body));
    // An unknown route is rejected before the leader lookup, so its response has no leader header.
    const isRoute = !/^\/(config|logging)/.test(path);
    const common = { ...COMMON_HEADERS, ...(isRoute ? { 'x-marathon-leader': port.url } : {}) };
    expect(Object.fromEntries(headers), `${method} ${path}`).toMatchObject(common);
    const own = [...headers].filter(([name]) => !(name in common) && !TRANSPORT_HEADERS.includes(name));
    const head = [status, ...own.map(([name, value]) => `${name}: ${value}`)].join(' | ');
    const isJson = headers.get('content-type') === 'application/json';
    const lines = [head, ...(text === '' ? [] : [isJson ? text : JSON.stringify(text)])];
    return lines.map((line) =>
      line
        .replaceAll(new RegExp(`${UUID}0*`, 'g'), 'U')
        .replaceAll(/127\.0\.0\.1:\d+/g, 'HOST:PORT')
        .replaceAll(/("(?:averageSeconds|medianSeconds|http_port)":)[\d.-]+/g, '$1N'),
    );
  }

  #finishDrains(): void {
    const { view } = this.#world.core;
    const isDraining = (id: string) => [...view.instancesOf(id).values()].some(({ phase }) => phase === 'stopping');
    while ([...view.apps.keys()].some(isDraining)) {
      this.#world.aheadMs -= DRAIN_MS;
      this.#world.advance(DRAIN_MS);
    }
  }

  #runAll(): void {
    const { cluster, core } = this.#world;
    const container_status = { network_infos: [{ ip_addresses: [{ ip_address: '10.0.0.1' }] }] };
    for (const { id, state } of [...cluster.tasks.values()])
      if (state === 'TASK_STAGING') cluster.update(id, 'TASK_RUNNING', { container_status });
    this.#world.settle();
    const checked = [...core.view.apps.values()].filter(({ spec }) => spec.healthChecks.length > 0);
    const results = checked
      .flatMap(({ spec }) => [...core.view.instancesOf(spec.id).values()])
      .map(({ id, incarnation }) => ({ instanceId: id, incarnation, check: 0, isGood: true }));
    this.#world.post({ kind: 'probed', results });
  }

  #see(effect: ServicesEffect): void {
    if (effect.kind === 'answer') this.#dispatcher.answer(effect);
  }

  /** Adds memory and ports to offers. The simulated cluster tracks only CPUs, but real placement needs all three. */
  #complete(event: ServicesEvent): ServicesEvent {
    if (event.kind !== 'offers') return event;
    const { view } = this.#world.core;
    const used = [...view.apps.keys()]
      .flatMap((id) => [...view.instancesOf(id).values()])
      .flatMap(({ place }) => place?.ports ?? []);
    const begin = 1 + Math.max(FIRST_PORT - 1, ...used.map((port) => port ?? 0));
    const more: mesos.Resource[] = [
      { name: 'mem', type: 'SCALAR', scalar: { value: 4_096 } },
      { name: 'ports', type: 'RANGES', ranges: { range: [{ begin, end: FIRST_PORT + 999 }] } },
    ];
    return {
      ...event,
      offers: event.offers.map((one) => ({ ...one, resources: [...(one.resources ?? []), ...more] })),
    };
  }
}
