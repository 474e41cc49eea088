/**
 * Sends reports to the scheduler of one connection of the route feed.
 *
 * Invariant: counts are sent at most once. The scheduler dates them by their arrival, so late ones would mislead it.
 */
import { systemClock } from '../../base/system/clock.js';
import type { Logger } from '../../base/system/logger.js';
import { type Access, accessForRole } from '../../client/access.js';
import { readBody, sendRequest } from '../../client/http-request.js';
import type { Address } from '../../net/address.js';
import { readServicesError } from '../../services/api/services-error.js';
import {
  MAX_SAMPLES_PER_REPORT,
  type RouteCertificate,
  type TrafficReport,
  type TrafficSample,
} from '../../services/records/traffic.js';
import type { IngressOptions } from './ingress-options.js';

const TIMEOUT_MS = 5_000;
const CERTIFICATE_INTERVAL_MS = 20_000;
/** An earlier scheduler lacks the route, and refuses every POST of level view. */
const UNSUPPORTED_STATUSES = [403, 404];

export class TrafficReporter {
  #isSupported = true;
  #hasWarned = false;
  #certificatesDueAtMs = 0;

  constructor(
    private readonly scheduler: { readonly address: Address; readonly access: Access | undefined },
    private readonly options: Pick<IngressOptions, 'judgesReleases' | 'name'>,
    private readonly logger: Pick<Logger, 'warn'>,
  ) {}

  async report(
    samples: readonly TrafficSample[],
    listCertificates: () => Promise<readonly RouteCertificate[]>,
    signal: AbortSignal,
  ): Promise<void> {
    for (let i = 0; i < samples.length; i += MAX_SAMPLES_PER_REPORT)
      await this.#send({ samples: samples.slice(i, i + MAX_SAMPLES_PER_REPORT) }, signal);
    const { monotonicMs } = systemClock.now();
    if (monotonicMs < this.#certificatesDueAtMs) return;
    await this.#send({ samples: [], certificates: await listCertificates() }, signal);
    this.#certificatesDueAtMs = monotonicMs + CERTIFICATE_INTERVAL_MS;
  }

  async #send(content: Pick<TrafficReport, 'certificates' | 'samples'>, signal: AbortSignal): Promise<void> {
    if (!this.#isSupported) return;
    const { judgesReleases, name } = this.options;
    const response = await sendRequest({
      address: this.scheduler.address,
      path: '/mesoctl/v1/routes/reports',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify({ ingress: name, judgesReleases, ...content } satisfies TrafficReport),
      connectTimeoutMs: TIMEOUT_MS,
      responseTimeoutMs: TIMEOUT_MS,
      access: accessForRole('master', this.scheduler.access),
      signal,
    });
    if (UNSUPPORTED_STATUSES.includes(response.status)) {
      response.body.destroy();
      this.#isSupported = false;
      this.logger.warn({ status: response.status }, 'the scheduler accepts no request counts; upgrade the masters');
      return;
    }
    if (response.status !== 200) throw await readServicesError(response, 'cannot send the report');
    const accepted = JSON.parse(String(await readBody(response, { maxBytes: 2 ** 16, timeoutMs: TIMEOUT_MS })));
    if (!judgesReleases || accepted.judgesReleases === true || this.#hasWarned) return;
    this.#hasWarned = true;
    this.logger.warn(
      {},
      '--judge-releases has no effect with this account; run: mesoctl user set NAME --level ingress',
    );
  }
}
