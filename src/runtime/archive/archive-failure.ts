/** The error for an archive that cannot be unpacked. Callers prefix its message with the archive's name. Pure. */
export class ArchiveFailure extends Error {
  override readonly name = 'ArchiveFailure';
}
