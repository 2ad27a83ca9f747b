/**
 * Compares the latency of a bystander's durable SET while other clients log in with passwords or with tokens. The
 * connections use no TLS, because a handshake costs more than a token and would hide the difference.
 */
import { hash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { UserSetting } from '#protocol/admin/wire.ts';
import type { LoginStorm } from '#bench/load/login-storm-process.ts';
import { prepareLoginStorm, runLoad } from '#bench/load/run.ts';
import { formatNumber, table } from '#bench/measure/markdown.ts';
import { median } from '#bench/measure/median.ts';
import { holdfast } from '#bench/servers/holdfast.ts';
import { SUBJECT, TestIssuer } from '#protocol/auth/testing/issuer.ts';
import { type Group, type GroupContext, progress, scaled } from './group.ts';

const CLIENTS = 200;
/** More than a member caches, so that every login verifies a signature. */
const DISTINCT_TOKENS = 3000;
/** The storm also covers the start of the bystander's process. */
const EXTRA_SECONDS = 1.5;
const PASSWORD = 'password-of-the-benchmark';
const BASE_USER = { on: true, accessString: 'on ~* +@all', noPassword: false, passwordSha256: [] };
const USERS: readonly UserSetting[] = [
  { ...BASE_USER, name: 'default', noPassword: true },
  { ...BASE_USER, name: 'app', passwordSha256: [hash('sha256', PASSWORD)] },
  { ...BASE_USER, name: 'pod', tokenSubjects: [SUBJECT] },
];
const HEAD = ['', 'logins/s', 'bystander p50, ms', 'bystander p99, ms'];

type Credentials = Omit<LoginStorm, 'clients' | 'reconnects'>;

export const loginStorms: Group = {
  name: 'login-storms',
  usual: [],
  all: ['reconnecting', 'connected'],
  run,
};

function credentialsOf(rsa: TestIssuer, ec: TestIssuer): [string, Credentials][] {
  const tokens = (issuer: TestIssuer, length: number): Credentials => ({
    user: 'pod',
    passwords: Array.from({ length }, () => issuer.token()),
    isAccepted: true,
  });
  const forged = new TestIssuer('ES256').token({}, { kid: ec.trust.keys[0]['kid'] });
  return [
    ['password', { user: 'app', passwords: [PASSWORD], isAccepted: true }],
    ['wrong password', { user: 'app', passwords: ['wrong'], isAccepted: false }],
    ['cached RS256 tokens', tokens(rsa, CLIENTS)],
    ['new RS256 tokens', tokens(rsa, DISTINCT_TOKENS)],
    ['new ES256 tokens', tokens(ec, DISTINCT_TOKENS)],
    ['wrong ES256 signature', { user: 'pod', passwords: [forged], isAccepted: false }],
  ];
}

async function run({ settings, cases, directory }: GroupContext): Promise<string> {
  const [rsa, ec] = [new TestIssuer('RS256', 'bench'), new TestIssuer('ES256', 'bench')];
  const tokenTrust = { ...rsa.trust, keys: [...rsa.trust.keys, ...ec.trust.keys] };
  const credentials = credentialsOf(rsa, ec);
  const clients = scaled(CLIENTS, settings);
  const storms = new Map<string, LoginStorm | null>([['no storm', null]]);
  for (const name of cases) {
    for (const [title, one] of credentials) {
      storms.set(`${name}, ${title}`, { ...one, clients, reconnects: name === 'reconnecting' });
    }
  }
  const access = { users: USERS, tokenTrust };
  const server = await holdfast({ title: 'Holdfast', voters: 1, durability: 'sync', access }).start(
    directory,
  );
  const results = [...storms].map(([title, storm]) => ({ title, storm, rounds: [] as number[][] }));
  try {
    for (let round = 0; round < settings.rounds; round++) {
      for (const { title, storm, rounds } of results) {
        rounds.push(await measure(server.port, settings.seconds, storm, directory));
        progress(`login-storms: ${title}: ${rounds[round].map(formatNumber).join('; ')}`);
      }
    }
  } finally {
    await server.stop();
  }
  const rows = results.map(({ title, rounds }) => [
    title,
    ...rounds[0].map((_, cell) => formatNumber(median(rounds.map((one) => one[cell])))),
  ]);
  return `${clients} clients log in as fast as they can, while a bystander sends one SET at a time.\n\n${table(HEAD, rows)}`;
}

async function measure(
  port: number,
  seconds: number,
  storm: LoginStorm | null,
  directory: string,
): Promise<number[]> {
  const file = join(directory, 'login-storm.json');
  writeFileSync(file, JSON.stringify(storm));
  const begin =
    storm === null ? null : await prepareLoginStorm(port, seconds + EXTRA_SECONDS, file);
  const [logins, { p50Ms, p99Ms }] = await Promise.all([
    begin?.(),
    runLoad({ port, seconds, commands: ['SET key value'], connections: 1, pipeline: 1, keys: 1 }),
  ]);
  return [logins?.perSecond ?? 0, p50Ms, p99Ms];
}
