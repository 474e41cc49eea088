// A registry on 127.0.0.1:5000 that serves one image under any name. The argument is the tar file of the image's only layer.
// An optional second argument, USER:PASSWORD, makes the image private.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';

const blobs = new Map();

function addBlob(kind, data) {
  const digest = `sha256:${createHash('sha256').update(data).digest('hex')}`;
  blobs.set(digest, data);
  return { mediaType: `application/vnd.oci.image.${kind}`, digest, size: data.length };
}

const layer = addBlob('layer.v1.tar', readFileSync(process.argv[2]));
const architecture = process.arch === 'x64' ? 'amd64' : process.arch;
const rootfs = { type: 'layers', diff_ids: [layer.digest] };
const config = addBlob('config.v1+json', JSON.stringify({ architecture, os: 'linux', config: {}, rootfs }));
const mediaType = 'application/vnd.oci.image.manifest.v1+json';
const manifest = JSON.stringify({ schemaVersion: 2, mediaType, config, layers: [layer] });

createServer((request, response) => {
  if (process.argv[3] !== undefined && request.headers.authorization !== `Basic ${btoa(process.argv[3])}`) {
    response.writeHead(401, { 'www-authenticate': 'Basic realm="test"', 'content-type': 'application/json' });
    response.end(JSON.stringify({ errors: [{ code: 'UNAUTHORIZED', message: 'authentication required' }] }));
    return;
  }
  const blob = blobs.get(request.url.split('/').at(-1));
  response.setHeader('Content-Type', blob === undefined ? mediaType : 'application/octet-stream');
  response.end(blob ?? manifest);
}).listen(5000, '127.0.0.1', () => process.stdout.write('ready\n'));
