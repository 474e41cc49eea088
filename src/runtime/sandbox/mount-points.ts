/** Reads the kernel's mount table (proc(5), /proc/pid/mountinfo). Pure. */

/** Returns the mount points at or below `path` in unmount order: innermost and newest first. */
export function mountPointsBelow(mountinfo: string, path: string): readonly string[] {
  return mountinfo
    .split('\n')
    .map((line) => line.split(' ')[4])
    .filter((field) => field !== undefined)
    .map(unescapeOctal)
    .filter((mountPoint) => mountPoint === path || mountPoint.startsWith(`${path}/`))
    .reverse();
}

/** Decodes the three-digit octal escapes used for spaces, tabs, newlines and backslashes. */
export function unescapeOctal(text: string): string {
  return text.replace(/\\([0-7]{3})/g, (_, digits: string) => String.fromCharCode(Number.parseInt(digits, 8)));
}
