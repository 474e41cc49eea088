/** Serializes a pod in Marathon's format, without mesoctl extensions and without unset or empty values. Pure. */
import { assertPresent } from '../../../base/assert.js';
import type { AppSpec } from '../../spec/app-spec.js';

export function writePod(app: AppSpec): Record<string, unknown> {
  const { containers, ...shared } = assertPresent(app.pod, 'the spec passed to writePod must be a pod');
  const constraints = app.constraints.map(([fieldName, operator, value]) => filled({ fieldName, operator, value }));
  return filled({
    id: app.id,
    labels: app.labels,
    user: app.user,
    environment: app.env,
    containers: containers.map(({ files: _, ...container }) =>
      filled({ ...container, volumeMounts: container.volumeMounts.map((mount) => ({ readOnly: false, ...mount })) }),
    ),
    secrets: app.secrets,
    ...shared,
    networks: app.networks.map(filled),
    scaling: { kind: 'fixed', instances: app.instances },
    scheduling: {
      backoff: {
        backoff: app.backoffSeconds,
        backoffFactor: app.backoffFactor,
        maxLaunchDelay: app.maxLaunchDelaySeconds,
      },
      upgrade: app.upgradeStrategy,
      placement: filled({ constraints, acceptedResourceRoles: app.acceptedResourceRoles }),
      killSelection: app.killSelection,
      unreachableStrategy: app.unreachableStrategy,
    },
    role: app.role,
  });
}

function filled(fields: object): Record<string, unknown> {
  const isEmpty = (value: unknown) => typeof value === 'object' && Object.keys(value ?? {}).length === 0;
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined && !isEmpty(value)));
}
