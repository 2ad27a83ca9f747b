/** Writes the code with which the usual clients connect to a cluster. Passwords come from the environment. */
import { shellWord } from '#base/shell-word.ts';

export const PASSWORD_VARIABLE = 'REDIS_PASSWORD';

export interface Snippet {
  readonly client: string;
  readonly code: string;
}

export interface ClientSettings {
  readonly host: string;
  readonly port: number;
  readonly clusterMode: boolean;
  /** '' without TLS. */
  readonly caFile: string;
  /** True if clients must present `client.crt` and `client.key`. */
  readonly needsCertificate: boolean;
  /** '' if clients need not log in. */
  readonly user: string;
}

export function snippetsFor(settings: ClientSettings): readonly Snippet[] {
  return [
    { client: 'redis-cli', code: redisCli(settings).map(shellWord).join(' ') },
    { client: 'redis-py', code: redisPy(settings).join('\n') },
    { client: 'ioredis', code: ioredis(settings).join('\n') },
    { client: 'node-redis', code: nodeRedis(settings).join('\n') },
    { client: 'go-redis', code: goRedis(settings).join('\n') },
  ];
}

/** A JSON string is also a string literal of Python, JavaScript and Go. */
function quote(text: string): string {
  return JSON.stringify(text);
}

function when(condition: string | boolean, ...lines: string[]): string[] {
  return condition ? lines : [];
}

function fields(indent: string, lines: readonly string[]): string[] {
  return lines.map((line) => `${indent}${line},`);
}

function redisCli(settings: ClientSettings): string[] {
  const { host, port, clusterMode, caFile, needsCertificate, user } = settings;
  return [
    'redis-cli',
    ...when(clusterMode, '-c'),
    '-h',
    host,
    '-p',
    String(port),
    ...when(caFile, '--tls', '--cacert', caFile),
    ...when(needsCertificate, '--cert', 'client.crt', '--key', 'client.key'),
    ...when(user, '--user', user, '--askpass'),
  ];
}

function redisPy(settings: ClientSettings): string[] {
  const { host, port, clusterMode, caFile, needsCertificate, user } = settings;
  return [
    ...when(user, 'import os'),
    'import redis',
    '',
    `client = redis.${clusterMode ? 'RedisCluster' : 'Redis'}(`,
    ...fields('    ', [
      `host=${quote(host)}`,
      `port=${port}`,
      ...when(caFile, 'ssl=True', `ssl_ca_certs=${quote(caFile)}`),
      ...when(needsCertificate, 'ssl_certfile="client.crt"', 'ssl_keyfile="client.key"'),
      ...when(user, `username=${quote(user)}`, `password=os.environ["${PASSWORD_VARIABLE}"]`),
    ]),
    ')',
  ];
}

/** Returns the imports and the variable `tls`. */
function nodePreamble(
  { caFile, needsCertificate }: ClientSettings,
  name: string,
  from: string,
): string[] {
  const files = fields('  ', [
    `ca: readFileSync(${quote(caFile)})`,
    ...when(
      needsCertificate,
      'cert: readFileSync("client.crt")',
      'key: readFileSync("client.key")',
    ),
  ]);
  return [
    ...when(caFile, importLine('readFileSync', 'node:fs')),
    importLine(name, from),
    '',
    ...when(caFile, 'const tls = {', ...files, '};'),
  ];
}

function importLine(name: string, module: string): string {
  return `import { ${name} } from ${quote(module)};`;
}

function nodeLogin(user: string): string[] {
  return when(user, `username: ${quote(user)}`, `password: process.env.${PASSWORD_VARIABLE}`);
}

function nested(name: string, options: readonly string[]): string[] {
  return when(options.length > 0, `${name}: { ${options.join(', ')} }`);
}

function ioredis(settings: ClientSettings): string[] {
  const { host, port, clusterMode, caFile, user } = settings;
  const address = [`host: ${quote(host)}`, `port: ${port}`];
  const options = [...when(caFile, 'tls'), ...nodeLogin(user)];
  // Without `dnsLookup`, the client verifies the certificate against an IP address.
  const ofCluster = [
    'dnsLookup: (host, done) => done(null, host)',
    ...nested('redisOptions', options),
  ];
  return [
    ...nodePreamble(settings, clusterMode ? 'Cluster' : 'Redis', 'ioredis'),
    `const client = new ${clusterMode ? `Cluster([{ ${address.join(', ')} }], {` : 'Redis({'}`,
    ...fields('  ', clusterMode ? ofCluster : [...address, ...options]),
    '});',
  ];
}

function nodeRedis(settings: ClientSettings): string[] {
  const { host, port, clusterMode, caFile, user } = settings;
  const create = clusterMode ? 'createCluster' : 'createClient';
  const url = `url: ${quote(`${caFile ? 'rediss' : 'redis'}://${host}:${port}`)}`;
  const options = [...when(caFile, 'socket: { tls: true, ...tls }'), ...nodeLogin(user)];
  const ofCluster = [`rootNodes: [{ ${url} }]`, ...nested('defaults', options)];
  return [
    ...nodePreamble(settings, create, 'redis'),
    `const client = ${create}({`,
    ...fields('  ', clusterMode ? ofCluster : [url, ...options]),
    '});',
    'client.on("error", console.error);',
    'await client.connect();',
  ];
}

function goRedis(settings: ClientSettings): string[] {
  const { host, port, clusterMode, caFile, needsCertificate, user } = settings;
  const address = quote(`${host}:${port}`);
  const kind = clusterMode ? 'Cluster' : '';
  const check = 'if err != nil {\n\tlog.Fatal(err)\n}';
  const tls = [
    'RootCAs: roots',
    ...when(needsCertificate, 'Certificates: []tls.Certificate{pair}'),
  ];
  return [
    '// go get github.com/redis/go-redis/v9',
    ...when(caFile, `ca, err := os.ReadFile(${quote(caFile)})`, check),
    ...when(caFile, 'roots := x509.NewCertPool()', 'roots.AppendCertsFromPEM(ca)'),
    ...when(
      needsCertificate,
      'pair, err := tls.LoadX509KeyPair("client.crt", "client.key")',
      check,
    ),
    `client := redis.New${kind}Client(&redis.${kind}Options{`,
    ...fields('\t', [
      clusterMode ? `Addrs: []string{${address}}` : `Addr: ${address}`,
      ...when(caFile, `TLSConfig: &tls.Config{${tls.join(', ')}}`),
      ...when(user, `Username: ${quote(user)}`, `Password: os.Getenv("${PASSWORD_VARIABLE}")`),
    ]),
    '})',
  ];
}
