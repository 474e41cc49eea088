/** Builders for the facts from which the verdict of an app is derived. The current configuration is `v2`. */
import type { AppFacts } from '../../../../src/services/diagnosis/app-obstacle.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { appSpec } from '../../../sim/services/specs.js';

export const NOW = 1_000_000;
export const ID = 'web.instance-12345678';
export const TASK = `${ID}._app.1`;

export const on = (host: string, more = {}) => ({ place: { agentId: host, host, ...more } });
export const spec = (given: Partial<AppSpec> = {}) => ({ spec: appSpec('/web', { mem: 100, disk: 30, ...given }) });
export const policy = (given: object) => spec({ rollout: { minHealthySeconds: 0, ...given } as AppSpec['rollout'] });
export const rollout = (state: string, more = {}) => ({ rollout: { state, from: 'v1', to: 'v2', ...more } });
export const streak = (count: number, code = 'crash-loop') => ({
  failures: { code, count, taskId: TASK, message: 'exit 2', recoveryMs: 10_000 },
});
export const failure = (more = {}) => ({
  lastFailure: { taskId: TASK, host: 'a1', state: 'TASK_FAILED', message: 'exit 1', version: 'v2', at: NOW, ...more },
});
export const wait = (more = {}) => ({ wait: { count: 1, since: 0, delayLeftMs: 0, offers: { rejects: [] }, ...more } });
export const reservation = (more = {}) => ({ instanceId: ID, appId: '/web', state: 'created', ...on('a1'), ...more });

/** Instances that run on a1 and are not ready, unless their fields say otherwise. */
export function instances(...all: object[]) {
  const base = { id: ID, incarnation: 1, configId: 'v2', phase: 'running', phaseSince: 0, health: [], isReady: false };
  const list = all.map((one) => ({ ...base, ...on('a1'), ...one }));
  return { instances: list, ready: list.filter(({ isReady }) => isReady).length };
}

/** Applies the parts to an app whose only instance is ready. */
export function factsOf(parts: readonly object[]): AppFacts {
  const flags = { isDeleting: false, isUnproven: false, isFirstVersion: false };
  return Object.assign({ deployments: [], wanted: 1 }, flags, spec(), instances({ isReady: true }), ...parts);
}
