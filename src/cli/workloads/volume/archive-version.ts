/** Carries the version of a volume's data, the time of its last write and its member's index in a comment at the start of its export. */

import { ByteReader } from '../../../runtime/archive/byte-reader.js';
import { decompress, detectCompression } from '../../../runtime/archive/compression.js';
import { parseTarHeader, TAR_BLOCK_BYTES } from '../../../runtime/archive/tar-header.js';
import { encodeTarComment } from '../../../runtime/archive/tar-writer.js';
import { readWrittenAt } from '../../../services/records/copies.js';
import { parseMemberIndex } from '../../../services/spec/members.js';
import type { ArchiveOrigin } from '../../../views/operations/volumes/newer-copies.js';
import { type ArchivedVersion, readArchivedVersion } from '../../../wire/volume-transfer.js';

/** Exceeds the largest block of bzip2, which yields no data until a block is complete. */
const HEAD_BYTES = 1024 ** 2;

export async function* withVersion(
  archive: AsyncIterable<Buffer>,
  version: ArchivedVersion | undefined,
  writtenAt?: number,
  memberIndex?: number,
) {
  const json = JSON.stringify({ ...version, writtenAt, memberIndex });
  let comment =
    (version ?? writtenAt ?? memberIndex) === undefined ? undefined : encodeTarComment(`mesoctl-data ${json}`);
  for await (const chunk of archive) {
    yield comment === undefined ? chunk : Buffer.concat([comment, chunk]);
    comment = undefined;
  }
}

/** Passes a possibly compressed archive through as `chunks`. Afterwards, `readOrigin` returns what its comment says. */
export function watchVersion(archive: AsyncIterable<Buffer>) {
  let head = Buffer.alloc(0);
  async function* pass() {
    for await (const chunk of archive) {
      if (head.length < HEAD_BYTES) head = Buffer.concat([head, chunk]);
      yield chunk;
    }
  }
  // Small chunks let the decompressor deliver the comment before it finds that the rest is missing.
  async function* replay() {
    for (let at = 0; at < head.length; at += TAR_BLOCK_BYTES) yield head.subarray(at, at + TAR_BLOCK_BYTES);
  }
  return {
    chunks: pass(),
    readOrigin: async (): Promise<ArchiveOrigin> => {
      const json = await readComment(decompress(replay(), detectCompression(head))).catch(() => undefined);
      const memberIndex = parseMemberIndex((json as ArchiveOrigin | undefined)?.memberIndex);
      return { version: readArchivedVersion(json), writtenAt: readWrittenAt(json), memberIndex };
    },
  };
}

/** Lets `peekOrigin` read the start of an archive ahead of the upload. `chunks` is the whole archive, whether or not it did. */
export function readAhead(archive: AsyncIterable<Buffer>) {
  const { chunks: rest, readOrigin } = watchVersion(archive);
  const head: Buffer[] = [];
  async function* replay() {
    yield* head.splice(0);
    yield* rest;
  }
  return {
    chunks: replay(),
    peekOrigin: async (): Promise<ArchiveOrigin> => {
      for (let bytes = 0; bytes < HEAD_BYTES;) {
        const next = await rest.next();
        if (next.done) break;
        head.push(next.value);
        bytes += next.value.length;
      }
      return readOrigin();
    },
  };
}

async function readComment(head: AsyncIterable<Buffer>): Promise<unknown> {
  const reader = new ByteReader(head);
  try {
    if (parseTarHeader(await reader.require(TAR_BLOCK_BYTES))?.type !== 'g') return undefined;
    const json = /^\d+ comment=mesoctl-data (.+)\n/.exec((await reader.require(TAR_BLOCK_BYTES)).toString())?.[1];
    return json && JSON.parse(json);
  } finally {
    await reader.close();
  }
}
