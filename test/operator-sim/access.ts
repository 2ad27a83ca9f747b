/**
 * Adds users to a run, changes them, and checks rule O8: a mistake never widens access, and a revocation always applies.
 * The general faults delete, restore and strip these objects like any others.
 */
import { sha256 } from '#protocol/acl/sha256.ts';
import type { UserSetting } from '#protocol/admin/wire.ts';
import { fieldAt, type KubeObject, listAt, numberAt, stringAt } from '#kube/object.ts';
import type { Administrator } from './administrator.ts';
import type { Shard } from './database/shard.ts';
import { conditionOf } from './kubernetes/pods.ts';
import { isDeleted, merged } from './kubernetes/store.ts';
import { pick, randomHex } from './platform/platform.ts';
import { isServed, shardsWithData } from './truth.ts';
import { CLUSTER, type World } from './world.ts';

const ALL = 'on ~* &* +@all';
const SECRET = 'app-password';
const OWN_PASSWORD = { type: 'password', passwords: [{ name: SECRET, key: 'password' }] };
const USERS = {
  app: OWN_PASSWORD,
  generated: { type: 'password' },
  guest: { type: 'no-password' },
};

const usersOf = ({ log }: Shard): readonly UserSetting[] => log.settings?.users ?? [];
const needsNoLogin = ({ on, noPassword }: UserSetting): boolean => on && noPassword;
const isOpenDefault = (user: UserSetting): boolean => user.name === 'default' && needsNoLogin(user);
const passwordIn = (secret: KubeObject | undefined): string =>
  atob(stringAt(secret, 'data', 'password'));
const digestOf = (password: string): string => sha256(Buffer.from(password));

function admitsAnySource(policy: KubeObject | undefined, port: number): boolean {
  return listAt(policy, 'spec', 'ingress').some(
    (rule) =>
      numberAt(listAt(rule, 'ports')[0], 'port') === port && fieldAt(rule, 'from') === undefined,
  );
}

export class Access {
  readonly #world: World;
  readonly #administrator: Administrator;
  /** True from a request for open access until the operator has had the time to see its end. */
  #mayBeOpen: boolean;
  /** True while the NetworkPolicy is as the operator wrote it. */
  #isOwnPolicy = true;
  readonly #users = new Map<Shard, readonly UserSetting[]>();

  constructor(world: World, administrator: Administrator) {
    this.#world = world;
    this.#administrator = administrator;
    this.#mayBeOpen = administrator.good['aclName'] === 'open-access';
    this.repair();
    world.store.listeners.add((before, after) => {
      if (after?.kind === 'MemoryCluster' && stringAt(after, 'spec', 'aclName') === 'open-access')
        this.#mayBeOpen = true;
      if (after?.kind === 'NetworkPolicy' && after.metadata.name === CLUSTER)
        this.#checkPolicy(before, after);
      if (after?.kind === 'Secret' && world.isOperatorWriting) this.#checkRotation(before, after);
    });
  }

  /** Applies the administrator's manifests of users. */
  repair(): void {
    const { store } = this.#world;
    if (!store.get('Secret', SECRET)) this.#storePassword();
    for (const [name, authenticationMode] of Object.entries(USERS))
      this.#put('User', name, { accessString: ALL, authenticationMode });
    this.#put('ACL', 'apps', { userNames: ['app', 'generated'] });
  }

  #put(kind: string, name: string, spec: object): string {
    const { store } = this.#world;
    const live = store.get(kind, name);
    if (live === undefined) store.create({ kind, metadata: { name }, spec });
    else store.put({ ...live, spec });
    return `set ${kind} ${name} to ${JSON.stringify(spec)}`;
  }

  #storePassword(): string {
    const data = { password: btoa(randomHex(32)) };
    this.#world.store.apply(
      { apiVersion: 'v1', kind: 'Secret', metadata: { name: SECRET }, data },
      'kubectl',
    );
    return 'replace the password of app';
  }

  /** Returns a description, or '' if the change is not possible now. */
  change(): string {
    const administrator = this.#administrator;
    const setAcl = () => {
      const aclName = pick([
        null,
        null,
        'typo',
        'apps',
        'apps',
        'open-access',
        'generated-password',
      ]);
      const isSet =
        !isDeleted(this.#world.cluster) &&
        administrator.apply(merged(administrator.applied, { aclName }));
      return isSet ? `set aclName to ${aclName}` : '';
    };
    const setUser = () =>
      this.#put('User', 'app', {
        accessString: pick([ALL, 'off', 'off', 'off +@typo', 'on +@typo']),
        authenticationMode: pick([
          OWN_PASSWORD,
          OWN_PASSWORD,
          { type: 'password', passwords: [{ name: 'typo', key: 'password' }] },
        ]),
      });
    const setNames = () =>
      this.#put('ACL', 'apps', {
        userNames: Object.keys(USERS).filter(() => pick([true, true, false])),
      });
    return pick([setAcl, setAcl, setUser, setNames, () => this.#storePassword()])();
  }

  get #port(): number {
    return numberAt(this.#world.cluster, 'spec', 'port') || 6379;
  }

  #checkPolicy(before: KubeObject | undefined, after: KubeObject): void {
    const world = this.#world;
    const widens = admitsAnySource(after, this.#port) && !admitsAnySource(before, this.#port);
    if (!world.isOperatorWriting) this.#isOwnPolicy &&= !widens;
    else if (!admitsAnySource(after, this.#port)) this.#isOwnPolicy = true;
    else if (widens && shardsWithData(world).flatMap(usersOf).some(needsNoLogin))
      world.violate('O8', 'the NetworkPolicy admits any source although a user needs no password');
  }

  /** A password that replaces a valid one must be valid already, unless the old one was lost and ends with it. */
  #checkRotation(before: KubeObject | undefined, after: KubeObject): void {
    const [old, next] = [before, after].map(passwordIn);
    const stored = atob(
      stringAt(
        this.#world.store.get('Secret', `${CLUSTER}-generated-passwords`),
        'data',
        'passwords.json',
      ),
    );
    if (old === '' || old === next || !stored.includes(`"previous":"${old}"`)) return;
    const accepts = (shard: Shard, password: string) =>
      usersOf(shard).some(({ passwordSha256 }) => passwordSha256.includes(digestOf(password)));
    if (shardsWithData(this.#world).some((shard) => accepts(shard, old) && !accepts(shard, next)))
      this.#world.violate(
        'O8',
        `${after.metadata.name} has a password that a shard does not accept yet`,
      );
  }

  /** Checks the users that shards have got since the last tick. */
  checkTick(): void {
    const world = this.#world;
    for (const shard of world.kubelet.shards) {
      const [before, now] = [this.#users.get(shard) ?? [], usersOf(shard)];
      this.#users.set(shard, now);
      const opens = (test: typeof needsNoLogin) => now.some(test) && !before.some(test);
      if (opens(isOpenDefault) && !this.#mayBeOpen)
        world.violate('O8', `shard ${shard.record.shard} was opened without aclName: open-access`);
      if (
        opens(needsNoLogin) &&
        this.#isOwnPolicy &&
        admitsAnySource(world.store.get('NetworkPolicy', CLUSTER), this.#port)
      )
        world.violate(
          'O8',
          'a user without a password was applied while the NetworkPolicy admits any source',
        );
    }
  }

  /** Checks that every revocation has applied once the operator has had a minute. */
  checkIdle(): void {
    const world = this.#world;
    const { cluster, store } = world;
    const isUnhindered =
      !isDeleted(cluster) &&
      world.api.refusals.size === 0 &&
      isServed(world) &&
      conditionOf(cluster, 'MembersReachable')?.status === 'True' &&
      !/does not belong/.test(conditionOf(cluster, 'Stalled')?.message ?? '');
    if (!isUnhindered) return;
    const users = shardsWithData(world).flatMap(usersOf);
    if (stringAt(cluster, 'spec', 'aclName') !== 'open-access' && !users.some(isOpenDefault))
      this.#mayBeOpen = false;
    for (const user of users.filter(({ on, name }) => on && name !== 'default')) {
      const why = this.#whyRevoked(user);
      if (why !== '') world.violate('O8', `the user ${user.name} keeps its access although ${why}`);
    }
    const password = passwordIn(store.get('Secret', `${CLUSTER}-connection`));
    const isRejected = ({ name, passwordSha256 }: UserSetting) =>
      name === 'default' && !passwordSha256.includes(digestOf(password));
    if (password !== '' && fieldAt(cluster, 'spec', 'paused') !== true && users.some(isRejected))
      world.violate('O8', 'the password in the connection Secret is not valid');
  }

  #whyRevoked({ name, passwordSha256 }: UserSetting): string {
    const { store } = this.#world;
    const spec = store.get('User', name)?.spec;
    // Only this ACL ever has users, so it also decides while the name is mistyped.
    const acl = store.get('ACL', 'apps');
    if (spec === undefined) return 'its User was deleted';
    if (stringAt(spec, 'accessString').startsWith('off')) return 'it is off';
    if (acl !== undefined && !listAt(acl, 'spec', 'userNames').includes(name))
      return 'the ACL omits it';
    const [reference] = listAt(spec, 'authenticationMode', 'passwords');
    if (reference === undefined) return '';
    const secretName = stringAt(reference, 'name');
    const password = passwordIn(store.get('Secret', secretName));
    if (secretName === SECRET && password === '') return '';
    return passwordSha256.some((one) => one !== digestOf(password))
      ? 'its password was replaced'
      : '';
  }
}
