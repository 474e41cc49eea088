/** The routes that transfer blobs: uploads by clients, copies between masters, and the registry API from which agents pull. */
import { unescape as percentDecode } from 'node:querystring';
import { createGunzip } from 'node:zlib';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { isRejection, reject } from '../../../base/rejection.js';
import { PUBLIC_ACCESS, requiresAction } from '../../../http/auth/access.js';
import type { Exchange } from '../../../http/exchange.js';
import type { Router } from '../../../http/router.js';
import { isDigest } from '../../../runtime/provision/reference.js';
import { matchesRolePattern } from '../../../security/rules/matching.js';
import {
  CLUSTER_MANIFEST_TYPE,
  formatClusterManifest,
  LAYER_UPLOAD_PATH,
  PULL_ROLES_HEADER,
  parseClusterImageName,
} from '../../../wire/cluster-images.js';
import { blobsOf, imageIdOf } from '../images/image-records.js';
import { REPLICAS_PATH, type ReplicaRequest, TRANSFER_STALL_MS } from '../images/replication.js';
import type { MasterHandlerContext } from './handler-context.js';
import { requireLeader } from './leader-only.js';
import { requireMasterCaller } from './master-routes.js';

const REGISTRY_PATH = /^\/v2\/(.+)\/(manifests|blobs)\/([^/]+)$/;
const CHUNK_BYTES = 256 * 1024;

export function addImageRoutes(router: Router, context: MasterHandlerContext): void {
  router.add(LAYER_UPLOAD_PATH, {
    methods: ['PUT'],
    access: { realm: 'extension', permission: requiresAction('change_secrets') },
    handle: (exchange) => (requireLeader(context, exchange) ? receiveLayer(context, exchange) : undefined),
  });
  router.add(REPLICAS_PATH, {
    methods: ['GET', 'POST'],
    access: PUBLIC_ACCESS,
    handle: (exchange) => serveMaster(context, exchange),
  });
  router.add('/v2', {
    methods: ['GET'],
    access: { realm: 'agents', permission: 'own' },
    handle: (exchange) => serveAgent(context, exchange),
  });
}

async function receiveLayer({ images }: MasterHandlerContext, exchange: Exchange): Promise<void> {
  const name = parseClusterImageName(exchange.path.slice(LAYER_UPLOAD_PATH.length + 1));
  if (isRejection(name)) return exchange.reject(name);
  const failed = `cannot upload layer ${imageIdOf(name)}`;
  try {
    if (await images.upload(imageIdOf(name), exchange.caller, () => gunzipBody(exchange)))
      exchange.send({ status: 200 });
    else exchange.reject(reject('not-found', `${failed}: no push of yours has reserved it. Push the image again`));
  } catch (error) {
    const isCorrupt = /^(BAD_INPUT$|Z_)/.test((error as NodeJS.ErrnoException).code ?? '');
    const message = `${failed}: ${getErrorMessage(error)}`;
    exchange.reject(
      isCorrupt ? reject('invalid', `${message}. Create the archive again`) : reject('conflict', message),
    );
  }
}

async function* gunzipBody(exchange: Exchange): AsyncGenerator<Buffer> {
  const gunzip = createGunzip({ chunkSize: CHUNK_BYTES });
  const interrupt = () => gunzip.destroy(new MesoError('CONNECTION_LOST', 'the upload was interrupted'));
  if (exchange.isClosed) interrupt();
  const stall = setTimeout(interrupt, TRANSFER_STALL_MS);
  const stop = new AbortController();
  void exchange
    .streamBody((chunk) => new Promise((resolve) => gunzip.write(chunk, () => resolve())), stop.signal)
    .then((outcome) => (outcome === 'ended' ? gunzip.end() : interrupt()));
  try {
    for await (const chunk of gunzip as AsyncIterable<Buffer>) {
      yield chunk;
      stall.refresh();
    }
  } finally {
    clearTimeout(stall);
    stop.abort();
  }
}

async function serveMaster(context: MasterHandlerContext, exchange: Exchange): Promise<void> {
  if (!requireMasterCaller(context, exchange, 'copy image layers')) return;
  if (exchange.method !== 'POST') {
    const isSent = await sendBlob(context, exchange, exchange.path.slice(REPLICAS_PATH.length + 1));
    return isSent ? undefined : exchange.reject(reject('not-found', 'this master does not have the blob'));
  }
  const body = await exchange.readBody();
  if (isRejection(body)) return exchange.reject(body);
  const request = parseReplicaRequest(body.toString());
  if (request === undefined)
    return exchange.reject(reject('invalid', 'Cannot copy image layers: expected a list of blobs'));
  exchange.sendJson(JSON.stringify(await context.images.replication.answer(request)));
}

function parseReplicaRequest(text: string): ReplicaRequest | undefined {
  try {
    const request = JSON.parse(text) as ReplicaRequest;
    return request.blobs.every(({ digest, size }) => isDigest(digest) && Number.isSafeInteger(size))
      ? request
      : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Serves a manifest or blob to an agent. A follower redirects requests for tags and for missing content to the leader,
 * because its records may be stale.
 */
async function serveAgent(context: MasterHandlerContext, exchange: Exchange): Promise<void> {
  const { catalog } = context.images;
  const [, repository = '', kind, version = ''] = REGISTRY_PATH.exec(exchange.path) ?? [];
  if (kind === undefined)
    return exchange.rejectPath('This port serves only the manifests and blobs of images below /v2');
  if (!isDigest(version) && !requireLeader(context, exchange)) return;
  const isAllowed = mayPull(exchange.header(PULL_ROLES_HEADER), catalog.repository(repository).roles);
  const image = catalog.find(`${repository}${isDigest(version) ? '@' : ':'}${version}`);
  if (isAllowed && kind === 'manifests' && image !== undefined)
    return exchange.send({
      status: 200,
      contentType: CLUSTER_MANIFEST_TYPE,
      headers: { 'Docker-Content-Digest': image.digest },
      body: formatClusterManifest(blobsOf(image)),
    });
  const isCommitted =
    isAllowed && kind === 'blobs' && catalog.blobs.get(version)?.repositories.has(repository) === true;
  if ((isCommitted && (await sendBlob(context, exchange, version))) || !requireLeader(context, exchange)) return;
  const message = isCommitted ? 'its layers are lost: push or build the image again' : 'no such image for this role';
  const errors = [{ code: kind === 'blobs' ? 'BLOB_UNKNOWN' : 'MANIFEST_UNKNOWN', message }];
  exchange.send({ status: isCommitted ? 410 : 404, contentType: 'application/json', body: JSON.stringify({ errors }) });
}

/**
 * Whether one of the roles in `header` matches an owner of the repository. A missing or empty header is allowed: it
 * means that the agent pulls for an operator who is not restricted to roles.
 */
function mayPull(header: string | undefined, owners: readonly string[]): boolean {
  const overlaps = (role: string) =>
    owners.some((one) => matchesRolePattern(one, role) || matchesRolePattern(role, one));
  return !header || header.split(',').some((role) => overlaps(percentDecode(role)));
}

/** Sends a blob, or resumes it for `Range: bytes=N-`. Returns false, without responding, if the blob is missing. */
async function sendBlob({ images }: MasterHandlerContext, exchange: Exchange, digest: string): Promise<boolean> {
  const file = await images.blobs.open(digest);
  if (file === undefined) return false;
  const { size } = await file.stat();
  const offset = Number(/^bytes=(\d+)-$/.exec(exchange.header('range') ?? '')?.[1]);
  const start = offset < size ? offset : 0;
  const range = start > 0 && { 'Content-Range': `bytes ${start}-${size - 1}/${size}` };
  const headers = { 'Content-Type': 'application/octet-stream', 'Content-Length': size - start, ...range };
  const body = file.createReadStream({ start: exchange.method === 'HEAD' ? size : start, highWaterMark: CHUNK_BYTES });
  body.once('close', () => void images.verifyServed(digest));
  exchange.relay(range ? 206 : 200, headers, body);
  return true;
}
