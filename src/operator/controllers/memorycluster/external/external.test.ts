import { expect, test } from 'vitest';
import type { ExternalHint } from '#protocol/admin/wire.ts';
import { parseManifest } from '#api/schema/parse.ts';
import { fieldAt, type KubeObject } from '#kube/object.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import { viewCluster } from '#operator/controllers/memorycluster/cluster-view.ts';
import {
  isAddressPropagating,
  whyUnreachableByClients,
} from '#operator/controllers/memorycluster/membership/addresses.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import { certificateAddresses } from '#operator/controllers/memorycluster/security/service-addresses.ts';
import {
  changed,
  membersOf,
  NOW,
  plannedChanges,
  serving,
  summarizeActions,
  withApplied,
  withMember,
} from '#operator/controllers/memorycluster/testing/observations.ts';

const [FIRST, SECOND] = ['shop-0001-001', 'shop-0001-002'];
const NODES = new Map([
  [FIRST, '192.0.2.1'],
  [SECOND, '192.0.2.2'],
]);
const NODE_PORT = { type: 'NodePort' };
const BALANCED = { type: 'LoadBalancer' };

/** Replaces the spec without checking the rules for writes, as for an object of an earlier version. */
function withSpec(observed: Observed, spec: object): Observed {
  const object = { ...observed.object, spec: { aclName: 'apps', ...spec } };
  const cluster = parseManifest('MemoryCluster', object, { unknownFields: 'ignore' });
  return { ...observed, object, cluster };
}

function requested(external: object, spec: object = {}): Observed {
  return { ...withSpec(serving({ spec }), { ...spec, external }), nodeAddresses: NODES };
}

/** Creates the Services with node ports from 30000. `ingress` has the load balancer of each Service, in order. */
function allocated(observed: Observed, ingress: readonly object[] = []): Observed {
  const applied = withApplied(observed, plan(observed, NOW).actions);
  const live = new Map(applied.live);
  const services = [...live].filter(([key]) => key.endsWith('-external'));
  for (const [at, [key, service]] of services.entries()) {
    const spec = { ...(service['spec'] as object), ports: [{ nodePort: 30_000 + at }] };
    const status = { loadBalancer: { ingress: ingress.slice(at, at + 1) } };
    live.set(key, { ...service, spec, status });
  }
  return { ...applied, live };
}

function hintsOf(observed: Observed): ReadonlyMap<string, ExternalHint | undefined> {
  const members = new Map(
    [...observed.members].map(([name, one]) => [name, { ...one, peersHash: '' }]),
  );
  const action = plan({ ...observed, members }, NOW).actions.find(
    ({ type }) => type === 'put-peers',
  );
  const peers = action?.type === 'put-peers' ? action.peers : [];
  return new Map(peers.map(({ name, external }) => [name, external]));
}

function addressOf(observed: Observed, member: string): string {
  const address = hintsOf(observed).get(member)?.address;
  return address === undefined ? '' : `${address.host}:${address.port}`;
}

/** Runs reconciles in which the members apply their hints. Their certificate has every name except `lacking`. */
function converged(start: Observed, lacking: readonly string[] = []): Observed {
  let observed = start;
  for (let round = 0; round < 3; round++) {
    const previous = plan(observed, NOW).status;
    for (const [name, hint] of hintsOf(observed)) {
      if (hint === undefined) continue;
      const { listenPort, names, address = null } = hint;
      const certifiedNames = names.filter((one) => !lacking.includes(one));
      const external = { listenPort, error: '', certifiedNames, address };
      observed = withMember(observed, changed(observed, name, { external }));
    }
    observed = { ...observed, previous };
  }
  return observed;
}

function conditionOf(observed: Observed): string {
  const found = plan(observed, NOW).status.conditions.find(({ type }) => type === 'ExternalReady');
  return found === undefined ? '' : `${found.reason}: ${found.message}`;
}

function manifestOf(observed: Observed, key: string): KubeObject | undefined {
  return withApplied({ ...observed, live: new Map() }, plan(observed, NOW).actions).live.get(key);
}

function externalActionsOf(observed: Observed): readonly string[] {
  return summarizeActions(plan(observed, NOW)).filter((line) => line.endsWith('-external'));
}

function namesOf(observed: Observed): readonly string[] {
  return certificateAddresses(observed, membersOf({})).all.toSorted();
}

test('a cluster without the field has no external Service, hint, port or condition', () => {
  const observed = serving();
  expect(externalActionsOf(observed)).toEqual([]);
  expect(hintsOf(observed).get(FIRST)).toBeUndefined();
  expect(JSON.stringify(manifestOf(observed, 'NetworkPolicy/shop'))).not.toContain('"port":6380');
  expect(conditionOf(observed)).toBe('');
});

test('the field adds a bootstrap Service and one for each data member, and restarts no member', () => {
  const observed = requested(NODE_PORT);
  expect(externalActionsOf(observed)).toEqual(
    ['shop', FIRST, SECOND].map((owner) => `apply Service ${owner}-external`),
  );
  expect(
    plannedChanges(plan(observed, NOW)).filter((line) => /StatefulSet|restart/.test(line)),
  ).toEqual([]);
  expect(plan(observed, NOW).status.inactiveFields).toEqual([]);
});

test('the policy admits any source to the external port only', () => {
  const observed = requested(NODE_PORT, { access: { from: [] }, port: 6380 });
  const rules = fieldAt(manifestOf(observed, 'NetworkPolicy/shop'), 'spec', 'ingress');
  expect(rules).toContainEqual({ ports: [{ port: 6381, protocol: 'TCP' }] });
  expect(JSON.stringify(rules)).not.toContain('"port":6380');
  expect(hintsOf(observed).get(FIRST)?.listenPort).toBe(6381);
});

test('a Service gets the settings of the spec, with placeholders replaced in annotations', () => {
  const settings = {
    ...BALANCED,
    loadBalancerClass: 'example.com/internal',
    loadBalancerSourceRanges: ['203.0.113.0/24'],
    externalTrafficPolicy: 'Local',
  };
  const observed = requested({
    ...settings,
    hostTemplate: '{member}.{namespace}.example.com',
    labels: { team: 'web', 'holdfast.dev/cluster': 'other' },
    annotations: { dns: '{host}', json: '{"of": "{cluster}", "keep": "{other}"}' },
  });
  expect(manifestOf(observed, `Service/${SECOND}-external`)).toMatchObject({
    metadata: {
      labels: { team: 'web', 'holdfast.dev/cluster': 'shop' },
      annotations: { dns: `${SECOND}.app.example.com`, json: '{"of": "shop", "keep": "{other}"}' },
    },
    spec: {
      ...settings,
      selector: { 'holdfast.dev/member': SECOND },
      ports: [{ port: 6379, targetPort: 6380 }],
    },
  });
  expect(manifestOf(observed, 'Service/shop-external')?.metadata.annotations?.['dns']).toBe(
    'shop.app.example.com',
  );
});

test('a node address is advertised only after the member has a certificate for it', () => {
  const observed = allocated(requested(NODE_PORT));
  expect(namesOf(observed)).toEqual([...NODES.values()]);
  const late = converged(observed, ['192.0.2.2']);
  expect([addressOf(late, FIRST), addressOf(late, SECOND)]).toEqual(['192.0.2.1:30001', '']);
  expect(conditionOf(late)).toMatch(/^Exposing: .* certificate for 192.0.2.2$/);
  const done = converged(late);
  expect(addressOf(done, SECOND)).toBe('192.0.2.2:30002');
  expect(conditionOf(done)).toMatch(/^Exposed/);
  expect(plan(done, NOW).status.externalEndpoint).toEqual({ address: '192.0.2.1', port: 30_000 });
  expect(fieldAt(manifestOf(done, 'Secret/shop-connection'), 'data', 'externalUri')).toBe(
    btoa('rediss://192.0.2.1:30000'),
  );
});

test('a moved pod keeps its previous address, also in the certificate, until the new one is certified', () => {
  const before = converged(allocated(requested(NODE_PORT)));
  const at = (address: string): Observed => ({
    ...before,
    nodeAddresses: new Map(NODES).set(FIRST, address),
  });
  expect(addressOf(at(''), FIRST)).toBe('192.0.2.1:30001');
  const moved = converged(at('192.0.2.3'), ['192.0.2.3']);
  expect(addressOf(moved, FIRST)).toBe('192.0.2.1:30001');
  expect(namesOf(moved)).toEqual(['192.0.2.1', '192.0.2.2', '192.0.2.3']);
  const done = converged(moved);
  expect(addressOf(done, FIRST)).toBe('192.0.2.3:30001');
  expect(namesOf(done)).toEqual(['192.0.2.2', '192.0.2.3']);
});

test('a suspended cluster is not reported as exposed, and keeps its Services', () => {
  const suspended = withSpec(converged(allocated(requested(NODE_PORT))), {
    external: NODE_PORT,
    suspend: true,
  });
  expect(conditionOf(suspended)).toMatch(/^Suspended/);
  expect(plan(suspended, NOW).actions.map(({ type }) => type)).not.toContain('remove-object');
});

test.each(['', '300.1.1.1'])(
  'the bootstrap endpoint leaves a node that is down (hostTemplate %j)',
  (hostTemplate) => {
    const external = { ...NODE_PORT, hostTemplate };
    const before = withSpec(converged(allocated(requested(NODE_PORT))), { external });
    const down = withMember(
      { ...before, outages: [{ member: FIRST, kind: 'node', name: 'node-a' }] },
      { ...changed(before, FIRST, {}), status: null },
    );
    expect(plan(down, NOW).status.externalEndpoint?.address).toBe('192.0.2.2');
    expect(addressOf(down, FIRST)).toBe('192.0.2.1:30001');
  },
);

test.each(['{{ .Pod }}.example.com', `{member}${'x'.repeat(51)}`, '300.1.1.1'])(
  'the invalid hostTemplate %s exposes nothing new, and keeps existing Services and addresses',
  (hostTemplate) => {
    const external = { ...NODE_PORT, hostTemplate };
    const fresh = requested(external);
    expect([externalActionsOf(fresh), namesOf(fresh)]).toEqual([[], []]);
    expect(hintsOf(fresh).get(FIRST)).toBeUndefined();
    expect(JSON.stringify(manifestOf(fresh, 'NetworkPolicy/shop'))).not.toContain('"port":6380');
    expect(conditionOf(fresh)).toMatch(/^NotExposed: nothing is exposed: external/);

    const typo = withSpec(converged(allocated(requested(NODE_PORT))), { external });
    expect(externalActionsOf(typo)).toEqual([]);
    const after = converged(typo);
    expect(addressOf(after, FIRST)).toBe('192.0.2.1:30001');
    expect(plan(after, NOW).status).toMatchObject({
      phase: 'available',
      externalEndpoint: { address: '192.0.2.1', port: 30_000 },
    });
    expect(conditionOf(after)).toMatch(/^NotExposed: the previous .* kept: external.hostTemplate/);
  },
);

test('node ports stay advertised until the load balancers that replace them have addresses', () => {
  const before = converged(allocated(requested(NODE_PORT)));
  const pending = converged(allocated(withSpec(before, { external: BALANCED })));
  expect(conditionOf(pending)).toMatch(/^LoadBalancerPending/);
  expect(addressOf(pending, FIRST)).toBe('192.0.2.1:30001');
  const ingress = [1, 2, 3].map((last) => ({ ip: `198.51.100.${last}` }));
  expect(addressOf(converged(allocated(pending, ingress)), FIRST)).toBe('198.51.100.2:6379');
});

test('a load balancer is advertised once it has an address, and not after it has lost it', () => {
  const ingress = [
    { ip: '198.51.100.1' },
    { hostname: 'one.lb.example.com' },
    { ip: '2001:db8::2' },
  ];
  const partly = converged(allocated(requested(BALANCED), ingress.slice(0, 2)));
  expect(conditionOf(partly)).toBe(
    `LoadBalancerPending: no load balancer address for Service ${SECOND}-external`,
  );
  expect([addressOf(partly, FIRST), addressOf(partly, SECOND)]).toEqual([
    'one.lb.example.com:6379',
    '',
  ]);
  const done = converged(allocated(partly, ingress));
  expect(conditionOf(done)).toMatch(/^Exposed/);
  expect(namesOf(done)).toEqual(['198.51.100.1', '2001:db8::2', 'one.lb.example.com']);
  expect(addressOf(allocated(done), FIRST)).toBe('');
  const key = `Service/${FIRST}-external`;
  const service = done.live.get(key) as KubeObject;
  const deleted = { ...service, metadata: { ...service.metadata, deletionTimestamp: NOW } };
  expect(addressOf({ ...done, live: new Map(done.live).set(key, deleted) }, FIRST)).toBe('');
});

test("the names that the user's certificate lacks are reported and not advertised", () => {
  const external = { ...NODE_PORT, hostTemplate: '{member}.example.com' };
  const observed = converged(allocated(requested(external, { tls: { secretName: 'mine' } })), [
    `${SECOND}.example.com`,
  ]);
  expect(conditionOf(observed)).toBe(
    `NamesMissing: the certificate in Secret mine is not valid for ${SECOND}.example.com`,
  );
  expect(addressOf(observed, SECOND)).toBe('');
});

test('a refused Service and a port in use are each reported', () => {
  const observed = allocated(requested(NODE_PORT));
  const refusal = {
    reason: 'Refused',
    object: 'Service/shop-external',
    message: 'range is full',
  } as const;
  expect(conditionOf({ ...observed, applyErrors: [refusal] })).toBe(
    'ServiceRefused: Service shop-external: range is full',
  );
  const done = converged(observed);
  const external = { listenPort: 0, error: 'EADDRINUSE', certifiedNames: [], address: null };
  expect(conditionOf(withMember(done, changed(done, FIRST, { external })))).toMatch(
    /^PortUnavailable.*EADDRINUSE/,
  );
});

test.each<[string, object]>([
  ['is removed', {}],
  ['has no ACL', { external: NODE_PORT, aclName: 'open-access' }],
])('if the field %s, the exposure ends and the cluster keeps running', (_, spec) => {
  const observed = withSpec(converged(allocated(requested(NODE_PORT))), spec);
  expect(externalActionsOf(observed)).toEqual(
    ['shop', FIRST, SECOND].map((owner) => `remove-object ${owner}-external`),
  );
  expect(hintsOf(observed).get(FIRST)).toBeUndefined();
  expect(namesOf(observed)).toEqual([]);
  expect(JSON.stringify(manifestOf(observed, 'NetworkPolicy/shop'))).not.toContain('"port":6380');
  expect(conditionOf(observed)).toMatch(
    'external' in spec ? /^NotExposed: nothing is exposed: external/ : /^$/,
  );
  const { status } = plan(observed, NOW);
  expect(status.phase).toBe('available');
  expect(JSON.stringify(status)).not.toContain('externalEndpoint');
});

test('the Service of a removed member is deleted, unless it has another owner', () => {
  const observed = allocated(requested(NODE_PORT));
  const withService = (changes: object): Observed => {
    const service = observed.live.get(`Service/${SECOND}-external`) as KubeObject;
    const metadata = { ...service.metadata, name: 'shop-0001-003-external', ...changes };
    return {
      ...observed,
      live: new Map(observed.live).set(`Service/${metadata.name}`, { ...service, metadata }),
    };
  };
  expect(externalActionsOf(withService({}))).toContain('remove-object shop-0001-003-external');
  expect(externalActionsOf(withService({ ownerReferences: [] })).join()).not.toContain('003');
});

test('a primary without an address is replaced: at once after an election, otherwise after 30 seconds', () => {
  const ingress = [{ ip: '198.51.100.1' }, { ip: '198.51.100.2' }, { ip: '198.51.100.3' }];
  const observed = converged(allocated(requested(BALANCED), ingress), ['198.51.100.2']);
  const switchovers = (seen: Observed, now: string): readonly Action[] =>
    plan(seen, now).actions.filter(({ type }) => type === 'switchover');
  const expected = [expect.objectContaining({ member: FIRST, target: `id-${SECOND}` })];
  const later = '2026-01-01T00:00:30.000Z';
  expect(switchovers(observed, NOW)).toEqual([]);
  expect(switchovers(observed, later)).toEqual(expected);
  const lastFailover = { shard: '0001', cause: 'PrimaryLost', time: NOW };
  const previous = { ...plan(observed, NOW).status, lastFailover };
  expect(switchovers({ ...observed, previous }, NOW)).toEqual(expected);
  expect(switchovers(converged(observed), later)).toEqual([]);
});

test('a member without an address delays switchovers and the slots of its new shard', () => {
  const blockers = (lacking: readonly string[]): readonly unknown[] => {
    const observed = converged(allocated(requested(NODE_PORT)), lacking);
    const view = viewCluster(withMember(observed, changed(observed, FIRST, { slots: [] })), NOW);
    return view === null
      ? []
      : [isAddressPropagating(view, SECOND, NOW), whyUnreachableByClients(view, view.shards, NOW)];
  };
  expect(blockers(['192.0.2.2'])).toEqual([
    true,
    `slot migration is paused until ${SECOND} has an external address`,
  ]);
  expect(blockers([])).toEqual([false, '']);
  // No outside client can use the cluster yet.
  expect(blockers([...NODES.values()])).toEqual([false, '']);
});

test('the external names in the certificate are limited in size', () => {
  const spec = { numShards: 250 };
  const observed = withSpec(serving(), {
    ...spec,
    external: { ...NODE_PORT, hostTemplate: '{member}.db.example.com' },
  });
  const { all } = certificateAddresses(observed, membersOf({ spec }));
  expect(all[0]).toBe('shop.db.example.com');
  expect(all).toHaveLength(256);
});
