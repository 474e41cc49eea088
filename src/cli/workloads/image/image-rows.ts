/** Formats the images of agents as table rows and as JSON records (docs/schemas/image-list.json). */
import { formatAgeSince, formatBytes, shortImageName } from '../../../base/text/format.js';
import { shortDigest } from '../../../services/api/messages/image-messages.js';
import { type Column, textColumn } from '../../../views/fields/field.js';
import { toJsonTimestamp } from '../../../views/fields/json.js';
import type { Severity } from '../../../views/fields/rows.js';
import type * as extension from '../../../wire/gen/mesoctl-agent.js';
import { type AgentCallResult, agentHostnameOrId } from './call-agents.js';

export interface ImageRow {
  readonly agentId: string;
  readonly agent: string;
  readonly image: extension.Image;
  readonly severity: Severity;
}

export interface ImageJson {
  readonly agent_id: string;
  readonly hostname: string;
  readonly digest: string;
  readonly names: readonly string[];
  readonly size_bytes: number;
  readonly created: string | null;
  readonly last_used: string | null;
  readonly containers: readonly string[];
}

export const IMAGE_COLUMNS: readonly Column<ImageRow>[] = [
  textColumn(
    'image',
    1,
    ({ image }, { isTerminal }) => (isTerminal ? shortImageName(imageDisplayName(image)) : imageDisplayName(image)),
    { isFlexible: true, width: 12 },
  ),
  textColumn('agent', 1, ({ agent }) => agent, { width: 8, maxWidth: 32 }),
  textColumn('size', 2, ({ image }) => formatBytes(Number(image.size)), { align: 'right', width: 5 }),
  textColumn('containers', 3, ({ image }) => String(image.container_ids?.length ?? 0), { align: 'right' }),
  textColumn('used', 4, ({ image }, { now }) => formatAgeSince(image.last_used_at, now), { align: 'right' }),
  textColumn('created', 5, ({ image }, { now }) => formatAgeSince(image.created_at, now), { align: 'right' }),
  textColumn('digest', 6, ({ image }) => shortDigest(image.digest), { width: 12 }),
];

/** Returns one row per agent and image, sorted by image name within each agent. */
export function imageRows(results: readonly AgentCallResult[]): readonly ImageRow[] {
  return results.flatMap(({ agent, response: { images = [] } }) =>
    [...images]
      .sort((a, b) => (imageDisplayName(a) < imageDisplayName(b) ? -1 : 1))
      .map(
        (image): ImageRow => ({
          agentId: agent.agent_id.value,
          agent: agentHostnameOrId(agent),
          image,
          severity: 'normal',
        }),
      ),
  );
}

export function imagesToJson(rows: readonly ImageRow[]): readonly ImageJson[] {
  return rows.map(({ agent, agentId, image }) => ({
    agent_id: agentId,
    hostname: agent,
    digest: image.digest,
    names: image.names ?? [],
    size_bytes: Number(image.size),
    created: toJsonTimestamp(image.created_at),
    last_used: toJsonTimestamp(image.last_used_at),
    containers: (image.container_ids ?? []).map(({ value }) => value),
  }));
}

/** Returns the image's names, or its digest if all its tags have moved to other images. */
export function imageDisplayName({ digest, names = [] }: extension.Image): string {
  return names.length === 0 ? digest : names.join(', ');
}
