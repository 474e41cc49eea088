/** Loads the page of one app or job repeatedly. It caches the history and the explanation, which cost more than the report. */

import { MesoError } from '../../base/error.js';
import { findFailedCheck } from '../../services/api/messages/failed-check.js';
import type { AppReport, JobReport } from '../../services/api/reports.js';
import type { ServicesClient } from '../../services/api/services-client.js';
import { explainApp } from '../explain/explain-app.js';
import { explainJob } from '../explain/explain-job.js';
import type { ExplainClient } from '../explain/explanation.js';
import type { WhyExplanation } from '../fields/health/problems.js';
import { severityOfApp } from '../fields/services/app.js';
import { severityOfRun } from '../fields/services/job.js';
import { firstUnavailableSecret } from '../fields/services/secret-explanations.js';
import type { AppDetail, AppVersion, ServiceExplanation } from '../fields/services/service-rows.js';
import { describeVersions } from '../fields/services/versions.js';
import { failureText } from './failure-text.js';
import { RunMemberLoader } from './member-loader.js';
import { ProjectLoader } from './project-loader.js';
import type { ViewClock } from './ui-commands.js';

const EXPLANATION_MAX_AGE_MS = 4_000;
const EXPLANATION_TIMEOUT_MS = 15_000;
/** An unresponsive agent delays an explanation by seconds. After this time, the page is shown without waiting for it. */
const EXPLANATION_WAIT_MS = 300;

interface ExplanationRequest {
  /** The version and state that are explained. */
  readonly subject: string;
  readonly controller: AbortController;
  /** Undefined while the request is in flight. */
  endMs?: number;
  result: ServiceExplanation | null;
}

export class ServiceDetailLoader {
  readonly members = new RunMemberLoader();
  readonly project: ProjectLoader;
  readonly #client: ExplainClient;
  readonly #clock: ViewClock;
  #versions: readonly AppVersion[] = [];
  #request: ExplanationRequest | undefined;

  constructor({ client, clock }: { readonly client: ExplainClient; readonly clock: ViewClock }) {
    this.#client = withCachedDenial(client);
    this.#clock = clock;
    this.project = new ProjectLoader(clock);
  }

  /** Whether the page's first explanation is still being determined. */
  get lacksExplanation(): boolean {
    return this.#request?.result === null;
  }

  async app(
    services: Pick<ServicesClient, 'history'>,
    report: AppReport,
    signal: AbortSignal,
  ): Promise<Pick<AppDetail, 'explanation' | 'versions'>> {
    const { id, problem, verdict, version } = report;
    if (this.#versions[0]?.version !== version)
      this.#versions = describeVersions((await services.history(id, signal)).versions);
    // Skip the explanation for a rollout in progress, unless it has a problem, a waiting instance or a failed check.
    const isUnderWay = verdict.code === 'starting' || verdict.code === 'stabilizing';
    const isRoutine = isUnderWay && (problem ?? report.wait ?? report.instances?.find(findFailedCheck)) === undefined;
    const subject =
      severityOfApp(report) === 'normal' || isRoutine ? undefined : [version, verdict.code, problem?.code].join();
    const explanation = await this.#explain(subject, (deadline) => explainApp(report, this.#client, deadline), signal);
    return { explanation, versions: this.#versions };
  }

  job(report: JobReport, signal: AbortSignal): Promise<ServiceExplanation | null> {
    const {
      runs: [run],
      secrets,
      spec,
      version,
    } = report;
    const needsAttention =
      severityOfRun(run) === 'bad' ||
      run?.state === 'waiting' ||
      firstUnavailableSecret(secrets, spec.run.role) !== undefined;
    const subject = needsAttention ? [version, run?.id, run?.state].join() : undefined;
    return this.#explain(
      subject,
      (deadline) => explainJob(report, this.#client, this.#clock.unixMs(), deadline),
      signal,
    );
  }

  /** `subject` is undefined if there is nothing to explain. At most one request is in flight. */
  async #explain(
    subject: string | undefined,
    explain: (signal: AbortSignal) => Promise<WhyExplanation>,
    signal: AbortSignal,
  ): Promise<ServiceExplanation | null> {
    const clock = this.#clock;
    const last = this.#request?.subject === subject ? this.#request : undefined;
    if (last && (last.endMs === undefined || Math.abs(clock.unixMs() - last.endMs) < EXPLANATION_MAX_AGE_MS))
      return last.result;
    this.#request?.controller.abort();
    this.#request = undefined;
    if (subject === undefined) return null;
    const controller = new AbortController();
    const request: ExplanationRequest = { subject, controller, result: last?.result ?? null };
    this.#request = request;
    const pending = AbortSignal.any([signal, controller.signal]);
    void clock
      .pause(EXPLANATION_TIMEOUT_MS, pending)
      .then(() => controller.abort(new MesoError('TIMEOUT', 'the cluster did not respond in time')));
    void explain(pending)
      .catch((error: unknown) => ({ summary: `Cannot determine the cause: ${failureText(error)}` }))
      .then((explanation) => {
        request.result = toServiceExplanation(explanation);
        request.endMs = clock.unixMs();
        controller.abort();
      });
    await clock.pause(EXPLANATION_WAIT_MS, pending);
    return request.result;
  }
}

function toServiceExplanation({
  commands = [],
  first_step = '',
  reasons = [],
  summary,
}: WhyExplanation): ServiceExplanation {
  return {
    summary,
    remedy: first_step,
    commands,
    reasons: reasons.length < 2 ? [] : reasons.map(({ message }) => message),
  };
}

/**
 * Wraps the client so that a denied WHY call is not repeated, which would fill the audit log. Masters before 0.3.0 deny
 * that call to role-bound accounts.
 */
function withCachedDenial(client: ExplainClient): ExplainClient {
  let denied: ReturnType<ExplainClient['why']> | undefined;
  return {
    accessToAgent: (...args) => client.accessToAgent(...args),
    callExtension: (call, options) => client.callExtension(call, options),
    find: (...args) => client.find(...args),
    why(...args) {
      const response = denied ?? client.why(...args);
      response.catch((error: unknown) => {
        if (error instanceof MesoError && error.code === 'NOT_ALLOWED') denied = response;
      });
      return response;
    },
  };
}
