/** Traefik's Prometheus endpoint for the ingress. Tasks may share the loopback interface, so it needs a password. */
import { createHash, randomUUID } from 'node:crypto';
import { MesoError } from '../../base/error.js';
import { systemClock } from '../../base/system/clock.js';
import { readBody, sendRequest } from '../../client/http-request.js';
import { findFreePort } from '../../net/port-use.js';
import { LATENCY_BOUNDS_MS, type TrafficSample } from '../../services/records/traffic.js';
import { ENTRY_POINTS } from './traefik-config.js';
import { type CountedTarget, RequestCounter } from './traefik-metrics.js';

const HOST = '127.0.0.1';
const USER = 'mesoctl';
const TIMEOUT_MS = 10_000;
const MAX_BYTES = 2 ** 28;
/** Scraping at this rate costs Traefik and the ingress a few percent of a core. */
const BYTES_PER_MS = 1_000;
const MAX_REST_MS = 15_000;
/** A Traefik that has not responded for this long hangs, or cannot start. */
const MAX_SILENCE_MS = 20_000;
const PROMETHEUS_SETTINGS = [
  // Otherwise Traefik serves the metrics to all clients on port 8080.
  'manualRouting=true',
  'addEntryPointsLabels=false',
  `buckets=${LATENCY_BOUNDS_MS.map((ms) => ms / 1000)}`,
];

export class MetricsEndpoint {
  /** The time that should pass before the next scrape, which grows with the size of the last one. */
  restMs = 0;
  /** When the first scrape since the last response began, in monotonic ms. */
  #silentSinceMs: number | undefined;
  readonly #password = randomUUID();
  /** The htpasswd entry. A fast hash suffices for a random password. */
  readonly user = `${USER}:{SHA}${createHash('sha1').update(this.#password).digest('base64')}`;
  #process: { readonly port: number; readonly counter: RequestCounter } | undefined;

  get isDown(): boolean {
    return this.#silentSinceMs !== undefined && systemClock.now().monotonicMs - this.#silentSinceMs > MAX_SILENCE_MS;
  }

  /** Returns the flags for the next Traefik process. Each gets a new port, so that a taken one cannot keep it down. */
  async open(operatorArgs: readonly string[]): Promise<readonly string[]> {
    const port = await findFreePort(HOST);
    this.#process = { port, counter: new RequestCounter() };
    const isConfigured = operatorArgs.some((arg) => /^--?metrics\.prometheus\b/i.test(arg));
    return [
      `--entryPoints.${ENTRY_POINTS.metrics}.address=${HOST}:${port}`,
      ...(isConfigured ? [] : PROMETHEUS_SETTINGS.map((setting) => `--metrics.prometheus.${setting}`)),
    ];
  }

  /** Call it when Traefik has exited, because any program may then take the port. */
  close(): void {
    this.#process = undefined;
  }

  /** Returns the requests since the previous scrape. */
  async scrape(targets: ReadonlyMap<string, CountedTarget>, signal: AbortSignal): Promise<readonly TrafficSample[]> {
    this.#silentSinceMs ??= systemClock.now().monotonicMs;
    if (this.#process === undefined) return [];
    const { counter, port } = this.#process;
    const response = await sendRequest({
      address: { host: HOST, port },
      path: '/metrics',
      headers: { Authorization: `Basic ${btoa(`${USER}:${this.#password}`)}` },
      connectTimeoutMs: TIMEOUT_MS,
      responseTimeoutMs: TIMEOUT_MS,
      signal,
    });
    this.#silentSinceMs = undefined;
    const body = await readBody(response, { maxBytes: MAX_BYTES, timeoutMs: TIMEOUT_MS });
    if (response.status !== 200) throw new MesoError('PROTOCOL', `Traefik responded with status ${response.status}`);
    this.restMs = Math.min(body.length / BYTES_PER_MS, MAX_REST_MS);
    return counter.advance(String(body), targets);
  }
}
