/** Explains which route gets a request, and the first thing that keeps it from reaching an instance. */
import { MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { formatCountWithNoun, workloadName } from '../../../base/text/format.js';
import { typoDistance } from '../../../base/text/nearest.js';
import { sh } from '../../../base/text/shell-word.js';
import { isPathRejected } from '../../../daemon/ingress/path-guards.js';
import { describeMissingPort } from '../../../services/api/messages/route-failures.js';
import type { AppReport } from '../../../services/api/reports.js';
import { isRequestProblem } from '../../../services/records/problems.js';
import { type Route, type RoutesReport, routeStateOf } from '../../../services/records/routes.js';
import { hostPatternsOf, matchRequest } from '../../../services/spec/network/match-request.js';
import { parseRouteUrl, type RouteAddress, routeKey } from '../../../services/spec/network/routes.js';
import { toEvidence, withEvidence } from '../../../views/explain/explanation.js';
import { explainListedProblems } from '../../../views/explain/listed-problems.js';
import { listRemovedRoutes, selectRouteProblems } from '../../../views/explain/route-problems.js';
import type { WhyExplanation } from '../../../views/fields/health/problems.js';
import type { Problem } from '../../../wire/gen/mesoctl-problems.js';
import type { WhySubject } from '../../shared/output/why-output.js';

interface ExplainedApp {
  readonly report: AppReport;
  readonly explanation: WhyExplanation;
}

const MAX_NEAR_MISSES = 3;
const LIST = 'mesoctl route list';
const NO_MATCH: WhySubject = { kind: 'route', id: null, state: 'no-match' };

/** Parses a URL as a browser does, or a TCP port. The port of an HTTP URL is that of the ingress, and is ignored. */
export function parseRequest(text = ''): RouteAddress {
  const port = /^(?:tcp:\/\/.*:|:)?(\d+)$/.exec(text)?.[1];
  if (Number(port) >= 1 && Number(port) <= 65_535) return { scheme: 'tcp', listen: Number(port) };
  const absolute = /^\w+:\/\//.test(text) ? text : `http://${text}`;
  if (port !== undefined || !/^https?:\/\/[^/]/i.test(absolute) || !URL.canParse(absolute))
    throw new MesoError('BAD_INPUT', '"why route" needs an http or https URL, or a port from 1 to 65535', {
      suggestions: ['mesoctl why route https://shop.example.com/cart', LIST],
    });
  const { hostname, pathname, protocol } = new URL(absolute);
  const scheme = protocol === 'https:' ? 'https' : 'http';
  return { scheme, host: hostname.replace(/\.$/, ''), path: pathname.replace(/\/$/, '') };
}

/** `explainApp` returns undefined if the app no longer exists. `problems` is the leader's list. */
export async function explainRoute(
  routes: RoutesReport['routes'],
  request: RouteAddress,
  explainApp: (id: string) => Promise<ExplainedApp | undefined>,
  problems: readonly Problem[] = [],
): Promise<{ readonly subject: WhySubject; readonly explanation: WhyExplanation }> {
  const match = matchRequest(routes, request);
  if (match === undefined)
    return {
      subject: NO_MATCH,
      explanation: withEvidence(explainNoMatch(routes, request), explainRemoval(request, problems)),
    };
  const { isRedirect, route } = match;
  if (request.scheme !== 'tcp' && route.scheme !== 'tcp' && isPathRejected(routes, request, route))
    return { subject: NO_MATCH, explanation: explainRejectedPath(request) };
  const state = routeStateOf(route);
  const app = await explainApp(route.app);
  const cause = state === 'no-backend' ? explainNoBackend(route, app) : explainWithBackends(route, app, problems);
  const matches = `${routeKey(request)} ${isRedirect ? 'is redirected to' : 'matches'} the route ${route.key} of ${workloadName(route.app)}.`;
  return {
    subject: { kind: 'route', id: route.key, state },
    explanation: { ...cause, summary: `${matches} ${cause.summary}` },
  };
}

function explainWithBackends(
  route: RoutesReport['routes'][number],
  app: ExplainedApp | undefined,
  problems: readonly Problem[],
): WhyExplanation {
  const ofRequests = explainFailedRequests(app);
  const listed = selectRouteProblems(problems, route).filter(
    ({ isRootCause, symptom }) => isRootCause || symptom?.code !== app?.report.problem?.code || !ofRequests,
  );
  const mayAdvise = route.problems.length === 0 && (ofRequests === undefined || listed[0]?.severity === 'CRITICAL');
  return withEvidence(explainServing(route), ofRequests, explainListedProblems(listed, mayAdvise));
}

function explainServing({
  app,
  backends,
  problems: [problem, ...others],
  servedBy,
}: RoutesReport['routes'][number]): WhyExplanation {
  if (problem !== undefined)
    return {
      summary: [problem, ...others].map(({ message }) => message).join(' '),
      first_step: problem.remedy,
      commands: [LIST],
    };
  return {
    summary: `It has ${formatCountWithNoun(backends.length, 'ready instance')} and is served by ${servedBy.join(', ')}.`,
    first_step:
      'If requests fail, check that DNS points to the ingress, and that the app listens on the port of the route on all addresses.',
    commands: [sh`mesoctl app logs ${workloadName(app)}`],
  };
}

function explainFailedRequests(app: ExplainedApp | undefined): WhyExplanation | undefined {
  const problem = app?.report.problem;
  if (problem?.advice === undefined || !isRequestProblem(problem)) return undefined;
  return toEvidence(`The app ${problem.summary}: ${problem.cause}.`, problem.advice);
}

function explainNoBackend(route: Route, app: ExplainedApp | undefined): WhyExplanation {
  if (app === undefined) return { summary: 'The app has just been deleted.', commands: [LIST] };
  const { explanation, report } = app;
  const effect = route.scheme === 'tcp' ? 'connections are closed' : 'requests get 503';
  if (report.routes?.some(({ key, ready }) => key === route.key && ready > 0)) return explanation;
  if (report.ready > 0) {
    const { message, remedy } = describeMissingPort(route);
    return toEvidence(message, { text: remedy, commands: [sh`mesoctl app show ${workloadName(route.app)}`] });
  }
  const isRunning = report.instances?.some(({ phase }) => phase === 'running');
  return {
    ...explanation,
    summary: `No instance ${isRunning ? 'is ready' : 'runs'}, so ${effect}. ${explanation.summary}`,
  };
}

function explainRejectedPath(request: RouteAddress): WhyExplanation {
  return {
    summary: `${routeKey(request)} gets 400. The middlewares of this host depend on the path, and an app could read this path as that of another route.`,
    first_step:
      'Spell the path as its route does, without encoded separators. If the app needs such paths, give the protected route its own host.',
    commands: [LIST],
  };
}

function explainRemoval(request: RouteAddress, problems: readonly Problem[]): WhyExplanation | undefined {
  const removed = listRemovedRoutes(problems).flatMap(({ key, listed }) => {
    const address = parseRouteUrl(key);
    return isRejection(address) ? [] : { ...address, role: '', listed };
  });
  const listed = matchRequest(removed, request)?.route.listed;
  return listed && explainListedProblems([listed], true);
}

function explainNoMatch(routes: readonly Route[], request: RouteAddress): WhyExplanation {
  const similar = routes
    .map((route) => ({ route, distance: distanceOf(route, request) }))
    .filter(({ distance }) => Number.isFinite(distance))
    .sort((a, b) => a.distance - b.distance)
    .slice(0, MAX_NEAR_MISSES)
    .map(({ route }) => `${route.key} (${workloadName(route.app)})`);
  return {
    summary: `No route that you may see matches ${routeKey(request)}.${similar.length === 0 ? '' : ` Similar routes: ${similar.join(', ')}.`}`,
    first_step: 'Correct the address, or add it to the "routes" of an app.',
    commands: [LIST],
  };
}

/** Ranks near misses: another scheme or path on the same host, then a subdomain or a typo. Others are at infinity. */
function distanceOf(route: Route, request: RouteAddress): number {
  if (route.scheme === 'tcp' && request.scheme === 'tcp') return typoDistance(`${request.listen}`, `${route.listen}`);
  if (route.scheme === 'tcp' || request.scheme === 'tcp') return Number.POSITIVE_INFINITY;
  if (hostPatternsOf(request.host).includes(route.host)) return request.path.startsWith(route.path) ? -1 : 0;
  const isRelated =
    request.host.endsWith(route.host.replace(/^(\*\.)?/, '.')) || route.host.endsWith(`.${request.host}`);
  return isRelated ? 1 : typoDistance(request.host, route.host);
}
