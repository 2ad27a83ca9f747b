/**
 * Holds a member's ACL users. A SETTINGS entry in the transaction log replaces all of them at once, with a new
 * revision. Clients cannot change them.
 */
import {
  type AccessError,
  describeAccess,
  isAccessError,
  parseAccessString,
} from './access-string.ts';
import { CommandCatalog } from './catalog.ts';
import { Selector } from './selector.ts';
import { equalDigests } from './sha256.ts';

/** The user of a new connection, until it authenticates as another user. */
export const DEFAULT_USER = 'default';

/** A user as stored in the SETTINGS entry. */
export interface UserDefinition {
  readonly name: string;
  readonly on: boolean;
  /** SHA-256 digests as 64 lower-case hexadecimal digits. */
  readonly passwordSha256: readonly string[];
  /** Any password is accepted. */
  readonly noPassword: boolean;
  /** The user's permissions. `on` and `off` in the string are ignored. */
  readonly accessString: string;
  /** The `sub` claims of the tokens that log in as this user. Such a user has no password. */
  readonly tokenSubjects?: readonly string[];
  /** Distinguishes this user from a deleted one with the same name. */
  readonly uid?: string;
}

export class User {
  readonly name: string;
  readonly on: boolean;
  readonly noPassword: boolean;
  readonly selectors: readonly [Selector, ...Selector[]];
  /** The user has all permissions, so checks can be skipped. */
  readonly unrestricted: boolean;
  readonly #uid: string;
  readonly #passwords: readonly string[];
  readonly #tokenSubjects: readonly string[] | undefined;

  constructor(definition: UserDefinition, selectors: readonly [Selector, ...Selector[]]) {
    this.name = definition.name;
    this.on = definition.on;
    this.noPassword = definition.noPassword;
    this.selectors = selectors;
    this.unrestricted = selectors.some((selector) => selector.unrestricted);
    this.#uid = definition.uid ?? '';
    this.#passwords = definition.passwordSha256;
    this.#tokenSubjects = definition.tokenSubjects;
  }

  get loginMethod(): 'password' | 'no-password' | 'token' {
    if (this.#tokenSubjects !== undefined) return 'token';
    return this.noPassword ? 'no-password' : 'password';
  }

  /** True if `previous` was deleted and this user got its name. Settings of earlier releases have no UIDs. */
  replaces(previous: User): boolean {
    return this.#uid !== '' && previous.#uid !== '' && this.#uid !== previous.#uid;
  }

  acceptsSubject(subject: string): boolean {
    return this.#tokenSubjects?.includes(subject) ?? false;
  }

  get passwordCount(): number {
    return this.#passwords.length;
  }

  /** Whether the password with this SHA-256 digest authenticates this user. The comparison takes constant time. */
  accepts(digest: string): boolean {
    if (!this.on) return false;
    if (this.noPassword) return true;
    let found = false;
    for (const known of this.#passwords) {
      if (equalDigests(known, digest)) found = true;
    }
    return found;
  }

  /** ACL GETUSER's flags. */
  get flags(): readonly string[] {
    const flags = [this.on ? 'on' : 'off'];
    if (this.noPassword) flags.push('nopass');
    flags.push('sanitize-payload');
    return flags;
  }

  /**
   * Formats one line of ACL LIST. It omits the password digests, which are unsalted and would reveal short passwords.
   */
  describe(): string {
    return `user ${this.name} ${this.flags.join(' ')} ${describeAccess(this.selectors)}`;
  }
}

export class UserTable {
  readonly revision: number;
  /** The user of a new connection. */
  readonly default: User;
  /** True when a connection may run commands without AUTH. */
  readonly isOpen: boolean;
  readonly #users: ReadonlyMap<string, User>;

  /** Without arguments, creates the empty table of revision 0 that a member has before its first SETTINGS entry. */
  constructor(revision = 0, users: ReadonlyMap<string, User> = new Map()) {
    this.revision = revision;
    this.#users = users;
    this.default = users.get(DEFAULT_USER) ?? UserTable.disabledDefault;
    this.isOpen = this.default.on && this.default.noPassword;
  }

  /** Substitutes for a missing `default` user. It has no permissions, and no client can authenticate as it. */
  static readonly disabledDefault: User = new User(
    { name: DEFAULT_USER, on: false, passwordSha256: [], noPassword: false, accessString: '' },
    [new Selector(new CommandCatalog([]))],
  );

  /**
   * Builds the table, or returns the first error. The operator has already validated the definitions, but an older node
   * may not know a newer command. Such a definition is rejected entirely, so that permissions are never widened.
   */
  static of(
    revision: number,
    definitions: readonly UserDefinition[],
    catalog: CommandCatalog,
  ): UserTable | AccessError {
    const users = new Map<string, User>();
    for (const definition of definitions) {
      const rules = parseAccessString(definition.accessString, catalog);
      if (isAccessError(rules)) {
        return { ...rules, message: `user ${definition.name}: ${rules.message}` };
      }
      users.set(definition.name, new User(definition, rules.selectors));
    }
    return new UserTable(revision, users);
  }

  find(name: string): User | undefined {
    return this.#users.get(name);
  }

  /** All users sorted by name, as in ACL LIST and ACL USERS. */
  get all(): readonly User[] {
    return [...this.#users.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }
}
