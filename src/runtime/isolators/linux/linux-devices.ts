/**
 * linux/devices: copies the nodes of --allowed-devices, with their owners and modes, to the same paths in containers
 * with an image.
 */
import { type DeviceSettings, findAllowedDevices } from '../../devices/allowed-devices.js';
import { createIsolator, type Isolator } from '../isolator.js';

export function linuxDevicesIsolator({ allowedDevices = [] }: DeviceSettings): Isolator {
  const devices = findAllowedDevices(allowedDevices).map(({ path }) => path);
  return createIsolator('linux/devices', { prepare: async ({ root }) => (root === undefined ? {} : { devices }) });
}
