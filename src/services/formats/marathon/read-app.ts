/** Reads an app in Marathon's format: converts its deprecated fields, and adds what it inherits from the stored app. Pure. */

import { DEFAULT_ROLE } from '../../../wire/validation/roles.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { hasDockerSemantics, hasPersistentVolumes, isOnHostNetwork } from '../../spec/app-traits.js';
import { type CompletionOptions, completeApp, requestsPersistentVolumes } from '../../spec/completion/complete-app.js';
import { withInheritedFields } from '../../spec/completion/inherit-fields.js';
import { isDeepEqual } from '../../spec/configuration.js';
import { APP_FIELDS, fieldsWith } from '../../spec/fields.js';
import { withoutImageLabels } from '../../spec/images/image-labels.js';
import { validateScaleRequest } from '../../spec/rules/autoscale-rules.js';
import { appWarnings } from '../../spec/rules/definition-warnings.js';
import {
  type InstanceCountOptions,
  requestsAllAgents,
  validateRequestedCount,
} from '../../spec/rules/instance-count.js';
import { parseWithSchema } from '../../spec/schemas/schema.js';
import { type FieldError, isSpecErrors, SpecErrors } from '../../spec/spec-errors.js';
import { type OnWarnings, unknownKeyWarnings } from '../../spec/warnings.js';
import { type AppJson, appRequestSchema } from './app-schema.js';
import { inheritSharedVolumes } from './compose-volumes.js';
import { convertDeprecatedFields } from './deprecated-fields.js';
import { withoutStatusKeys } from './status-keys.js';

export interface ReadAppOptions extends CompletionOptions, InstanceCountOptions {
  /** If true, omitted fields keep their current values instead of getting defaults. */
  readonly isPartial: boolean;
  /** The app id from the URL, which overrides the id in the JSON. */
  readonly id?: string | undefined;
  readonly onWarnings?: OnWarnings | undefined;
}

export function readApp(json: unknown, options: ReadAppOptions): AppSpec | SpecErrors {
  const { existing, isPartial } = options;
  const read = parseWithSchema<AppJson>(appRequestSchema, json);
  if (isErrorList(read)) return new SpecErrors('type', read);
  const id = options.id ?? read.id ?? existing?.id;
  if (id === undefined) return new SpecErrors('type', [{ at: ['id'], why: 'is required' }]);
  const { app, errors } = convertDeprecatedFields(read);
  const isMerged = isPartial && existing !== undefined;
  const sent = json as AppJson;
  const shared =
    sent.sharedVolumes === undefined || isDeepEqual(sent.sharedVolumes, existing?.sharedVolumes)
      ? inheritSharedVolumes(app, existing)
      : { fields: {}, warnings: [] };
  const merged = { ...(isMerged && inheritedFields(app, existing)), ...app, ...shared.fields };
  const draft = withInheritedFields(APP_FIELDS, merged, sent, existing);
  if (requestsAllAgents(app, existing)) draft.instances = 'all';
  if (app.instances === 'all') draft.autoscale = app.autoscale;
  // An app that leaves its scope loses its aliases, and one that joins a scope leaves the host network.
  if (draft.scope === undefined) draft.aliases = app.aliases;
  else draft.networks = app.networks ?? draft.networks?.filter(({ mode }) => mode !== 'host');
  const spec = completeApp(id, draft, {
    ...options,
    keepsUser: isMerged && (app.user !== '' || existing.user === undefined) && !hasDockerSemantics(existing),
    errors: [...errors, ...validateRequestedCount(app, options), ...validateScaleRequest(sent, existing)],
  });
  if (isSpecErrors(spec)) return spec;
  options.onWarnings?.([
    ...unknownKeyWarnings(withoutStatusKeys(sent), read),
    ...appWarnings(read, spec),
    ...shared.warnings,
  ]);
  return spec;
}

function isErrorList(read: AppJson | readonly FieldError[]): read is readonly FieldError[] {
  return Array.isArray(read);
}

/**
 * Returns the fields that a partial update inherits. A new `cmd` or `args` replaces both, and port definitions survive
 * only on the host network. The hidden fields and the image settings have rules of their own.
 */
function inheritedFields(given: AppJson, existing: AppSpec): AppJson {
  const { args, cmd, portDefinitions, ...others } = existing as unknown as AppJson;
  const isCommandGiven = given.cmd !== undefined || (given.args ?? []).length > 0;
  return {
    ...others,
    ...Object.fromEntries(fieldsWith(APP_FIELDS, 'hidden').map(({ name }) => [name, undefined])),
    ...{ hostUser: undefined, imageSemantics: undefined, labels: withoutImageLabels(existing.labels) },
    ...(requestsPersistentVolumes(given) && !hasPersistentVolumes(existing) ? resetStatelessSettings(existing) : {}),
    ...(isCommandGiven ? {} : { args, cmd }),
    ...(isOnHostNetwork(existing) && given.networks?.some(({ mode }) => mode !== 'host') !== true
      ? { portDefinitions }
      : {}),
  };
}

/** Clears the inherited settings that are invalid with persistent volumes, so that they get the defaults of a resident app. */
function resetStatelessSettings({ role, upgradeStrategy }: AppSpec): Partial<AppJson> {
  return {
    unreachableStrategy: undefined,
    ...(role === DEFAULT_ROLE && { role: undefined }),
    ...(upgradeStrategy.maximumOverCapacity > 0 && { upgradeStrategy: undefined }),
  };
}
