/** What this machine offers for each isolator, and what to do about what is missing. */
import type { DoctorReport } from './doctor-report.js';
import { evaluateHost } from './evaluate-host.js';
import { type DoctorOptions, readDoctorHostInfo } from './read-host-info.js';

/** Never throws for what it finds: a machine on which nothing works gives a report that says so. */
export async function diagnose(options: DoctorOptions = {}): Promise<DoctorReport> {
  return evaluateHost(await readDoctorHostInfo(options));
}
