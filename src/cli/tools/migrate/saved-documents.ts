/** Reads saved documents of a Mesos cluster that cannot be queried directly. */
import { createReadStream, existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { TextDecoder } from 'node:util';
import { MesoError } from '../../../base/error.js';
import { readTextFileSync } from '../../../base/system/read-text.js';
import type { Address } from '../../../net/address.js';
import type { MesosAgentSummary } from './mesos-agents.js';
import {
  buildCurlDownloadCommand,
  type MesosDocumentSource,
  type MesosEndpointName,
  parseFlagsResponse,
} from './mesos-documents.js';

/**
 * Documents in files named as by `curl -O`, optionally with `.json`. Agent flags are in `agents/`, named by hostname or
 * address.
 */
export class SavedDocuments implements MesosDocumentSource {
  readonly masters: readonly Address[] = [];
  readonly #isFile: boolean;

  constructor(readonly source: string) {
    this.#isFile = statSync(source).isFile();
  }

  open(name: MesosEndpointName): Promise<AsyncIterable<Buffer> | undefined> {
    if (this.#isFile) return Promise.resolve(name === 'state' ? utf8Of(createReadStream(this.source)) : undefined);
    const path = this.#find(name);
    if (path === undefined && name === 'state')
      return Promise.reject(
        new MesoError('NOT_FOUND', `${this.source} has no file "state"`, { suggestions: [buildCurlDownloadCommand()] }),
      );
    return Promise.resolve(path === undefined ? undefined : utf8Of(createReadStream(path)));
  }

  flagsOf({ address, hostname }: MesosAgentSummary): ReturnType<MesosDocumentSource['flagsOf']> {
    const path = this.#find(`agents/${hostname}`) ?? (address && this.#find(`agents/${address.host}`));
    return Promise.resolve(path === undefined ? undefined : parseFlagsResponse(readTextFileSync(path)));
  }

  #find(name: string): string | undefined {
    if (this.#isFile || name.includes('..')) return undefined;
    return [name, `${name}.json`].map((one) => join(this.source, one)).find((path) => existsSync(path));
  }
}

/** Converts a stream to plain UTF-8. Windows shells save UTF-16 with a byte order mark. */
async function* utf8Of(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let decoder: TextDecoder | undefined;
  let isFirst = true;
  for await (const chunk of chunks) {
    if (isFirst) decoder = decoderFor(chunk.subarray(0, 3).toString('hex'));
    isFirst = false;
    yield decoder === undefined ? chunk : Buffer.from(decoder.decode(chunk, { stream: true }));
  }
}

/** Returns a decoder that strips the byte order mark in `start` (hex), or undefined if there is no mark. */
function decoderFor(start: string): TextDecoder | undefined {
  if (start.startsWith('fffe')) return new TextDecoder('utf-16le');
  if (start.startsWith('feff')) return new TextDecoder('utf-16be');
  return start === 'efbbbf' ? new TextDecoder() : undefined;
}
