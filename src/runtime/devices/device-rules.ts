/** Device access rules and their defaults. Pure. See docs/reference/protocol.md#isolators. */
/** Bit flags for `access`, matching the kernel's BPF_DEVCG_ACC_* values. */
export const MAY_MKNOD = 1;
export const MAY_READ = 2;
export const MAY_WRITE = 4;
export const MAY_ALL = MAY_MKNOD | MAY_READ | MAY_WRITE;

/** Allows access to devices. An undefined major or minor is a wildcard. */
export interface DeviceRule {
  readonly type: 'block' | 'char';
  readonly major?: number | undefined;
  readonly minor?: number | undefined;
  readonly access: number;
}

const char = (major: number, minor?: number): DeviceRule => ({ type: 'char', major, minor, access: MAY_ALL });

/** The default whitelist of Mesos. Permission to create a node does not allow opening it. */
export const DEFAULT_DEVICE_RULES: readonly DeviceRule[] = [
  char(1, 3), // null
  char(1, 5), // zero
  char(1, 7), // full
  char(1, 8), // random
  char(1, 9), // urandom
  char(5, 0), // tty
  char(5, 1), // console
  char(5, 2), // ptmx
  char(136), // terminals
  char(4, 0), // tty0
  char(4, 1), // tty1
  char(10, 200), // net/tun
  { type: 'char', access: MAY_MKNOD },
  { type: 'block', access: MAY_MKNOD },
];

/** Merges the rules for each device, so that separate read and write rules allow O_RDWR. */
export function mergeDeviceRules(rules: readonly DeviceRule[]): readonly DeviceRule[] {
  const joined = new Map<string, DeviceRule>();
  for (const rule of rules) {
    const key = `${rule.type} ${rule.major} ${rule.minor}`;
    joined.set(key, { ...rule, access: rule.access | (joined.get(key)?.access ?? 0) });
  }
  return [...joined.values()];
}
