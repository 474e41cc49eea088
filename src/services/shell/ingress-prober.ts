/**
 * Regularly connects to the HTTP and HTTPS ports of each ingress, and checks the certificates that it serves.
 *
 * Invariant: only what has worked before can fail. A firewall that has always excluded the masters, a private CA and a
 * certificate that is still being ordered are therefore no failures.
 */

import type { SecureContext } from 'node:tls';
import type { Clock } from '../../base/clock.js';
import { getOrInsert } from '../../base/get-or-insert.js';
import { pause } from '../../base/system/pause.js';
import type { Address } from '../../net/address.js';
import { hasServerName, probeCertificate, probePort, type ServedCertificate } from '../../net/probe.js';
import type { ServicesView } from '../core/model/view.js';
import type { ServicesEvent } from '../core/protocol/protocol.js';
import { GRACE_MS } from '../records/grace-periods.js';
import { CERTIFICATE_CHECKS, type CertificateFailure, type ClosedPort } from '../records/ingress-probes.js';
import type { KnownIngress } from '../records/routes.js';
import type { RouteCertificate } from '../records/traffic.js';
import { routesOf } from '../spec/network/routes.js';
import type { KnownIngresses } from './known-ingresses.js';

const ROUND_MS = 5_000;
/** The ingresses share this number of handshakes per round. Hosts that are failing get up to as many again. */
const HANDSHAKES_PER_ROUND = 50;
/** The least time between two passes over the hosts of an ingress. */
const PASS_MS = 15_000;
/** Keeps the record of an ingress within one value of the store. */
const MAX_FAILURES = 200;

interface ProberOptions {
  readonly ingresses: Pick<KnownIngresses, 'byId' | 'setProbes'>;
  readonly view: Pick<ServicesView, 'apps'>;
  readonly clock: Pick<Clock, 'now'>;
  /** The trusted CAs. The default is those of Node. */
  readonly secureContext?: SecureContext;
  post(event: ServicesEvent): void;
}

type HostRoute = Pick<RouteCertificate, 'app' | 'route'>;
/** A failure is confirmed when another attempt fails after its grace period. Only then is it recorded. */
type Suspected<Failure> = Failure & { readonly isConfirmed: boolean };

export class IngressProber {
  readonly #watches = new Map<string, IngressWatch>();
  readonly #options: ProberOptions;

  constructor(options: ProberOptions) {
    this.#options = options;
  }

  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) await Promise.all([this.probeAll(signal), pause(ROUND_MS, signal)]);
  }

  /** Performs one round. */
  async probeAll(signal: AbortSignal): Promise<void> {
    const { ingresses } = this.#options;
    for (const [id, watch] of this.#watches) {
      const { loss, probes } = ingresses.byId.get(id) ?? {};
      // Without results, the ingress is gone, or the operator has had them forgotten.
      if (probes === undefined) this.#watches.delete(id);
      else if (loss !== undefined) watch.forgetClosedPorts();
    }
    const all = [...ingresses.byId.values()].filter(({ address, loss }) => loss === undefined && address !== undefined);
    const handshakes = Math.ceil(HANDSHAKES_PER_ROUND / all.length);
    const probeOne = async (ingress: KnownIngress) => {
      if (ingress.address === undefined) return;
      const watch = getOrInsert(this.#watches, ingress.id, () => new IngressWatch(ingress, this.#options));
      const probes = await watch.probe(ingress, ingress.address, handshakes);
      if (!signal.aborted) ingresses.setProbes(ingress, probes);
    };
    await Promise.all(all.map(probeOne));
  }
}

/** The state of the probes of one ingress. It outlasts a restart of the ingress, which may lose a certificate. */
class IngressWatch {
  readonly #reachedPorts: Set<number>;
  readonly #closedPorts: Map<number, Suspected<ClosedPort>>;
  /** The host that was checked longest ago comes first. */
  readonly #failures: Map<string, Suspected<CertificateFailure>>;
  /** The largest number of `CERTIFICATE_CHECKS` that each host has passed. */
  readonly #passed: Map<string, number>;
  readonly #dates = new Map<string, RouteCertificate>();
  #hosts: ReadonlyMap<string, HostRoute> = new Map();
  /** The hosts that the current pass has yet to check. */
  #queue: string[] = [];
  #passStartMs = Number.NEGATIVE_INFINITY;

  constructor(
    { probes }: KnownIngress,
    private readonly options: ProberOptions,
  ) {
    const { certificateFailures = [], closedPorts = [], reachedPorts = [] } = probes ?? {};
    this.#reachedPorts = new Set(reachedPorts);
    this.#closedPorts = new Map(closedPorts.map((one) => [one.port, { ...one, isConfirmed: true }]));
    this.#failures = new Map(certificateFailures.map((one) => [one.host, { ...one, isConfirmed: true }]));
    this.#passed = new Map(certificateFailures.map(({ check, host }) => [host, CERTIFICATE_CHECKS.indexOf(check) + 1]));
  }

  async probe(ingress: KnownIngress, host: string, handshakes: number) {
    const { httpPort, httpsPort } = ingress;
    const [, isHttpsOpen] = await Promise.all(
      [httpPort, httpsPort].map(async (port) => port !== undefined && (await this.#checkPort({ host, port }))),
    );
    if (isHttpsOpen && httpsPort !== undefined) {
      this.#startPassIfDue(ingress);
      const due = new Set([...this.#failures.keys().take(handshakes), ...this.#queue.splice(0, handshakes)]);
      await Promise.all(Array.from(due, (name) => this.#checkCertificate({ host, port: httpsPort }, name)));
      this.#reportDates(ingress);
    }
    const failures = listConfirmed(this.#failures).sort((a, b) => (a.host < b.host ? -1 : 1));
    return {
      reachedPorts: [...this.#reachedPorts],
      closedPorts: listConfirmed(this.#closedPorts).sort((a, b) => a.port - b.port),
      certificateFailures: failures.slice(0, MAX_FAILURES),
    };
  }

  forgetClosedPorts(): void {
    this.#closedPorts.clear();
  }

  /** Returns whether the port is open. */
  async #checkPort(address: Address): Promise<boolean> {
    const { port } = address;
    const now = this.options.clock.now().unixMs;
    const state = await probePort(address);
    if (state === 'open') {
      this.#reachedPorts.add(port);
      this.#closedPorts.delete(port);
    } else if (state !== undefined && this.#reachedPorts.has(port))
      noteFailure(this.#closedPorts, port, { port, isRefused: state === 'refused' }, now, GRACE_MS.closedPort);
    return state === 'open';
  }

  #startPassIfDue({ roles }: KnownIngress): void {
    const { clock, view } = this.options;
    const { monotonicMs } = clock.now();
    if (this.#queue.length > 0 || monotonicMs - this.#passStartMs < PASS_MS) return;
    const hosts = new Map<string, HostRoute>();
    for (const { isDeleting, spec } of view.apps.values())
      if (spec.routes !== undefined && !isDeleting && roles?.includes(spec.role) !== false)
        for (const route of routesOf(spec))
          if (route.scheme === 'https' && hasServerName(route.host))
            hosts.set(route.host, { app: spec.id, route: route.key });
    for (const byHost of [this.#failures, this.#passed, this.#dates])
      for (const host of byHost.keys()) if (!hosts.has(host)) byHost.delete(host);
    this.#hosts = hosts;
    this.#queue = [...hosts.keys()];
    this.#passStartMs = monotonicMs;
  }

  async #checkCertificate(address: Address, host: string): Promise<void> {
    const now = this.options.clock.now().unixMs;
    const served = await probeCertificate(address, host, this.options.secureContext, now);
    if (served === undefined) return;
    this.#noteDates(host, served);
    const { failure, validity } = served;
    const passed = failure === undefined ? CERTIFICATE_CHECKS.length : CERTIFICATE_CHECKS.indexOf(failure.check);
    const best = Math.max(passed, this.#passed.get(host) ?? 0);
    this.#passed.set(host, best);
    // An expired certificate has the problem of its dates.
    const hasExpired = validity !== undefined && validity.expiresAt <= now;
    if (failure === undefined || passed === best || hasExpired) this.#failures.delete(host);
    else noteFailure(this.#failures, host, { host, ...failure }, now, GRACE_MS.certificateFailure);
  }

  #noteDates(host: string, { validity }: ServedCertificate): void {
    const route = this.#hosts.get(host);
    if (route === undefined || validity === undefined) this.#dates.delete(host);
    else this.#dates.set(host, { ...route, ...validity, source: 'files' });
  }

  /** The served dates are used in addition to those that the ingress reports, which it lacks if the operator runs the proxy. */
  #reportDates({ id, name }: KnownIngress): void {
    const report = { ingress: name, judgesReleases: false, samples: [], certificates: [...this.#dates.values()] };
    this.options.post({ kind: 'traffic', report, principal: `prober of ${id}` });
  }
}

/** Records a failed attempt, and moves its entry to the end of `failures`. */
function noteFailure<Key, Failure>(
  failures: Map<Key, Suspected<Failure & { readonly since: number }>>,
  key: Key,
  failure: Failure,
  now: number,
  graceMs: number,
): void {
  const since = failures.get(key)?.since ?? now;
  failures.delete(key);
  failures.set(key, { ...failure, since, isConfirmed: now - since >= graceMs });
}

function listConfirmed<Failure>(failures: ReadonlyMap<unknown, Suspected<Failure>>) {
  return [...failures.values()].flatMap(({ isConfirmed, ...failure }) => (isConfirmed ? [failure] : []));
}
