/** Finds the services whose file had another meaning in 0.2.0, in ways that no error reveals. Pure. */
import { groupBy } from '../base/group-by.js';
import { valueAt } from '../services/formats/native/draft-builder.js';
import { EXTENSION_KEY, type Json } from './compose-schema.js';
import { EARLIER_RULES_SETTING } from './deploy-rules.js';
import type { Project } from './project.js';

const EFFECTS = {
  volume: 'all instances share one named volume',
  restart: 'a service without "restart: always" stays stopped after exit status 0',
  order: '"depends_on" without "condition: service_healthy" waits for no health check',
};

export interface ChangedRule {
  /** The key in the document's `services`. */
  readonly service: string;
  readonly rule: keyof typeof EFFECTS;
}

export function findChangedRules({ services }: Project, document: Json): readonly ChangedRule[] {
  return services.flatMap(({ dependencies, key, keys, kind }) => {
    const own = (...at: string[]) => valueAt(document, ['services', key, ...at]);
    const isShared = (path: string) => {
      const volume = valueAt(document, ['volumes', String(own('volumes', path, 'name'))]);
      return volume !== undefined && valueAt(volume, ['per_instance']) !== true;
    };
    const named = (keys.volumes ?? []).filter(({ source, type }) => type === 'volume' && source !== '');
    const rules = [
      kind === 'app' && named.some(({ target }) => isShared(target.replace(/\/+$/, ''))) && 'volume',
      kind === 'app' &&
        (own('restart') ?? 'always') !== 'always' &&
        keys[EXTENSION_KEY]?.restart === undefined &&
        'restart',
      dependencies.some((other) => own('needs', other.key) === 'started') && 'order',
    ] as const;
    return rules.flatMap((rule) => (rule ? { service: key, rule } : []));
  });
}

export function describeChangedRules(changed: readonly ChangedRule[]): string {
  const effects = Array.from(
    groupBy(changed, ({ rule }) => rule),
    ([rule, all]) => `${EFFECTS[rule]} (${all.map(({ service }) => service).join(', ')})`,
  );
  return `unlike in mesoctl 0.2.0, ${effects.join('; ')}. For the earlier rules, set ${EARLIER_RULES_SETTING}`;
}
