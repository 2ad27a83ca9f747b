/** The session in which a following shard runs its source's commands. It has all permissions and never blocks. */
import { invariant } from '#base/invariant.ts';
import { DEFAULT_USER, type User, UserTable } from '#protocol/acl/users.ts';
import type { ClientConnection } from './connection/connection.ts';
import { Session, type SessionHost } from './session.ts';

const ignore = (): void => undefined;
const NO_CONNECTION: ClientConnection = {
  id: 0,
  remoteAddress: '',
  localAddress: '',
  tls: false,
  listener: '',
  bufferedBytes: 0,
  send: ignore,
  close: ignore,
  destroy: ignore,
  pause: ignore,
  resume: ignore,
};
const UNRESTRICTED = {
  name: DEFAULT_USER,
  on: true,
  passwordSha256: [],
  noPassword: true,
  accessString: '~* &* +@all',
};

export class ReplicationSession extends Session {
  readonly #user: User;

  constructor(host: SessionHost) {
    super(NO_CONNECTION, host);
    const users = UserTable.of(1, [UNRESTRICTED], host.node.commands.catalog);
    invariant(users instanceof UserTable, 'the replication user is valid');
    this.#user = users.default;
    // This session is not a client, so it must not be evicted as one.
    this.memory.close();
  }

  override get user(): User {
    return this.#user;
  }

  override get mayBlock(): boolean {
    return false;
  }
}
