/** The role and the Unix user of a definition that names none, where the caller's account allows only one. An unbound account has neither. */
export interface AccountDefaults {
  readonly role?: string | undefined;
  readonly user?: string | undefined;
}
