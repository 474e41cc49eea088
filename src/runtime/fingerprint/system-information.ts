/** A separate module, so that systeminformation is loaded lazily. */
export { cpu, osInfo } from 'systeminformation';
