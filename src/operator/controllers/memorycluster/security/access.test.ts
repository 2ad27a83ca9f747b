import { expect, test } from 'vitest';
import { sha256 } from '#protocol/acl/sha256.ts';
import type { Settings, UserSetting } from '#protocol/admin/wire.ts';
import { fieldAt, listAt, numberAt } from '#kube/object.ts';
import { emptyCaches } from '#operator/controllers/caches.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { type Plan, plan } from '#operator/controllers/memorycluster/plan.ts';
import { created, NOW, serving } from '#operator/controllers/memorycluster/testing/observations.ts';
import type { ObservedAcl } from '#control/topology/settings.ts';
import { observeAcl, withAclName } from './observe-acl.ts';

const ENV = { caches: emptyCaches() } as ControllerEnv;
const GENERATED = await observeAcl(ENV, 'app', 'generated-password', null);
const digest = (password: string): string => sha256(Buffer.from(password));

function aclWith(user: Partial<UserSetting>): ObservedAcl {
  const setting = {
    name: 'app',
    on: true,
    passwordSha256: [digest('a')],
    noPassword: false,
    accessString: 'on +@all',
    ...user,
  };
  return { state: 'found', name: 'apps', users: [{ name: 'app', uid: 'u1', setting }] };
}

/** A cluster that starts with open access, and whose members apply settings only when the test asks for it. */
class Cluster {
  observed: Observed = serving();
  last: Plan = plan(this.observed, NOW);
  #generated = 0;

  write(spec: object, acl: ObservedAcl, annotations: Record<string, string> = {}): this {
    const { object, cluster } = created({ spec, annotations });
    this.observed = { ...this.observed, object, cluster, acl };
    return this.reconcile();
  }

  request(command: string, value: string): this {
    return this.write({ aclName: 'generated-password' }, GENERATED, {
      [`holdfast.dev/${command}`]: value,
    });
  }

  reconcile(): this {
    for (let round = 0; round < 3; round++) {
      this.last = plan(this.observed, NOW);
      this.observed = { ...this.observed, previous: this.last.status };
      for (const action of this.last.actions) this.#run(action);
    }
    return this;
  }

  #run(action: Plan['actions'][number]): void {
    const { observed } = this;
    const generate = () => `password${++this.#generated}`;
    if (action.type === 'store-settings')
      this.observed = { ...observed, settings: action.settings };
    if (action.type === 'store-passwords') {
      const passwords = action.passwords.map((one) => ({
        ...one,
        current: one.current || generate(),
        ...(one.next === '' && { next: generate() }),
      }));
      this.observed = { ...observed, passwords };
    }
    if (action.type === 'apply' && action.manifest.kind === 'NetworkPolicy')
      this.observed = {
        ...observed,
        live: new Map(observed.live).set('NetworkPolicy/shop', action.manifest),
      };
  }

  applyOnMembers(): this {
    const settingsRevision = this.observed.settings?.revision ?? 0;
    const members = [...this.observed.members].map(
      ([name, one]) =>
        [name, { ...one, status: one.status && { ...one.status, settingsRevision } }] as const,
    );
    this.observed = { ...this.observed, members: new Map(members) };
    return this.reconcile();
  }

  get admitsAnySource(): boolean {
    return listAt(this.observed.live.get('NetworkPolicy/shop'), 'spec', 'ingress').some(
      (rule) =>
        numberAt(listAt(rule, 'ports')[0], 'port') === 6379 && fieldAt(rule, 'from') === undefined,
    );
  }

  get connection(): Record<string, string> {
    const action = this.last.actions.find(
      (one) => one.type === 'apply' && one.manifest.metadata.name === 'shop-connection',
    );
    const data = fieldAt(action, 'manifest', 'data') as Record<string, string>;
    return Object.fromEntries(Object.entries(data).map(([key, value]) => [key, atob(value)]));
  }

  get accepted(): readonly string[] | undefined {
    return this.observed.settings?.users[0].passwordSha256;
  }

  get results(): string[] {
    return this.last.status.commands.map(({ name, result }) => `${name}: ${result}`);
  }
}

function aclNameAfterOmission(reported: string | undefined, kept: Settings | null): string {
  const { previous } = serving();
  const acl = { name: reported ?? '', appliedRevision: 1, desiredRevision: 1 };
  const status = previous && reported !== undefined ? { status: { ...previous, acl } } : {};
  const cluster = withAclName(created({ spec: { aclName: '' }, ...status }).cluster, kept);
  return cluster.ok ? cluster.value.spec.aclName : '';
}

test('without aclName, a new cluster gets a generated password and a stored one keeps its ACL', () => {
  const closed = new Cluster().write({ aclName: 'apps' }, aclWith({})).observed.settings;
  expect(aclNameAfterOmission(undefined, null)).toBe('generated-password');
  expect(aclNameAfterOmission('open-access', serving().settings)).toBe('open-access');
  expect(aclNameAfterOmission('apps', closed)).toBe('apps');
  expect(aclNameAfterOmission('open-access', closed)).toBe('generated-password');
});

test('the members and the connection Secret get the generated password', () => {
  const cluster = new Cluster()
    .write({ aclName: 'generated-password' }, GENERATED)
    .applyOnMembers();
  expect(cluster.observed.settings?.users).toMatchObject([
    { name: 'default', on: true, noPassword: false, passwordSha256: [digest('password1')] },
  ]);
  expect(cluster.connection).toMatchObject({
    type: 'redis',
    username: 'default',
    password: 'password1',
    uri: 'rediss://default:password1@shop.app.svc.cluster.local:6379',
    primaryUri: 'rediss://default:password1@shop-primary.app.svc.cluster.local:6379',
  });
  expect(cluster.last.status.binding).toEqual({ name: 'shop-connection' });
  expect(cluster.admitsAnySource).toBe(false);
});

test('a rotated password is published only after the members accept it, and the old one stays until it is revoked', () => {
  const cluster = new Cluster()
    .write({ aclName: 'generated-password' }, GENERATED)
    .applyOnMembers();
  const both = ['password1', 'password2'].map(digest);
  cluster.request('rotate-password', '@1');
  expect([cluster.connection.password, cluster.accepted, cluster.results]).toEqual([
    'password1',
    both,
    [],
  ]);
  cluster.applyOnMembers();
  expect([cluster.connection.password, cluster.accepted]).toEqual(['password2', both]);
  cluster.request('rotate-password', '@2').request('revoke-password', '@3');
  expect(cluster.results).toEqual([
    'rotate-password: Done',
    expect.stringContaining('run revoke-password first'),
  ]);
  cluster.applyOnMembers();
  expect([cluster.accepted, cluster.results.at(-1)]).toEqual([
    [digest('password2')],
    'revoke-password: Done',
  ]);
});

test('a password is not rotated while its connection Secret cannot be written', () => {
  const cluster = new Cluster()
    .write({ aclName: 'generated-password' }, GENERATED)
    .applyOnMembers();
  const error = {
    reason: 'NameTaken',
    object: 'Secret/shop-connection',
    message: 'is taken',
  } as const;
  cluster.observed = { ...cluster.observed, applyErrors: [error] };
  cluster.request('rotate-password', '@1').applyOnMembers();
  expect([cluster.accepted, cluster.results]).toEqual([
    [digest('password1')],
    [expect.stringMatching(/cannot write Secret.shop-connection \(NameTaken\): is taken/)],
  ]);
});

test('a mistyped aclName keeps the generated password', async () => {
  const cluster = new Cluster()
    .write({ aclName: 'generated-password' }, GENERATED)
    .applyOnMembers();
  cluster.write(
    { aclName: 'typo' },
    await observeAcl(ENV, 'app', 'typo', cluster.observed.settings),
  );
  expect([cluster.connection.password, cluster.accepted]).toEqual([
    'password1',
    [digest('password1')],
  ]);
  expect(aclNameAfterOmission('typo', cluster.observed.settings)).toBe('generated-password');
});

test('an open cluster whose ACL does not exist stays closed to other namespaces', () => {
  const cluster = new Cluster().write(
    { aclName: 'typo' },
    { state: 'missing', name: 'typo', users: [] },
  );
  expect(cluster.applyOnMembers().admitsAnySource).toBe(false);
  const { reachableFrom, acl, conditions } = cluster.last.status;
  expect(reachableFrom).toMatch(/^namespace app, if/);
  expect(acl?.passwordless).toBe(true);
  expect(conditions.find(({ type }) => type === 'ACLSynced')?.message).toMatch(/need no password/);
});

test('the policy admits other namespaces only while every member requires a login', () => {
  const cluster = new Cluster().write({ aclName: 'apps' }, aclWith({}));
  expect(cluster.admitsAnySource).toBe(false);
  expect(cluster.applyOnMembers().admitsAnySource).toBe(true);
  expect(
    cluster.write({ aclName: 'apps' }, aclWith({ accessString: 'on +@read' })).admitsAnySource,
  ).toBe(true);
  expect(cluster.write({ aclName: 'apps' }, aclWith({ noPassword: true })).admitsAnySource).toBe(
    false,
  );
});

test('a paused cluster applies a revocation, but no new parameter', () => {
  const cluster = new Cluster().write({ aclName: 'apps' }, aclWith({})).applyOnMembers();
  const { parameters } = cluster.observed.settings ?? {};
  cluster.write(
    { aclName: 'apps', paused: true, parameters: { 'slowlog-max-len': '7' } },
    aclWith({ on: false }),
  );
  expect(cluster.last.actions.find(({ type }) => type === 'put-settings')).toMatchObject({
    settings: {
      parameters,
      users: [
        { name: 'app', on: false },
        { name: 'default', on: false },
      ],
    },
  });
  expect(cluster.observed.settings?.parameters).toEqual(parameters);
});
