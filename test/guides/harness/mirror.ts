/** Serves the stand-in images under Docker Hub's host name, so that agents print what they print with the real one. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import {
  createReadStream,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
} from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { digestOf } from '../../contract/images/saved-image.js';
import { listStandInArchives, standInArchive } from './stand-ins.js';

export const HUB_HOST = 'registry-1.docker.io';
const MEDIA_TYPE = 'application/vnd.oci.image';
/** Guides use such a tag to show what happens when an image does not exist. */
const MISSING_TAG = /nope|typo|missing|nonexistent|99/;

/** The `docker save` archives of images that the mirror serves in addition to the stand-ins, by `NAME` or `NAME:TAG`. */
export type ExtraImages = ReadonlyMap<string, string>;

/** Starts the mirror on port 443 of `ip`. `certsDir` becomes a directory for an agent's `--docker-certs-dir`. */
export async function startMirror(ip: string, certsDir: string, extraImages: ExtraImages): Promise<{ stop(): void }> {
  const [key, cert] = [join(certsDir, 'key.pem'), join(certsDir, HUB_HOST, 'ca.crt')];
  mkdirSync(join(certsDir, HUB_HOST), { recursive: true });
  const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=${HUB_HOST} -addext subjectAltName=DNS:${HUB_HOST}`;
  execFileSync('openssl', [...request.split(' '), '-keyout', key, '-out', cert], { stdio: 'ignore' });
  // Building or extracting a large image during a request would exceed the client's timeout.
  for (const archive of [...extraImages.values(), ...listStandInArchives()]) extract(archive);
  const blobs = new Map<string, string>();
  const server = createServer({ key: readFileSync(key), cert: readFileSync(cert) }, (req, res) =>
    serve(extraImages, blobs, req, res),
  );
  await once(server.listen(443, ip), 'listening');
  return { stop: () => server.close().closeAllConnections() };
}

/** `blobs` has the path of each blob that a manifest has named so far, and the archive of each manifest, by digest. */
function serve(
  extraImages: ExtraImages,
  blobs: Map<string, string>,
  { url = '' }: IncomingMessage,
  response: ServerResponse,
): void {
  const [, image = '', kind, reference = ''] = /^\/v2\/(?:library\/)?(.+)\/(manifests|blobs)\/(.+)$/.exec(url) ?? [];
  const [blob, served] = kind === 'blobs' ? [blobs.get(reference)] : [undefined, blobs.get(reference)];
  const isKnownTag = kind === 'manifests' && (reference.startsWith('sha256:') || !MISSING_TAG.test(reference));
  const archive = isKnownTag
    ? (served ?? extraImages.get(`${image}:${reference}`) ?? extraImages.get(image) ?? standInArchive(image))
    : undefined;
  if (url === '/v2/') response.end('{}');
  else if (blob !== undefined)
    createReadStream(blob).pipe(response.writeHead(200, { 'content-length': statSync(blob).size }));
  else if (archive !== undefined) {
    const manifest = manifestOf(extract(archive), blobs);
    blobs.set(digestOf(manifest), archive);
    const headers = { 'content-type': `${MEDIA_TYPE}.manifest.v1+json`, 'docker-content-digest': digestOf(manifest) };
    response.writeHead(200, { ...headers, 'content-length': manifest.length }).end(manifest);
  } else {
    const errors = [{ code: 'MANIFEST_UNKNOWN', message: 'manifest unknown' }];
    response.writeHead(404, { 'content-type': 'application/json' }).end(JSON.stringify({ errors }));
  }
}

function manifestOf(dir: string, blobs: Map<string, string>): Buffer {
  const [{ Config, Layers }] = JSON.parse(readFileSync(join(dir, 'manifest.json'), 'utf8'));
  // The name of each file of the archive begins with its digest.
  const describe = (name: string, type: string) => {
    const [digest, path] = [`sha256:${name.slice(0, 64)}`, join(dir, name)];
    blobs.set(digest, path);
    return { mediaType: `${MEDIA_TYPE}.${type}`, digest, size: statSync(path).size };
  };
  const layers = Layers.map((name: string) => describe(name, 'layer.v1.tar'));
  const mediaType = `${MEDIA_TYPE}.manifest.v1+json`;
  return Buffer.from(
    JSON.stringify({ schemaVersion: 2, mediaType, config: describe(Config, 'config.v1+json'), layers }),
  );
}

/** Extracts an archive next to itself, once for all concurrent tests, and returns the directory. */
function extract(archive: string): string {
  const dir = `${archive}.d`;
  if (existsSync(dir)) return dir;
  const staging = mkdtempSync(`${dir}.`);
  try {
    execFileSync('tar', ['-xf', archive, '-C', staging]);
    renameSync(staging, dir);
  } catch (error) {
    if (!existsSync(dir)) throw error;
  } finally {
    rmSync(staging, { recursive: true, force: true });
  }
  return dir;
}
