/**
 * Decides whether a command may run on this member now, from its slot, the member's role, switchovers, slot migrations,
 * paused scripts and memory pressure.
 */
import type { CommandEntry } from '#engine/commands/command-index.ts';
import { growsMemory } from '#node/session/checks.ts';
import type { Refusal } from '#node/session/host.ts';
import type { Session } from '#node/session/session.ts';
import type { MemberState } from '#node/shard/member-state.ts';
import type { MigrationWaiters } from '#node/shard/slots/migration-waiters.ts';
import { PARK, type Routes } from '#node/shard/slots/routes.ts';
import type { Proxying } from './proxying.ts';
import { CLUSTER_DOWN, READ_ONLY, STALE } from './refusals.ts';
import type { ServingView } from './serving-view.ts';

export type RoutingMember = Pick<MemberState, 'applier' | 'parking' | 'slotMigration' | 'state'>;

interface RoutingHost
  extends Pick<
    ServingView,
    'electing' | 'freshReplica' | 'gate' | 'owns' | 'replicaRead' | 'runner' | 'waits'
  > {
  readonly clusterMode: boolean;
  readonly migrationWaiters: MigrationWaiters;
  readonly proxying: Proxying;
}

export class Routing {
  readonly #member: RoutingMember;
  readonly #host: RoutingHost;
  readonly #routes: Routes;
  readonly #migrations: RoutingMember['slotMigration']['migrations'];

  constructor(member: RoutingMember, host: RoutingHost, routes: Routes) {
    this.#member = member;
    this.#host = host;
    this.#routes = routes;
    this.#migrations = member.slotMigration.migrations;
  }

  /** See `Router.route`. */
  route(slot: number, write: boolean, session: Session, entry: CommandEntry): Refusal | null {
    const host = this.#host;
    // Pub/Sub needs neither the keyspace nor the primary: every member of the shard serves its channels.
    if (entry.isAboutChannels) {
      if (slot < 0 || host.owns(slot)) return null;
      // The source names this shard as the owner before the import has ended.
      const isMigrating = this.#migrations.active && this.#member.state === 'primary';
      if (isMigrating && host.migrationWaiters.holds(session, entry, slot, false)) return PARK;
      return this.#routes.toOwner(slot, session.connection.listener);
    }
    const changes = write || (entry.isExec ? session.transaction : entry).mayReplicate;
    if (this.#migrations.active && this.#member.state === 'primary') {
      if (host.migrationWaiters.holds(session, entry, slot, changes)) return PARK;
    }
    let refusal = this.#routeByRole(slot, write, session);
    if (refusal === null && host.runner.holdsCommands) refusal = PARK;
    if (refusal === null && changes && host.gate.delaysChanges) refusal = PARK;
    if (refusal === PARK) this.#host.waits.add(session, 'shard');
    if (refusal !== null || !changes || !host.gate.delaysGrowth) return refusal;
    const { transaction } = session;
    if (!growsMemory(entry, transaction) && !(entry.isExec ? transaction : entry).mayReplicate)
      return null;
    host.waits.add(session, 'memory');
    return PARK;
  }

  /** See `Router.routeToPrimary`. */
  routeToPrimary(session: Session, entry: CommandEntry): Refusal | null {
    const { proxying } = this.#host;
    if (this.#member.parking && this.#member.state === 'primary' && mayLoadScript(entry)) {
      this.#host.waits.add(session, 'shard');
      return PARK;
    }
    const refusal = proxying.route(session, entry);
    if (refusal === PARK)
      this.#host.waits.add(session, proxying.isProxied(session) ? 'proxy' : 'shard');
    return refusal;
  }

  /** Commands would still be parked. */
  get #mustPark(): boolean {
    const { applier, state } = this.#member;
    const host = this.#host;
    if (state === 'primary') return !host.gate.allows('parkedCommands');
    if (applier.isMidEntry && !applier.isMidLongEntry) return true;
    return host.runner.holdsCommands || state === 'pending' || host.electing;
  }

  /** Parked commands can be run or redirected in the next iteration. */
  get parkedMayGo(): boolean {
    return this.#host.waits.count('shard') > 0 && !this.#mustPark && !this.#host.gate.delaysChanges;
  }

  #routeByRole(slot: number, write: boolean, session: Session): Refusal | null {
    const member = this.#member;
    const host = this.#host;
    if (slot >= 0 && !host.owns(slot)) {
      return this.#routes.toOwner(slot, session.connection.listener);
    }
    if (member.state === 'primary') {
      if (member.parking) return PARK;
      return write ? host.gate.admitOrParkWrite(session) : null;
    }
    if (member.state === 'pending') return PARK;
    if (!write && (session.readOnly || slot < 0)) {
      host.replicaRead();
      const isStale = !host.freshReplica;
      if (!isStale && !member.applier.isMidEntry) return null;
      const redirects = (isStale || member.applier.isMidLongEntry) && slot >= 0 && host.clusterMode;
      const moved = redirects ? this.#routes.toPrimary(session.connection.listener) : null;
      return moved ?? (isStale ? STALE : PARK);
    }
    if (slot < 0) return READ_ONLY;
    const moved = this.#routes.toPrimary(session.connection.listener);
    if (moved !== null) return moved;
    return host.electing ? PARK : CLUSTER_DOWN;
  }
}

/** SCRIPT LOAD touches no key, but it waits for a switchover so that the next primary stores the script. */
function mayLoadScript({ isExec, spec, whileBusy }: CommandEntry): boolean {
  return isExec || (spec.group === 'scripting' && !whileBusy);
}
