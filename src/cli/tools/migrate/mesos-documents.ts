/** Streams the JSON documents of a Mesos cluster, from either its endpoints or saved files. */
import { setMaxListeners } from 'node:events';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { Semaphore } from '../../../base/system/semaphore.js';
import type { Address } from '../../../net/address.js';
import { tryParseJson } from '../../../wire/json/json.js';
import type { MesosAgentSummary } from './mesos-agents.js';
import { type StreamedArrayHandlers, StreamingJsonParser } from './streaming-json.js';

export type MesosEndpointName = 'flags' | 'quota' | 'slaves' | 'state' | 'weights';

type Json = Readonly<Record<string, unknown>>;

export interface MesosDocumentSource {
  /** Display name of the source. */
  readonly source: string;
  /** The masters that the user listed. Empty for saved files. */
  readonly masters: readonly Address[];
  /** Opens a document, or resolves to undefined if it does not exist. Rejects if the source is unreachable. */
  open(name: MesosEndpointName, signal: AbortSignal): Promise<AsyncIterable<Buffer> | undefined>;
  /** Returns an agent's flags, or undefined if they are unavailable. */
  flagsOf(agent: MesosAgentSummary, signal: AbortSignal): Promise<Json | undefined>;
}

/** Document size limit. For comparison, the state of 100,000 tasks is 200 MB. */
const MAX_BYTES = 2 * 1024 ** 3;
/** Concurrency limit and total timeout for reading the agents' flags. */
const MAX_CONCURRENT_REQUESTS = 16;
const AGENTS_TIMEOUT_MS = 20_000;

/** Returns a shell command that saves the documents with curl, for masters that mesoctl cannot query. */
export function buildCurlDownloadCommand(curlFlags = ''): string {
  return `mkdir old && cd old && curl ${curlFlags}-fO 'http://MASTER:5050/{flags,state,slaves}' && mesoctl migrate check .`;
}

/** Parses a `/flags` response. Returns undefined if `text` is not one. */
export function parseFlagsResponse(text: string): Json | undefined {
  const document = tryParseJson(text);
  const flags = isRejection(document) ? undefined : (document as Json | null)?.flags;
  return typeof flags === 'object' && flags !== null ? (flags as Json) : undefined;
}

export interface ReadOptions {
  readonly signal: AbortSignal;
  /** Receives the total number of bytes read so far. */
  readonly onBytes: (size: number) => void;
}

/**
 * Streams the elements of `lists` to their handlers and returns the rest of the document, or undefined if it does not
 * exist. Rejects with PROTOCOL for invalid JSON.
 */
export async function readDocument(
  documents: MesosDocumentSource,
  name: MesosEndpointName,
  lists: StreamedArrayHandlers,
  { onBytes, signal }: ReadOptions,
): Promise<Json | undefined> {
  const body = await documents.open(name, signal);
  if (body === undefined) return undefined;
  const parts = new StreamingJsonParser(lists);
  const invalid = (why: string) =>
    new MesoError('PROTOCOL', `${documents.source}: /${name} is not a valid Mesos master response: ${why}`);
  let size = 0;
  try {
    for await (const chunk of body) {
      if (size === 0 && /^\s*</.test(chunk.toString('latin1', 0, 64))) throw invalid('received HTML instead of JSON');
      size += chunk.length;
      if (size > MAX_BYTES) throw invalid(`the response exceeds ${MAX_BYTES / 1024 ** 3} GB`);
      parts.write(chunk);
      onBytes(size);
    }
    return parts.end();
  } catch (error) {
    signal.throwIfAborted();
    if (error instanceof MesoError) throw error;
    if (error instanceof SyntaxError) throw invalid(error.message);
    throw new MesoError(
      'CONNECTION_LOST',
      `the download of /${name} from ${documents.source} was interrupted: ${getErrorMessage(error)}`,
      {
        cause: error,
      },
    );
  }
}

/** Reads the agents' flags with limited concurrency and a total timeout. Agents that do not respond are omitted. */
export async function readFlagsOfAgents(
  documents: MesosDocumentSource,
  agents: readonly MesosAgentSummary[],
  onProgress: (count: number) => void,
): Promise<ReadonlyMap<MesosAgentSummary, Json>> {
  const deadline = AbortSignal.timeout(AGENTS_TIMEOUT_MS);
  setMaxListeners(0, deadline);
  const slots = new Semaphore(MAX_CONCURRENT_REQUESTS);
  const flagsByAgent = new Map<MesosAgentSummary, Json>();
  const fetchFlags = async (agent: MesosAgentSummary) => {
    const release = await slots.take(deadline);
    try {
      const flags = await documents.flagsOf(agent, deadline);
      if (flags !== undefined) onProgress(flagsByAgent.set(agent, flags).size);
    } finally {
      release();
    }
  };
  await Promise.allSettled(agents.map(fetchFlags));
  return flagsByAgent;
}
