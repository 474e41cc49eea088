/** Image platforms, which use Go's names for operating systems and architectures. Pure. */

export interface Platform {
  readonly os: string;
  readonly architecture: string;
  readonly variant?: string | undefined;
}

const MAX_PLATFORMS = 32;

/** Maps alternative spellings, and architectures with a default variant, to the canonical `architecture/variant`. */
const ALIASES: ReadonlyMap<string, string> = new Map([
  ['amd64', 'amd64/v1'],
  ['x86_64', 'amd64/v1'],
  ['x86-64', 'amd64/v1'],
  ['i386', '386'],
  ['arm64', 'arm64/v8'],
  ['aarch64', 'arm64/v8'],
  ['arm', 'arm/v7'],
  ['armhf', 'arm/v7'],
  ['armel', 'arm/v6'],
]);

/** Platforms that each architecture can run, in containerd's order of preference. */
const COMPATIBLE: Readonly<Record<string, readonly string[]>> = {
  amd64: ['amd64/v1', '386'],
  arm64: ['arm64/v8', 'arm/v8', 'arm/v7', 'arm/v6', 'arm/v5'],
  arm: ['arm/v7', 'arm/v6', 'arm/v5'],
};

/** Ranks how well `offered` matches `own`. Returns 0 for the best match and undefined if incompatible. */
export function rankPlatform(offered: Platform, own: Platform): number | undefined {
  if (offered.os.toLowerCase() !== own.os) return undefined;
  const rank = (COMPATIBLE[own.architecture] ?? [own.architecture]).indexOf(canonicalArchitecture(offered));
  return rank < 0 ? undefined : rank;
}

function canonicalArchitecture({ architecture, variant }: Platform): string {
  const name = ALIASES.get(architecture.toLowerCase()) ?? architecture.toLowerCase();
  return variant ? `${name.split('/')[0]}/${variant.replace(/^v?(\d+)(\.0)?$/i, 'v$1')}` : name;
}

export function describePlatform({ architecture, os, variant }: Platform): string {
  return `${os}/${architecture}${variant ? `/${variant}` : ''}`;
}

/** Describes the platforms that an agent could have. An index also lists attestations, whose system is `unknown`. */
export function listLinuxPlatforms(platforms: readonly Platform[]): string[] {
  return [...new Set(platforms.filter(({ os }) => os === 'linux').map(describePlatform))].slice(0, MAX_PLATFORMS);
}

/** Whether a host can run an image without emulation. Both platforms are in the form of `describePlatform`. */
export function runsNatively(image: string, host: string): boolean {
  // Variants are ignored, because a host does not report its own.
  const parse = (text: string): Platform => ({ os: 'linux', architecture: text.split('/')[1] ?? '' });
  return rankPlatform(parse(image), parse(host)) !== undefined;
}
