/**
 * linux/devices: copies the device nodes in --allowed-devices into each container that has an image, preserving their
 * paths, owners and modes.
 */
import { type DeviceSettings, findAllowedDevices } from '../../devices/allowed-devices.js';
import { createIsolator, type Isolator } from '../isolator.js';

export function linuxDevicesIsolator({ allowedDevices = [] }: DeviceSettings): Isolator {
  const devices = findAllowedDevices(allowedDevices).map(({ path }) => path);
  return createIsolator('linux/devices', { prepare: async ({ root }) => (root === undefined ? {} : { devices }) });
}
