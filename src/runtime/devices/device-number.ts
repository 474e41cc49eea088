/** Major and minor device numbers. Pure. */

export interface DeviceNumber {
  readonly major: number;
  readonly minor: number;
}

/** Splits st_dev or st_rdev into a 12-bit major and a 20-bit minor (new_encode_dev). */
export function splitDeviceNumber(device: number): DeviceNumber {
  return { major: (device >>> 8) & 0xfff, minor: (device & 0xff) | ((device >>> 12) & 0xfff00) };
}
