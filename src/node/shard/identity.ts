/** Defines a member's identity (cluster, shard, name, ID and kind), which the shard's bootstrap record fixes. */
export interface MemberIdentity {
  readonly clusterId: string;
  readonly cluster: string;
  readonly shard: string;
  readonly name: string;
  /** 16 lower-case hexadecimal digits. */
  readonly memberId: string;
  readonly kind: 'data' | 'log';
  /** The memberIds of the log members. Updated as new members become known. */
  readonly logMembers: ReadonlySet<string>;
  /** The format level that each member has reported, by memberId. Updated as members report it. */
  readonly formatLevels: ReadonlyMap<string, number>;
  /** Version of this program. */
  readonly version: string;
}
