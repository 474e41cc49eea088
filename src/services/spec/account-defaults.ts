/**
 * Default role and Unix user for definitions that omit them. Each is set if the caller's account allows exactly one, so
 * an unbound account has neither.
 */
export interface AccountDefaults {
  readonly role?: string | undefined;
  readonly user?: string | undefined;
}

export interface CallerDefaults extends AccountDefaults {
  /** The role of a new workload if the account has several roles. Every other default takes precedence. */
  readonly fallbackRole?: string | undefined;
  /** Picks the host user of an image. It needs the authorization rules, so only the scheduler has it. */
  readonly chooseHostUser?: ((workload: Pick<Owned, 'role' | 'user'>) => string) | undefined;
  /** Returns the defaults of the role's team, if it has one. Only the scheduler knows the teams. */
  readonly ofTeam?: ((role: string) => TeamDefaults | undefined) | undefined;
}

export interface TeamDefaults {
  /** The team's default user. Undefined if it is the framework's user. */
  readonly user: string | undefined;
  readonly networks: string[] | undefined;
}

/** Returns the defaults for a definition in `role`. The defaults of the role's team override the account's. */
export function defaultsInRole(defaults: CallerDefaults, role: string): CallerDefaults & Partial<TeamDefaults> {
  return { ...defaults, ...defaults.ofTeam?.(role) };
}

interface Owned {
  readonly role: string;
  readonly user?: string | undefined;
  readonly hostUser?: string | undefined;
  readonly accountDefaults?: AccountDefaults | undefined;
}

/**
 * Returns the caller's defaults, falling back to those of the account that deployed the object. This lets an
 * administrator redeploy a team's file. An account with several roles leaves an existing object in its role.
 */
export function effectiveDefaults(
  ofCaller: CallerDefaults | undefined,
  existing: Owned | undefined,
  givenRole: string | undefined,
): CallerDefaults {
  const stored = existing?.accountDefaults;
  const fallback =
    givenRole === undefined ? ofCaller?.fallbackRole && (existing?.role ?? ofCaller.fallbackRole) : undefined;
  return { ...ofCaller, role: ofCaller?.role ?? stored?.role ?? fallback, user: ofCaller?.user ?? stored?.user };
}

/** Returns the field that records which defaults an object uses. It changes only with the role or the user, so it never causes an extra restart. */
export function buildAccountDefaultsField(
  owned: Owned,
  defaults: AccountDefaults,
  existing: Owned | undefined,
): Pick<Owned, 'accountDefaults'> {
  const { role } = owned;
  const user = owned.hostUser ?? owned.user;
  if (existing !== undefined && existing.role === role && (existing.hostUser ?? existing.user) === user)
    return existing.accountDefaults === undefined ? {} : { accountDefaults: existing.accountDefaults };
  const used = {
    ...(role === defaults.role && { role }),
    ...(user !== undefined && user === defaults.user && { user }),
  };
  return Object.keys(used).length === 0 ? {} : { accountDefaults: used };
}
