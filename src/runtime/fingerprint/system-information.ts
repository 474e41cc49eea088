/** Loaded only where a machine is looked at. */
export { cpu, osInfo } from 'systeminformation';
