/**
 * Parses and compares mesoctl versions (semver.org): `0.2.0`, `0.2.0-rc.1`, or `0.2.0+abc1234` with the build's commit.
 */

/** The oldest release. Its agents do not report their version, and its masters do not report theirs to peers. */
export const FIRST_RELEASE = '0.1.0';

const VERSION = /^(\d+\.\d+\.\d+)(?:-([0-9A-Za-z-]+(?:\.[0-9A-Za-z-]+)*))?(?:\+[0-9A-Za-z-]+(?:\.[0-9A-Za-z-]+)*)?$/;
const NUMBER = /^\d+$/;

export function isVersion(text: string): boolean {
  return VERSION.test(text);
}

/**
 * Compares two versions; the result is negative if `left` is older. Build metadata after `+` is ignored. Invalid
 * versions sort first.
 */
export function compareVersions(left: string, right: string): number {
  const [, leftNumbers = '', leftPreview] = VERSION.exec(left) ?? [];
  const [, rightNumbers = '', rightPreview] = VERSION.exec(right) ?? [];
  if (leftNumbers === '' || rightNumbers === '') return leftNumbers.length - rightNumbers.length;
  const order = compareParts(leftNumbers, rightNumbers);
  if (order !== 0 || leftPreview === rightPreview) return order;
  if (leftPreview === undefined) return 1;
  return rightPreview === undefined ? -1 : compareParts(leftPreview, rightPreview);
}

/** Whether `version` matches `wanted`. A `wanted` without a commit matches every build of that version. */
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

/** Compares two semver identifiers. Numeric ones compare by value and sort before all others. */
function comparePart(left: string, right: string): number {
  const [isLeftNumber, isRightNumber] = [NUMBER.test(left), NUMBER.test(right)];
  if (isLeftNumber && isRightNumber) return Math.sign(Number(BigInt(left) - BigInt(right)));
  if (isLeftNumber !== isRightNumber) return isLeftNumber ? -1 : 1;
  return Number(left > right) - Number(left < right);
}
