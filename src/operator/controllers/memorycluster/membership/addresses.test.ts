import { expect, test } from 'vitest';
import type { PeerHint } from '#protocol/admin/wire.ts';
import type { MemberStatus } from '#protocol/admin/wire.ts';
import { viewCluster } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  changed,
  summarizeActions,
  NOW,
  serving,
  withApplied,
  withMember,
} from '#operator/controllers/memorycluster/testing/observations.ts';
import { whyUnreachableByClients } from './addresses.ts';

const HOST = 'shop-0001-002.app.svc.cluster.local';
const FIRST = 'apply Service shop-0001-001';
const SECOND = 'apply Service shop-0001-002';

/** Merges `status` into the status of every member. */
function withAll(observed: Observed, status: Partial<MemberStatus>): Observed {
  return [...observed.members.keys()].reduce(
    (sum, name) => withMember(sum, changed(sum, name, status)),
    observed,
  );
}

/** Returns a cluster whose members can advertise a Service and present the certificate that is in the Secret. */
function withServiceSupport(spec: object = {}): Observed {
  const observed = serving({ spec });
  const clientNotAfter = observed.certificates.shown?.notAfter ?? '';
  return withAll(observed, {
    clientHost: 'the pod',
    certificates: { clientNotAfter, peerNotAfter: '' },
  });
}

function memberServices(observed: Observed): readonly string[] {
  return summarizeActions(plan(observed, NOW)).filter((line) => /Service shop-\d/.test(line));
}

/** Returns the peer hint for shop-0001-002 that is sent to the members. */
function hint(observed: Observed): PeerHint | undefined {
  const hints = plan(observed, NOW).actions.find((action) => action.type === 'put-peers');
  return hints?.type === 'put-peers'
    ? hints.peers.find(({ name }) => name === 'shop-0001-002')
    : undefined;
}

test('each data member gets a Service, which is advertised to clients once it exists', () => {
  const before = withServiceSupport();
  expect(memberServices(before)).toEqual([FIRST, SECOND]);
  expect(hint(before)?.clientHost).toBeUndefined();
  const after = withApplied(before, plan(before, NOW).actions);
  expect(hint(after)).toMatchObject({
    host: 'shop-0001-002-0.shop-nodes.app.svc.cluster.local',
    clientHost: HOST,
  });
});

test('a member gets its Service only when it presents a certificate with the Service name', () => {
  const observed = withServiceSupport();
  const certificates = { clientNotAfter: '2026-01-02T00:00:00.000Z', peerNotAfter: '' };
  const late = withMember(observed, changed(observed, 'shop-0001-002', { certificates }));
  expect(memberServices(late)).toEqual([FIRST]);
  const shown = { namesMembers: false, notAfter: certificates.clientNotAfter };
  const other = { ...late, certificates: { ...late.certificates, shown } };
  expect(memberServices(other)).toEqual([]);
});

test('a renewed certificate keeps the advertised Service, and a certificate without its name does not', () => {
  const observed = withServiceSupport();
  const there = withApplied(observed, plan(observed, NOW).actions);
  const showing = (namesMembers: boolean): Observed => {
    const shown = { namesMembers, notAfter: '2027-01-01T00:00:00.000Z' };
    return { ...there, certificates: { ...there.certificates, shown } };
  };
  expect(hint(showing(true))?.clientHost).toBe(HOST);
  expect(hint(showing(false))?.clientHost).toBeUndefined();
});

test('without TLS a member needs no certificate for its Service', () => {
  const observed = withServiceSupport({ tlsEnabled: false });
  const bare = { ...observed, certificates: { ...observed.certificates, shown: null } };
  expect(memberServices(bare)).toEqual([FIRST, SECOND]);
});

test('a Service of the same name with another owner is not advertised', () => {
  const observed = withServiceSupport();
  const there = withApplied(observed, plan(observed, NOW).actions);
  const key = 'Service/shop-0001-002';
  const theirs = { apiVersion: 'v1', kind: 'Service', metadata: { name: 'shop-0001-002' } };
  const taken = { ...there, live: new Map(there.live).set(key, theirs) };
  expect(hint(taken)?.clientHost).toBeUndefined();
});

test('peer hints contain the pod addresses of all shards, and are not sent again when an address changes', () => {
  const observed = serving({ spec: { numShards: 2 } });
  const hints = (isSent: boolean, ip: string) => {
    const known = [...observed.members.values()].reduce(
      (sum, observedMember) =>
        withMember(sum, {
          ...observedMember,
          pod: observedMember.pod && { ...observedMember.pod, ip },
          peersHash: isSent ? observedMember.peersHash : '',
        }),
      observed,
    );
    return plan(known, NOW).actions.flatMap((action) =>
      action.type === 'put-peers' ? [action] : [],
    );
  };
  const news = hints(false, '10.0.0.1').find(({ member }) => member === 'shop-0002-001');
  expect(news?.peers).toHaveLength(6);
  expect(news?.peers.filter(({ address }) => address !== '10.0.0.1')).toEqual([]);
  expect(hints(true, '10.0.0.9')).toEqual([]);
});

test('a new shard receives slots only when clients can resolve its primary', () => {
  const observed = serving();
  const why = (secondsReady: number, status: Partial<MemberStatus>): string | undefined => {
    const { pod, ...observedMember } = changed(observed, 'shop-0001-001', status);
    const readySince = new Date(Date.parse(NOW) - secondsReady * 1000).toISOString();
    const seen = withMember(observed, { ...observedMember, pod: pod && { ...pod, readySince } });
    const view = viewCluster(seen, NOW);
    return view === null ? undefined : whyUnreachableByClients(view, view.shards, NOW);
  };
  const clientHost = 'shop-0001-001.app.svc.cluster.local';
  expect(why(1, { slots: [], clientHost })).toContain('until clients can reach shop-0001-001');
  expect(why(5, { slots: [], clientHost })).toBe('');
  expect(why(5, { slots: [] })).toContain('until clients can reach');
  expect(why(40, { slots: [] })).toBe('');
  expect(why(1, {})).toBe('');
});
