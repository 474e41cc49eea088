/** The rules of the port key `private`. Pure. */
import type { AppSpec } from '../app-spec.js';
import { declaredPortsOf, isPrivatePort, PRIVATE_PORT_LABEL } from '../app-traits.js';
import type { FieldError } from '../spec-errors.js';
import { vipsOf } from './vips.js';

export const PRIVATE_NEEDS_SCOPE =
  'a private port admits only its scope, so it needs an app with "scope" on the bridge network';

export function* validatePrivatePorts(spec: AppSpec): Iterable<FieldError> {
  for (const [i, port] of declaredPortsOf(spec).entries()) {
    const at = 'containerPort' in port ? ['container', 'portMappings', i] : ['portDefinitions', i];
    if (!['true', 'false'].includes(port.labels?.[PRIVATE_PORT_LABEL] ?? 'false'))
      yield { at, why: `the label ${PRIVATE_PORT_LABEL} must be "true" or "false"` };
    if (!isPrivatePort(port)) continue;
    if (spec.scope === undefined) yield { at, why: PRIVATE_NEEDS_SCOPE };
    if (vipsOf(spec).some(({ portIndex }) => portIndex === i))
      yield { at, why: 'a VIP serves the whole role, so its port cannot be private: remove one of the two labels' };
  }
}
