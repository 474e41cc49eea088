/** Validates the apps that have `members` or `leader`. Pure. */
import type { AppSpec } from '../app-spec.js';
import { declaredPortsOf, hasPersistentVolumes } from '../app-traits.js';
import { leaderNameOf, MAX_MEMBERS } from '../members.js';
import { isServiceName } from '../network/scope.js';
import type { FieldError } from '../spec-errors.js';

export function* validateMembers(app: AppSpec): Iterable<FieldError> {
  const { allAgents, autoscale, hasMembers, healthChecks, instances, leader, restart, scope } = app;
  if (hasMembers !== true) {
    if (leader) yield { at: ['leader'], why: 'only members have a leader: write "members" instead of "instances"' };
    return;
  }
  const at = ['members'];
  if (allAgents === true || autoscale !== undefined)
    yield { at: ['instances'], why: 'an app with members needs a fixed number, because each member has its own data' };
  else if (instances > MAX_MEMBERS) yield { at: ['instances'], why: `an app can have at most ${MAX_MEMBERS} members` };
  if (scope === undefined)
    yield {
      at,
      why: 'members reach each other by their names in a scope: set "scope", or use a project and its scope',
    };
  else if (!isServiceName(leaderNameOf(app)))
    yield { at, why: `names such as ${leaderNameOf(app)} must be host names: give the app a shorter name` };
  if (!hasPersistentVolumes(app))
    yield {
      at,
      why: 'the index of a member is stored with its data: add a volume with a size, or mount a volume of the project that has "per_instance: true"',
    };
  if (healthChecks.length === 0)
    yield {
      at,
      why: 'a member stops only while the others are ready, which needs a check: add "health", as in {http: /health}',
    };
  if (restart !== undefined)
    yield { at: ['restart'], why: 'a member that stayed down would block every update and drain: remove this key' };
  if (leader === undefined) return;
  if ((declaredPortsOf(app)[leader.portIndex]?.protocol ?? 'udp') === 'udp')
    yield { at: ['leader'], why: 'the port of the leader check is missing: keep that port, or change "leader"' };
  if (!/^\/[!-~]*$/.test(leader.path))
    yield { at: ['leader'], why: 'the path must begin with "/", and spaces and non-ASCII characters must be encoded' };
}
