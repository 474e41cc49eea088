/** Caches what the test plugin loads, and the conformance suite that checks the plugin. */
import { join } from 'node:path';
import { execa } from 'execa';
import { TEST_CACHE } from '../harness/conda.js';

const SPEC = 'v1.11.0';
const GRPC = '1.14.7';
const LOADER = '0.8.1';
const SANITY = 'v5.7.0';

/** The directory with csi.proto and the node_modules of the gRPC server. */
export const PLUGIN_LIBRARIES = join(TEST_CACHE, `csi-${SPEC}-grpc-js-${GRPC}-proto-loader-${LOADER}`);
export const CSI_SANITY = join(TEST_CACHE, `csi-sanity-${SANITY}`, 'csi-sanity');

const INSTALL_LIBRARIES = `spec=github.com/container-storage-interface/spec@${SPEC}
go mod download $spec
cp "$(go env GOMODCACHE)/$spec/csi.proto" .
npm install --prefix . --ignore-scripts --no-audit --no-fund @grpc/grpc-js@${GRPC} @grpc/proto-loader@${LOADER}`;

/** Optimization and debug information would only lengthen the build. */
const INSTALL_SANITY = `GOBIN=$PWD go install -gcflags='all=-N -l -dwarf=false' -ldflags=-w \\
  github.com/kubernetes-csi/csi-test/v5/cmd/csi-sanity@${SANITY}`;

/** Runs a script in an empty directory. The marker is written last, so an interrupted installation is repeated. */
async function installOnce(directory: string, script: string): Promise<void> {
  const once = `[ ! -e "$1/.installed" ] || exit 0\nrm -rf "$1"\nmkdir "$1"\ncd "$1"\n${script}\ntouch .installed`;
  await execa('flock', [`${directory}.lock`, 'sh', '-ec', once, 'sh', directory], { env: { CGO_ENABLED: '0' } });
}

export async function install(): Promise<void> {
  await installOnce(PLUGIN_LIBRARIES, INSTALL_LIBRARIES);
  await installOnce(join(CSI_SANITY, '..'), INSTALL_SANITY);
}
