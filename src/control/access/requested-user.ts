/**
 * Combines what a User requests with its last applied setting. Each part applies on its own, so a fault in one part
 * never blocks a revocation in another. Pure.
 */
import type { UserSetting } from '#protocol/admin/wire.ts';

/** The source of generated passwords. The source of other passwords is `Secret/key`. */
export const GENERATED = 'generated';

export interface RequestedUser extends UserSetting {
  /** The sources that the User names but that could not be read. Their last passwords stay valid. */
  readonly missingSources?: readonly string[];
  /** The access string is invalid, so the last permissions stay. `on` is then false only if the string has `off`. */
  readonly hasInvalidRules?: true;
}

/** Members accept at most this many passwords for one user. */
const MAX_PASSWORDS = 2;

export function hasGeneratedPassword(user: RequestedUser | null): boolean {
  return user?.missingSources?.includes(GENERATED) ?? false;
}

/** Returns the setting to apply, or null for a new user with a part that cannot be evaluated. */
export function resolveUser(
  { missingSources = [], hasInvalidRules, ...user }: RequestedUser,
  last: UserSetting | undefined,
): UserSetting | null {
  if (missingSources.length === 0 && hasInvalidRules === undefined) return user;
  if (last === undefined) return null;
  // Settings that version 0.3.0 stored have no sources.
  const kept = passwordsOf(last, missingSources.at(0)).filter(
    ({ source, digest }) =>
      missingSources.includes(source) && !user.passwordSha256.includes(digest),
  );
  const passwords = [...passwordsOf(user), ...kept].slice(0, MAX_PASSWORDS);
  return {
    ...user,
    ...(hasInvalidRules && { on: user.on && last.on, accessString: last.accessString }),
    passwordSha256: passwords.map(({ digest }) => digest),
    passwordSources: passwords.map(({ source }) => source),
  };
}

function passwordsOf(
  { passwordSha256, passwordSources }: UserSetting,
  fallback = '',
): readonly { readonly digest: string; readonly source: string }[] {
  return passwordSha256.map((digest, at) => ({
    digest,
    source: passwordSources?.[at] ?? fallback,
  }));
}
