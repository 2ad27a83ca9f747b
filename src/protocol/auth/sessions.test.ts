/** Tests token login and the audit trail on sessions with a simulated clock. */
import { expect, test } from 'vitest';
import type { AuditEvent, TokenPort } from '#protocol/acl/login.ts';
import { Logins } from '#node/session/connection/logins.ts';
import { continueAs, profileOf } from '#node/session/connection/profile.ts';
import { APP_USER, request, type TestClient, TestHost } from '#node/session/testing/host.ts';
import { SUBJECT, TestIssuer } from './testing/issuer.ts';
import { TokenVerifier } from './token-verifier.ts';

const OK = '+OK\r\n';
const HOUR_MS = 3_600_000;
const POD = { ...APP_USER, name: 'pod', passwordSha256: [], tokenSubjects: [SUBJECT, 'second'] };
const issuer = new TestIssuer('ES256');

/** @param verifyMs the simulated duration of one verification. */
function member(verifyMs = 0) {
  const host = new TestHost([APP_USER, POD]);
  const verifier = new TokenVerifier({ warn: () => undefined });
  verifier.trust(issuer.trust);
  const tokens: TokenPort = {
    trust: (trust) => verifier.trust(trust),
    verify: (...args) => {
      host.nowMs += verifyMs;
      return verifier.verify(...args);
    },
  };
  const events: AuditEvent[] = [];
  const audit = { record: (event: AuditEvent) => events.push(event) };
  const logins = new Logins(
    { clock: host.clock, tokens, audit, wake: () => undefined },
    host.serving.waits,
  );
  Object.assign(host.serving, { logins });
  const token = (sub = SUBJECT): string => {
    const now = host.nowMs / 1000;
    return issuer.token({ sub, iat: now, nbf: now, exp: now + 600 });
  };
  const logIn = (sub = SUBJECT): TestClient => {
    const client = host.connect();
    expect(client.send('AUTH', 'pod', token(sub))).toBe(OK);
    return client;
  };
  const pass = (hours: number): void => {
    host.nowMs += hours * HOUR_MS;
    host.serving.logins.closeExpired(host.nowMs, host.sessions);
    host.endTurn();
  };
  return { host, events, token, logIn, pass };
}

const areOpen = (...clients: TestClient[]): boolean[] =>
  clients.map(({ connection }) => connection.state === 'open');

test('a token logs in only as a user that lists its subject, and not inside MULTI', () => {
  const { host, events, token } = member();
  const client = host.connect();
  expect(client.send('AUTH', 'pod', token('another'))).toMatch(/^-WRONGPASS/);
  expect(client.send('AUTH', 'app', token())).toMatch(/^-WRONGPASS/);
  expect(client.send('AUTH', 'pod', '')).toMatch(/^-WRONGPASS/);
  expect(client.send('HELLO', 3, 'AUTH', 'pod', token())).toMatch(/^%7/);
  client.send('MULTI');
  client.send('AUTH', 'pod', token());
  expect(client.send('EXEC')).toContain('WRONGPASS');
  expect(events).toMatchObject([
    { audit: 'login-failed', user: 'pod', reason: 'wrong-subject', subject: 'another' },
    { audit: 'login-failed', user: 'app', reason: 'wrong-password' },
    { audit: 'login-failed', reason: 'malformed-token' },
    { audit: 'login', user: 'pod', method: 'token', subject: SUBJECT },
    { audit: 'login-failed', reason: 'token-in-transaction' },
  ]);
});

test('a connection is closed 12 hours after its last token login', () => {
  const { token, logIn, pass } = member();
  const [failed, blocked, monitoring, renewed, switched, reset] = Array.from({ length: 6 }, () =>
    logIn(),
  );
  const old = token();
  blocked.send('BLPOP', 'app:list', 0);
  monitoring.send('MONITOR');
  pass(11.8);
  expect(areOpen(failed, blocked, monitoring)).toEqual([true, true, true]);
  expect(failed.send('AUTH', 'pod', old)).toMatch(/^-WRONGPASS/);
  renewed.send('AUTH', 'pod', token());
  switched.send('AUTH', 'app', 'secret');
  reset.send('RESET');
  pass(0.2);
  expect(areOpen(failed, blocked, monitoring, renewed)).toEqual([false, false, false, true]);
  pass(11.8);
  expect(areOpen(renewed, switched, reset)).toEqual([false, true, true]);
});

test('a write that has run is answered before the 12-hour limit closes the connection', () => {
  const { host, logIn, pass } = member();
  const client = logIn();
  host.durable = true;
  expect(client.send('SET', 'app:k', 'v')).toBe('');
  pass(12);
  client.send('PING');
  host.commit();
  expect([client.connection.take(), client.connection.state]).toEqual([OK, 'closed']);
});

test('removing a subject closes only its connections, and a change to passwords closes the rest', () => {
  const { host, logIn } = member();
  const clients = [logIn(), logIn('second')];
  host.setUsers([{ ...POD, tokenSubjects: ['second'] }]);
  expect(areOpen(...clients)).toEqual([false, true]);
  host.setUsers([{ ...APP_USER, name: 'pod' }]);
  expect(areOpen(...clients)).toEqual([false, false]);
});

test('a connection that is proxied after its token expired keeps its subject and its deadline', () => {
  const [replica, primary] = [member(), member()];
  const { session } = replica.logIn();
  replica.pass(11);
  const profile: unknown = JSON.parse(JSON.stringify(profileOf(session, replica.host.nowMs)));
  const proxied = primary.host.connect();
  expect(continueAs(proxied.session, profile)).toBe(true);
  primary.pass(0.8);
  expect(proxied.send('SET', 'app:k', 'v')).toBe(OK);
  primary.pass(0.2);
  expect(areOpen(proxied)).toEqual([false]);
  primary.host.setUsers([{ ...POD, tokenSubjects: ['second'] }]);
  expect(continueAs(primary.host.connect().session, profile)).toBe(false);
});

test('token logins beyond the budget wait in arrival order, while other clients are served', () => {
  const { host, token } = member(1);
  const [flooding, gone, waiting, other] = Array.from({ length: 4 }, () => host.connect());
  flooding.raw(Buffer.concat(Array.from({ length: 3 }, () => request('AUTH', 'pod', 'invalid'))));
  gone.send('AUTH', 'pod', token());
  gone.session.closed();
  waiting.raw(Buffer.concat([request('HELLO', 2, 'AUTH', 'pod', token()), request('PING')]));
  expect(other.send('AUTH', 'app', 'secret')).toBe(OK);
  expect(other.send('SET', 'app:k', 'v')).toBe(OK);
  const iterations = Array.from({ length: 5 }, () => {
    const replies = flooding.connection.take() + waiting.connection.take();
    host.serving.logins.turnStarted();
    return replies.match(/WRONGPASS|PONG/g);
  });
  expect(iterations).toEqual([['WRONGPASS'], ['WRONGPASS'], ['PONG'], ['WRONGPASS'], null]);
  expect(waiting.connection.paused).toBe(false);
});

test('the audit trail names denied commands, but no key, channel or unknown user', () => {
  const { events, logIn } = member();
  const client = logIn();
  client.send('AUTH', 'my-secret', 'app');
  client.send('GET', 'session:secret');
  client.send('PUBLISH', 'secret', 'secret');
  client.send('EVAL', 'return redis.call("flushall")', 0);
  expect(events.slice(1)).toMatchObject([
    { audit: 'login-failed', reason: 'unknown-user', address: '127.0.0.1:40001', clientId: 1 },
    { audit: 'denied', user: 'pod', subject: SUBJECT, reason: 'key', command: 'get' },
    { audit: 'denied', reason: 'channel', command: 'publish', context: 'toplevel' },
    { audit: 'denied', reason: 'command', command: 'flushall', context: 'lua' },
  ]);
  expect(JSON.stringify(events)).not.toContain('secret');
});
