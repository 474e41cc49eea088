/**
 * Reads and writes "foreign" settings: those without a native key, which a document stores under `marathon` or
 * `metronome`. Pure.
 */

import type { AppDocument, JobDocument } from '../../../services/formats/native/document-schema.js';
import type { AppVolume, RouteSpec } from '../../../services/spec/app-spec.js';
import type { SecretDeclarations } from '../../../services/spec/common-spec.js';
import type { Parameter } from '../../../wire/gen/mesos.js';

/** An app or job document with one container. The functions that apply flags modify it in place. */
export type Workload = AppDocument | JobDocument;

interface ForeignSettings {
  readonly imageSemantics: 'docker' | 'mesos';
  readonly parameters: readonly Parameter[];
  readonly volumes: readonly AppVolume[];
  readonly networks: readonly object[];
  readonly secrets: SecretDeclarations;
  readonly routes: readonly RouteSpec[];
}

type Key = keyof ForeignSettings;
type Section = Record<string, unknown>;

export function foreignSetting<K extends Key>(document: Workload, key: K): ForeignSettings[K] | undefined {
  const section = pathOf(document, key).reduce<Section | undefined>(
    (parent, step) => parent?.[step] as never,
    document,
  );
  return section?.[key] as ForeignSettings[K] | undefined;
}

/**
 * Stores a setting under `marathon` or `metronome`. An empty or undefined value creates no enclosing section, because
 * even an empty section can change the document's meaning.
 */
export function setForeignSetting<K extends Key>(document: Workload, key: K, value: ForeignSettings[K] | undefined) {
  if (Object.keys(value ?? {}).length === 0 && foreignSetting(document, key) === undefined) return;
  let section: Section = document;
  for (const step of pathOf(document, key)) {
    section[step] ??= {};
    section = section[step] as Section;
  }
  section[key] = value;
}

function pathOf({ kind }: Workload, key: Key): readonly string[] {
  const container = kind === 'job' ? ['metronome', 'run'] : ['marathon', 'container'];
  if (key === 'parameters') return [...container, 'docker'];
  return kind === 'job' || key === 'volumes' ? container : ['marathon'];
}
