/** Formats secrets and the apps and jobs that use them, as the JSON of docs/schemas/secret-*.json. Pure. */
import type { SecretUse } from '../../services/api/reports.js';
import type { SecretInfo, SecretVersion } from '../../wire/gen/mesoctl-secrets.js';

/** Returns the record of a secret. `uses` is undefined if the scheduler could not be queried. */
export function secretToJson(
  { name, roles = [], version, versions = [] }: SecretInfo,
  uses: readonly SecretUse[] | undefined,
) {
  return { name, version, roles, versions: versions.map(versionToJson), used_by: uses?.map(useToJson) ?? null };
}

function versionToJson({ created_at, created_by, from_version, lost, version }: SecretVersion) {
  return {
    version,
    created_at: new Date(created_at * 1000).toISOString(),
    created_by: created_by ?? null,
    from_version: from_version ?? null,
    lost: lost ?? false,
  };
}

function useToJson({ id, kind, onChange, role, running, update }: SecretUse) {
  return { kind, id, role, on_change: onChange, running, update: update?.state ?? null };
}
