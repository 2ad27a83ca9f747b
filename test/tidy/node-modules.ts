/** Lists the modules of `src/node` with their permitted imports. modules.ts has all others. */

export interface Module {
  readonly pure: boolean;
  /** Modules, `node:*` modules and npm packages, by prefix. */
  readonly may: readonly string[];
}

export const NODE_MODULES: Record<string, Module> = {
  'src/node/resp': { pure: true, may: ['#base'] },
  'src/node/data': { pure: true, may: ['#base'] },
  'src/node/json': { pure: true, may: ['#base'] },
  'src/node/keyspace': { pure: true, may: ['#base', '#node/data', '#node/json'] },
  'src/node/rdb': { pure: true, may: ['#base', '#node/resp', '#node/data', '#node/json'] },
  'src/node/acl': { pure: true, may: ['#base'] },
  'src/node/config': { pure: true, may: ['#base'] },
  'src/node/lua': { pure: true, may: ['#base', '#node/resp'] },
  'src/node/pubsub': { pure: true, may: ['#base', '#node/resp'] },
  'src/node/search': {
    pure: true,
    may: [
      '#base',
      '#node/resp',
      '#node/data',
      '#node/json',
      '#node/keyspace',
      '#node/vectors',
      'porter2',
    ],
  },
  'src/node/commands': {
    pure: true,
    may: [
      '#base',
      '#node/resp',
      '#node/data',
      '#node/json',
      '#node/keyspace',
      '#node/acl',
      '#node/pubsub',
      '#node/rdb',
      '#node/lua',
      '#node/search',
    ],
  },
  'src/node/session': {
    pure: true,
    may: [
      '#base',
      '#node/resp',
      '#node/acl',
      '#node/keyspace',
      '#node/pubsub',
      '#node/commands',
      '#node/lua',
      '#node/search',
    ],
  },
  'src/node/following': { pure: true, may: ['#base', '#node/keyspace'] },
  'src/node/snapshot': {
    pure: true,
    may: ['#base', '#node/data', '#node/following', '#node/keyspace'],
  },
  'src/node/raft': { pure: true, may: ['#base'] },
  'src/node/cluster': { pure: true, may: ['#base'] },
  'src/node/migration': { pure: true, may: ['#base', '#node/cluster'] },
  'src/node/feed': {
    pure: true,
    may: ['#base', '#node/acl', '#node/cluster', '#node/migration', '#node/raft', '#node/snapshot'],
  },
  'src/node/shard': {
    pure: true,
    may: [
      '#base',
      '#node/following',
      '#node/feed',
      '#node/migration',
      '#node/search',
      '#node/vectors',
      '#node/raft',
      '#node/keyspace',
      '#node/commands',
      '#node/session',
      '#node/snapshot',
      '#node/cluster',
      '#node/acl',
      '#node/config',
      '#node/resp',
    ],
  },
  'src/node/sentinel': {
    pure: true,
    may: [
      '#base',
      '#node/resp',
      '#node/pubsub',
      '#node/cluster',
      '#node/session/checks.ts',
      '#node/session/connection/client-memory.ts',
      '#node/shard/ports.ts',
    ],
  },
  'src/node/vectors': { pure: true, may: ['#base'] },
  'src/node/vector-threads': { pure: false, may: ['#base', '#node/gc', '#node/vectors', 'node:'] },
  'src/node/gc': { pure: false, may: ['node:'] },
  'src/node/io': { pure: false, may: ['#base', 'node:'] },
  'src/node/log': {
    pure: false,
    may: [
      '#base',
      '#node/gc',
      '#node/io/native',
      '#node/shard/ports.ts',
      '#node/raft/entry.ts',
      '#node/raft/hard-state.ts',
      '#node/raft/raft.ts',
      'node:',
    ],
  },
  'src/node/net': {
    pure: false,
    may: ['#base', '#node/io', '#node/resp', '#node/shard/ports.ts', 'node:', 'pino'],
  },
  'src/node/auth': { pure: false, may: ['#base', '#node/acl', 'node:', 'pino'] },
  'src/node/heartbeat': {
    pure: false,
    may: ['#base', '#node/io', '#node/shard/ports.ts', '#node/net', 'node:'],
  },
  'src/node/io-threads': {
    pure: false,
    may: ['#base', '#node/io', '#node/shard/ports.ts', '#node/net', 'node:'],
  },
  'src/node/admin': {
    pure: false,
    may: [
      '#base',
      '#node/acl',
      '#node/config',
      '#node/feed',
      '#node/following',
      '#node/shard',
      'node:',
      'prom-client',
      'pino',
    ],
  },
  'src/node/main.ts': { pure: false, may: ['#base', '#node', 'node:', 'pino'] },
  'src/node/server': { pure: false, may: ['#base', '#node', 'node:', 'pino'] },
};
