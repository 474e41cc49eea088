/** Implements `why route`. */

import { explainApp } from '../../views/explain/explain-app.js';
import { withinTimeout } from '../cluster/session.js';
import { formatJsonOrYaml, resolveOutputFormat } from '../output/output-format.js';
import { withServicesSession } from '../services/services-session.js';
import { formatWhyExplanation, whyExplanationToJson } from '../why/why-output.js';
import { rejectInapplicableTaskFlags, type TaskFlags, type WhyAppFlags } from '../why/why-request.js';
import { explainRoute, parseRequest } from './explain-route.js';

export function runWhyRoute(target: string | undefined, flags: WhyAppFlags & TaskFlags): Promise<void> {
  const request = parseRequest(target);
  rejectInapplicableTaskFlags('route', flags);
  const format = resolveOutputFormat(flags);
  return withServicesSession(flags, async (session) => {
    const { cluster, console, services } = session;
    const { explanation, subject } = await withinTimeout(cluster.timeoutMs, 'the response', async (signal) =>
      explainRoute((await services.routes(signal)).routes, request, async (id) => {
        const report = await services.app(id, signal);
        return report && { report, explanation: await explainApp(report, cluster.client, signal) };
      }),
    );
    if (format === 'json' || format === 'yaml')
      return console.print(await formatJsonOrYaml(format, whyExplanationToJson(subject, explanation)));
    return console.print(format === 'name' ? `${subject.state}\n` : formatWhyExplanation(explanation, flags));
  });
}
