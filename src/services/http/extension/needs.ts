/**
 * GET /mesoctl/v1/needs: lists the permissions that each app and job requires from its team's policy. `team apply`
 * checks a new policy against this list.
 */
import type { WorkloadNeeds } from '../../api/reports.js';
import { routesOf } from '../../spec/network/routes.js';
import type { ApiRequest } from '../api-request.js';
import { forEachInTimeSlices } from '../in-slices.js';
import { jsonReply, type Reply } from '../reply.js';

export async function listNeeds({ permissions, services: { jobs, view } }: ApiRequest): Promise<Reply> {
  const all = [
    ...Array.from(view.apps.values(), ({ spec }) => ({ name: `app ${spec.id}`, spec, routes: routesOf(spec) })),
    ...Array.from(jobs.jobs.values(), ({ spec }) => ({ name: `job ${spec.id}`, spec: spec.run, routes: [] })),
  ];
  const workloads: WorkloadNeeds[] = [];
  await forEachInTimeSlices(all, ({ name, routes, spec }) => {
    if (permissions.maySee(spec)) workloads.push({ name, role: spec.role, needs: permissions.needsOf(spec), routes });
  });
  return jsonReply({ workloads });
}
