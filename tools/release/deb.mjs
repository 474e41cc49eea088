// Builds the Debian package: the program and Node in /usr/lib/mesoctl, and the dpkg and systemd files of packaging/ in
// their standard locations.
import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, statSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { ARCHITECTURES } from './architectures.mjs';
import { copyWithNode } from './parts.mjs';
import { copy, listFiles, normalizeTree, root, run, write } from './shell.mjs';

const DOC = 'usr/share/doc/mesoctl';
/** Where each file of packaging/ goes. */
const PLACES = {
  'systemd/mesoctl-agent.service': 'usr/lib/systemd/system/mesoctl-agent.service',
  'systemd/mesoctl-agent-shutdown.service': 'usr/lib/systemd/system/mesoctl-agent-shutdown.service',
  'systemd/mesoctl-ingress.service': 'usr/lib/systemd/system/mesoctl-ingress.service',
  'systemd/mesoctl-master.service': 'usr/lib/systemd/system/mesoctl-master.service',
  'systemd/system-slice.conf': 'usr/lib/systemd/system/system.slice.d/10-mesoctl.conf',
  'systemd/sysusers.conf': 'usr/lib/sysusers.d/mesoctl.conf',
  default: 'etc/default',
  'debian/copyright': `${DOC}/copyright`,
  'debian/lintian-overrides': 'usr/share/lintian/overrides/mesoctl',
  'debian/postinst': 'DEBIAN/postinst',
  'debian/prerm': 'DEBIAN/prerm',
  'debian/postrm': 'DEBIAN/postrm',
};
const COMPLETIONS = {
  bash: 'usr/share/bash-completion/completions/mesoctl',
  zsh: 'usr/share/zsh/vendor-completions/_mesoctl',
  fish: 'usr/share/fish/vendor_completions.d/mesoctl.fish',
};

function writePacked(path, content) {
  write(`${path}.gz`, gzipSync(content, { level: 9 }));
}

function addManual(tree, { debianVersion, maintainer, unixSeconds }, documents) {
  copy(documents, join(tree, DOC));
  for (const page of readdirSync(join(root, 'man')))
    writePacked(join(tree, `usr/share/man/man${page.at(-1)}`, page), readFileSync(join(root, 'man', page)));
  const date = new Date(unixSeconds * 1000).toUTCString().replace('GMT', '+0000');
  const entry = [
    `mesoctl (${debianVersion}) unstable; urgency=medium`,
    '  * See CHANGELOG.md.',
    ` -- ${maintainer}  ${date}\n`,
  ];
  writePacked(join(tree, DOC, 'changelog'), entry.join('\n\n'));
}

function addControl(tree, { debianVersion, maintainer }, architecture) {
  const files = listFiles(tree).filter((name) => !name.startsWith('DEBIAN/'));
  const values = {
    VERSION: debianVersion,
    ARCHITECTURE: architecture,
    MAINTAINER: maintainer,
    KILOBYTES: files.reduce((sum, name) => sum + Math.ceil(statSync(join(tree, name)).size / 1024), 0),
  };
  const control = readFileSync(join(root, 'packaging/debian/control'), 'utf8');
  write(
    join(tree, 'DEBIAN/control'),
    control.replace(/@([A-Z]+)@/g, (_, name) => values[name]),
  );
  const settings = files.filter((name) => name.startsWith('etc/'));
  write(join(tree, 'DEBIAN/conffiles'), settings.map((name) => `/${name}\n`).join(''));
  const sumOf = (name) =>
    createHash('md5')
      .update(readFileSync(join(tree, name)))
      .digest('hex');
  const sums = files.filter((name) => !settings.includes(name)).map((name) => `${sumOf(name)}  ${name}\n`);
  write(join(tree, 'DEBIAN/md5sums'), sums.join(''));
}

export async function makeDeb(job, parts, architecture) {
  const { debian } = ARCHITECTURES[architecture];
  const tree = join(job.scratch, `deb-${architecture}`);
  copyWithNode(parts, architecture, join(tree, 'usr/lib/mesoctl'));
  for (const name of ['usr/bin', 'etc/mesoctl']) mkdirSync(join(tree, name), { recursive: true });
  symlinkSync('../lib/mesoctl/bin/mesoctl', join(tree, 'usr/bin/mesoctl'));
  for (const [from, to] of Object.entries(PLACES)) copy(join(root, 'packaging', from), join(tree, to));
  for (const [shell, place] of Object.entries(COMPLETIONS))
    write(join(tree, place), `${await run(process.execPath, [join(root, 'bin/run.js'), 'completion', shell])}\n`);
  addManual(tree, job, parts.documents);
  addControl(tree, job, debian);
  normalizeTree(tree, job.unixSeconds);
  const compression = job.isQuick ? ['-Zzstd', '-z1'] : ['-Zxz', '-z6'];
  const file = join(job.out, `mesoctl_${job.debianVersion}_${debian}.deb`);
  const env = { SOURCE_DATE_EPOCH: String(job.unixSeconds) };
  await run('dpkg-deb', ['--root-owner-group', ...compression, '--build', tree, file], { env });
}
