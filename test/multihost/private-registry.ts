/** A registry with a password, which serves the images of test/images/server-images.ts. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DockerRegistry } from '../contract/images/docker-registry.js';
import { buildServerImages } from '../images/server-images.js';
import { descriptorOf, digestOf, OCI } from '../unit/images/fake-registry.js';

const AUTH = btoa('me:secret');
/** The user `me` with the password `secret`, in the format of `htpasswd -B`. */
const PASSWORDS = 'me:$2b$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW\n';

export type PrivateRegistry = Awaited<ReturnType<typeof startPrivateRegistry>>;

/** Listens on port 80, on which agents use plain HTTP. */
export async function startPrivateRegistry(directory: string, ip: string) {
  const archives = buildServerImages();
  const path = join(directory, 'passwords');
  mkdirSync(directory);
  writeFileSync(path, PASSWORDS);
  const address = `${ip}:80`;
  const auth = { htpasswd: { realm: 'test', path } };
  const registry = await DockerRegistry.start(directory, { address, auth, authorization: `Basic ${AUTH}` });
  const uploadedLayers = new Map<string, object[]>();

  /** Pushes the image with the variable BUILD, and returns its digest. */
  async function push(name: 'nginx' | 'postgres', tag: string, build = tag): Promise<string> {
    const read = (file: string) =>
      execFileSync('tar', ['-xOf', join(archives, `${name}.tar`), file], { maxBuffer: 2 ** 30 });
    const upload = async (bytes: Buffer, type: string) => {
      await registry.putBlob(name, bytes);
      return descriptorOf({ bytes, digest: digestOf(bytes) }, `${OCI}.${type}`);
    };
    const [saved] = JSON.parse(String(read('manifest.json'))) as [{ Config: string; Layers: string[] }];
    const layers =
      uploadedLayers.get(name) ?? (await Promise.all(saved.Layers.map((file) => upload(read(file), 'layer.v1.tar'))));
    uploadedLayers.set(name, layers);
    const image = JSON.parse(String(read(saved.Config)));
    image.config.Env.push(`BUILD=${build}`);
    const config = await upload(Buffer.from(JSON.stringify(image)), 'config.v1+json');
    const manifest = { schemaVersion: 2, mediaType: `${OCI}.manifest.v1+json`, config, layers };
    await registry.putManifest(name, tag, manifest);
    return digestOf(JSON.stringify(manifest));
  }

  const login = JSON.stringify({ auths: { [address]: { auth: AUTH } } });
  return { url: `http://${address}`, login, push, stop: () => registry.stop() };
}
