/**
 * Reads the shards and members of a local cluster from its folder: the bootstrap records, the marker files next to
 * them, and the members' data directories. Creating a record's file forms the shard.
 */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { BootstrapRecord } from '#protocol/admin/wire.ts';
import { type Member, parseMemberName } from '#control/topology/members.ts';
import type { ShardRecords } from '#control/topology/shards.ts';
import { type ClusterFiles, createFile, readJson, type ShardMark } from './files.ts';

/** Returns undefined before the shard is formed. */
export function readRecord(files: ClusterFiles, shard: string): BootstrapRecord | undefined {
  return (readJson(files.identity(shard)) as BootstrapRecord | null) ?? undefined;
}

/** Returns the records of all formed shards that have not been removed, in order. */
export function readRecords(files: ClusterFiles): readonly BootstrapRecord[] {
  return readShardRecords(files).formed;
}

export function readShardRecords(files: ClusterFiles): ShardRecords {
  const all = namesIn(files)
    .filter((name) => name.startsWith(SHARD))
    .flatMap((name) => readRecord(files, name.slice(SHARD.length)) ?? []);
  const isMarked = (mark: ShardMark) => (record: BootstrapRecord) =>
    existsSync(files.mark(record.shard, mark));
  const retired = all.filter(isMarked('retired'));
  const formed = all.filter((record) => !retired.includes(record));
  return {
    formed,
    retiring: new Set(formed.filter(isMarked('retiring')).map(({ shard }) => shard)),
    retired,
    held: heldShards(files),
    isAdopted: all.some(isMarked('adopted')),
  };
}

/** Marks are permanent, so the name of a shard is never reused. */
export function markShard(files: ClusterFiles, shard: string, mark: ShardMark): void {
  createFile(files.mark(shard, mark), '');
}

/** Returns the members that have a data folder, whether or not the manifest requests them. */
export function existingMembers(files: ClusterFiles, cluster: string): readonly Member[] {
  return namesIn(files).flatMap((name): readonly Member[] => {
    const member = parseMemberName(name);
    if (member?.cluster !== cluster || !existsSync(files.member(name).data)) return [];
    const { shard, kind, ordinal } = member;
    return [{ name, shard, kind, ordinal }];
  });
}

/** Returns the names of the shards for which a formed member's disk exists. */
function heldShards(files: ClusterFiles): readonly string[] {
  const shards = namesIn(files).flatMap((name) => {
    const member = parseMemberName(name);
    const isHeld = member !== undefined && wasFormed(files, name);
    return isHeld ? [member.shard] : [];
  });
  return [...new Set(shards)];
}

/** True if the member's disk ever belonged to a shard. A node stores its bootstrap record under this file name. */
export function wasFormed(files: ClusterFiles, member: string): boolean {
  return existsSync(join(files.member(member).data, 'bootstrap.json'));
}

function namesIn({ root }: ClusterFiles): readonly string[] {
  return existsSync(root) ? readdirSync(root).toSorted() : [];
}

/** The prefix of a shard's folder name, as in `files.identity`. */
const SHARD = 'shard-';
