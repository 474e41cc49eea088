/** Releases of mesoctl by their versions (semver.org): `0.2.0`, `0.2.0-rc.1`, and with the commit of a build `0.2.0+abc1234`. */

/** Its agents do not tell their release, and its masters not to each other. */
export const FIRST_RELEASE = '0.1.0';

const VERSION = /^(\d+\.\d+\.\d+)(?:-([0-9A-Za-z-]+(?:\.[0-9A-Za-z-]+)*))?(?:\+[0-9A-Za-z-]+(?:\.[0-9A-Za-z-]+)*)?$/;
const NUMBER = /^\d+$/;

export function isVersion(text: string): boolean {
  return VERSION.test(text);
}

/** Below 0: `left` is older. 0: the same, or builds that differ behind the `+` alone. What is no version is older than all. */
export function compareVersions(left: string, right: string): number {
  const [, leftNumbers = '', leftPreview] = VERSION.exec(left) ?? [];
  const [, rightNumbers = '', rightPreview] = VERSION.exec(right) ?? [];
  if (leftNumbers === '' || rightNumbers === '') return leftNumbers.length - rightNumbers.length;
  const order = compareParts(leftNumbers, rightNumbers);
  if (order !== 0 || leftPreview === rightPreview) return order;
  if (leftPreview === undefined) return 1;
  return rightPreview === undefined ? -1 : compareParts(leftPreview, rightPreview);
}

/** `wanted` without a commit means any build of it. */
export function isBuildOf(version: string, wanted: string): boolean {
  return version === wanted || version.startsWith(`${wanted}+`);
}

function compareParts(left: string, right: string): number {
  const [leftParts, rightParts] = [left.split('.'), right.split('.')];
  for (const [index, part] of leftParts.entries()) {
    const other = rightParts[index];
    const order = other === undefined ? 1 : comparePart(part, other);
    if (order !== 0) return order;
  }
  return leftParts.length - rightParts.length;
}

/** Numbers by their value, and before all words. */
function comparePart(left: string, right: string): number {
  const [isLeftNumber, isRightNumber] = [NUMBER.test(left), NUMBER.test(right)];
  if (isLeftNumber && isRightNumber) return Math.sign(Number(BigInt(left) - BigInt(right)));
  if (isLeftNumber !== isRightNumber) return isLeftNumber ? -1 : 1;
  return Number(left > right) - Number(left < right);
}
