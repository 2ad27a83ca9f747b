/**
 * Writes the replies to SENTINEL, ROLE and INFO on the Sentinel port, with the fields of Redis Sentinel that apply to a
 * shard.
 */
import { nodeIdOf } from '#protocol/slots/descriptor.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import type { ReplyWriter } from '#protocol/resp/reply.ts';
import type { Instance, ShardView } from './shard-view.ts';

type Fields = readonly (readonly [string, string | number])[];

/** SENTINEL subcommands about one master, by name. */
export const ABOUT_MASTER: Readonly<
  Record<string, (reply: ReplyWriter, view: ShardView, master: Instance) => void>
> = {
  master: (reply, view, master) => writeFields(reply, masterFields(view, master)),
  replicas: writeReplicas,
  slaves: writeReplicas,
  sentinels: (reply, { sentinels }) => {
    reply.array(sentinels.length);
    for (const one of sentinels) {
      writeFields(reply, [
        ...common(one.id, one, 'sentinel'),
        ['last-hello-message', 0],
        ['voted-leader', '?'],
        ['voted-leader-epoch', 0],
      ]);
    }
  },
  ckquorum: (reply, { quorum, usable }) => {
    if (usable >= quorum) {
      reply.simple(
        `OK ${usable} usable Sentinels. Quorum and failover authorization can be reached`,
      );
    } else reply.error(ERRORS.noQuorum(usable));
  },
};

export function writeAddress(reply: ReplyWriter, master: Instance | null): void {
  if (master === null) {
    reply.nullArray();
    return;
  }
  reply.array(2);
  reply.bulkText(master.host);
  reply.bulkText(String(master.port));
}

export function writeMasters(reply: ReplyWriter, view: ShardView): void {
  const { master } = view;
  reply.array(master === null ? 0 : 1);
  if (master !== null) writeFields(reply, masterFields(view, master));
}

function writeReplicas(reply: ReplyWriter, { replicas }: ShardView, master: Instance): void {
  reply.array(replicas.length);
  for (const replica of replicas) {
    writeFields(reply, [
      ...common(`${replica.host}:${replica.port}`, replica, 'slave'),
      ['info-refresh', 0],
      ['role-reported', 'slave'],
      ['role-reported-time', 0],
      ['master-link-down-time', 0],
      ['master-link-status', replica.online && master.online ? 'ok' : 'err'],
      ['master-host', master.host],
      ['master-port', master.port],
      ['slave-priority', 100],
      ['slave-repl-offset', 0],
      ['replica-announced', 1],
    ]);
  }
}

function masterFields(view: ShardView, master: Instance): Fields {
  return [
    ...common(view.name, master, 'master'),
    ['info-refresh', 0],
    ['role-reported', 'master'],
    ['role-reported-time', 0],
    ['config-epoch', view.epoch],
    ['num-slaves', view.replicas.length],
    ['num-other-sentinels', view.sentinels.length],
    ['quorum', view.quorum],
    ['failover-timeout', 180_000],
    ['parallel-syncs', 1],
  ];
}

/**
 * Returns the fields common to all instance types. Members do not ping by the Sentinel protocol, so the ping times are
 * 0.
 */
function common(name: string, { id, host, port, online }: Instance, kind: string): Fields {
  const flags = online ? kind : `s_down,${kind === 'master' ? 'o_down,' : ''}${kind},disconnected`;
  return [
    ['name', name],
    ['ip', host],
    ['port', port],
    ['runid', id],
    ['flags', flags],
    ['link-pending-commands', 0],
    ['link-refcount', 1],
    ['last-ping-sent', 0],
    ['last-ok-ping-reply', 0],
    ['last-ping-reply', 0],
    ['down-after-milliseconds', 1000],
  ];
}

function writeFields(reply: ReplyWriter, fields: Fields): void {
  reply.map(fields.length);
  for (const [name, value] of fields) {
    reply.bulkText(name);
    reply.bulkText(String(value));
  }
}

export function writeRole(reply: ReplyWriter, { name, master }: ShardView): void {
  reply.array(2);
  reply.bulkText('sentinel');
  reply.array(master === null ? 0 : 1);
  if (master !== null) reply.bulkText(name);
}

export interface ServerInfo {
  readonly engine: {
    readonly name: string;
    readonly version: string;
    readonly redisVersion: string;
  };
  /** memberId. */
  readonly self: string;
  readonly port: number;
}

/** @param wanted section names in lower case; empty for all sections. */
export function infoText(view: ShardView, server: ServerInfo, wanted: readonly string[]): string {
  const { name, master, replicas, sentinels } = view;
  const isValkey = server.engine.name === 'valkey';
  const sections: Readonly<Record<string, readonly string[]>> = {
    Server: [
      `redis_version:${server.engine.redisVersion}`,
      ...(isValkey ? ['server_name:valkey', `valkey_version:${server.engine.version}`] : []),
      `${isValkey ? 'server_mode' : 'redis_mode'}:sentinel`,
      `run_id:${nodeIdOf(server.self)}`,
      `tcp_port:${server.port}`,
    ],
    Sentinel: [
      `sentinel_masters:${master === null ? 0 : 1}`,
      'sentinel_tilt:0',
      'sentinel_tilt_since_seconds:-1',
      'sentinel_running_scripts:0',
      'sentinel_scripts_queue_length:0',
      'sentinel_simulate_failure_flags:0',
      ...(master === null
        ? []
        : [
            `master0:name=${name},status=${master.online ? 'ok' : 'odown'},address=${master.host}:${master.port},slaves=${replicas.length},sentinels=${sentinels.length + 1}`,
          ]),
    ],
  };
  const isAll = wanted.length === 0 || wanted.some((section) => ALL.includes(section));
  return Object.entries(sections)
    .filter(([section]) => isAll || wanted.includes(section.toLowerCase()))
    .map(([section, lines]) => [`# ${section}`, ...lines, ''].join('\r\n'))
    .join('\r\n');
}

const ALL = ['all', 'default', 'everything'];
