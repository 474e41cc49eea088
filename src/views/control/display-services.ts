/**
 * The services client of `top` and the web UI. The scheduler knows agents by their advertised hostnames, so this client
 * puts their display names into its reports.
 */

import { findSchedulerConnection, type ServicesLookupOptions } from '../../services/api/connection/find-client.js';
import type { SchedulerConnectionOptions } from '../../services/api/connection/scheduler-connection.js';
import type { AppListPage, AppReport, JobReport, ProblemsReport, VolumesReport } from '../../services/api/reports.js';
import { type RunMemberQuery, ServicesClient } from '../../services/api/services-client.js';
import type { Run, RunMember } from '../../services/records/jobs.js';
import type { ServiceProblem } from '../../services/records/problems.js';
import type { DisplayedHost } from '../fields/services/app-name.js';
import type { AgentNameLookup } from '../model/agent-display-names.js';
import type { ClusterModel } from '../model/cluster-model.js';

/** Matches a word that looks like an IP address. It does not match inside a URL, a constraint or `IP:PORT`. */
const ADDRESS_WORD = /(?<!\S)(?:\d+(?:\.\d+){3}|[\da-f]*:[\da-f:]*[\da-f])(?=[,.:;]?(?:\s|$))/gi;

/** Returns undefined if the cluster has no scheduler. */
export async function findDisplayServicesClient(
  options: ServicesLookupOptions & { readonly model: Pick<ClusterModel, 'displayNames'> },
  signal: AbortSignal,
): Promise<ServicesClient | undefined> {
  const connection = await findSchedulerConnection(options, signal);
  const names = options.model.displayNames;
  return connection && (names ? new DisplayServicesClient(connection, names) : new ServicesClient(connection));
}

class DisplayServicesClient extends ServicesClient {
  constructor(
    options: SchedulerConnectionOptions,
    private readonly names: AgentNameLookup,
  ) {
    super(options);
  }

  override async apps(signal: AbortSignal): Promise<readonly AppReport[]> {
    return (await super.apps(signal)).map((app) => this.#nameApp(app));
  }

  override async firstApps(first: number, text: string, signal: AbortSignal): Promise<AppListPage> {
    const page = await super.firstApps(first, text, signal);
    return { ...page, apps: page.apps.map((app) => this.#nameApp(app)) };
  }

  override async app(id: string, signal: AbortSignal): Promise<AppReport | undefined> {
    const app = await super.app(id, signal);
    return app && this.#nameApp(app);
  }

  override async job(id: string, signal: AbortSignal): Promise<JobReport | undefined> {
    const job = await super.job(id, signal);
    return job && { ...job, runs: job.runs.map((run) => ({ ...run, place: run.place && this.#nameHost(run.place) })) };
  }

  override async runMembers(run: Run, query: RunMemberQuery, signal: AbortSignal): Promise<readonly RunMember[]> {
    const members = await super.runMembers(run, query, signal);
    return members.map((member) => ({ ...member, host: this.names.ofId(member.agentId) ?? member.host }));
  }

  override async volumes(signal: AbortSignal): Promise<VolumesReport> {
    const report = await super.volumes(signal);
    return { ...report, volumes: report.volumes.map((volume) => this.#nameHost(volume)) };
  }

  override async problems(signal: AbortSignal): Promise<ProblemsReport | undefined> {
    const report = await super.problems(signal);
    if (report === undefined) return undefined;
    const { overview, problems } = report;
    const rows = overview?.apps.rows.map((app) => this.#nameApp(app)) ?? [];
    return {
      ...report,
      problems: problems.map((problem) => this.#nameProblem(problem)),
      overview: overview && { ...overview, apps: { ...overview.apps, rows } },
    };
  }

  #nameApp(app: AppReport): AppReport {
    const { events, instances, lastFailure, problem, reservations } = app;
    return {
      ...app,
      verdict: { ...app.verdict, message: this.#nameIn(app.verdict.message) },
      problem: problem && this.#nameProblem(problem),
      lastFailure: lastFailure && this.#nameHost(lastFailure),
      events: events?.map((event) => ({ ...event, host: this.names.ofAddress(event.host ?? '') ?? event.host })),
      reservations: reservations?.map((reservation) => ({ ...reservation, place: this.#nameHost(reservation.place) })),
      instances: instances?.map((instance) => ({
        ...instance,
        place: instance.place && this.#nameHost(instance.place),
      })),
    };
  }

  #nameHost<T extends { readonly agentId?: string | undefined; readonly host: string }>(located: T): T & DisplayedHost {
    return { ...located, host: this.names.ofId(located.agentId) ?? located.host, advertisedHost: located.host };
  }

  #nameProblem(problem: ServiceProblem): ServiceProblem {
    const id = (problem.kind === 'agent' && this.names.ofId(problem.agentId)) || problem.id;
    return {
      ...problem,
      id,
      summary: this.#nameIn(problem.summary),
      cause: problem.cause && this.#nameIn(problem.cause),
    };
  }

  /** Replaces agent addresses in `text` with display names. These include the address, so no information is lost. */
  #nameIn(text: string): string {
    return text.replace(ADDRESS_WORD, (address) => this.names.ofAddress(address) ?? address);
  }
}
