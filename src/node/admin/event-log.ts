/**
 * Logs a member's events, such as leader changes and snapshots, with structured fields. It logs no stored values, and a
 * key's name only for a conflict.
 */
import type { Logger } from 'pino';
import { latin1 } from '#base/bytes.ts';
import type { MemberEvents } from '#node/shard/info/events.ts';

const MAX_KEY_BYTES = 256;

/** The start of a key's name in printable ASCII, with other bytes as `\xNN`. */
function printableKey(key: Uint8Array): string {
  const name = latin1(key.subarray(0, MAX_KEY_BYTES));
  return name.replace(
    /[^ -[\]-~]/g,
    (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`,
  );
}

export function logMemberEvents(log: Logger): MemberEvents {
  let lastDiscarded = '';
  return {
    leaderChanged: (term, leaderId, role) => log.info({ term, leaderId, role }, 'leader changed'),
    stateChanged: (state, term) => log.info({ state, term }, 'state changed'),
    keyspaceRebuilding: (commitIndex) => log.warn({ commitIndex }, 'rebuilding the keyspace'),
    clockJumped: (byMs) => log.warn({ byMs }, 'clock jumped; lease dropped'),
    settingsApplied: (revision) => log.info({ revision }, 'settings applied'),
    snapshotStarted: (index) => log.info({ index }, 'snapshot started'),
    snapshotPublished: (index, sizeBytes, tookMs) =>
      log.info({ index, sizeBytes, tookMs: Math.round(tookMs) }, 'snapshot published'),
    snapshotDiscarded(index, reason) {
      // A log member asks for a snapshot twice a second until a data member has written it.
      if (lastDiscarded !== `${index} ${reason}`) log.warn({ index, reason }, 'snapshot discarded');
      lastDiscarded = `${index} ${reason}`;
    },
    snapshotDiffers: (index) =>
      log.error({ index }, 'a snapshot on this member differs from the primary’s data'),
    conflict: (index, key, reason) =>
      log.error(
        { index, key: key === null ? undefined : printableKey(key), reason },
        'committed data does not fit the keyspace; comparing digests with the primary',
      ),
    snapshotInstalled: (index) => log.info({ index }, 'snapshot installed'),
    memberTooOld: (memberId) =>
      log.error(
        { memberId },
        'a member runs an older version that cannot read the log; upgrade it',
      ),
    webRequestRefused: (address) =>
      log.warn({ address }, 'possible attack: POST or Host: as a command; connection closed'),
    pipelineRefused: (address) =>
      log.warn(
        { address },
        'closed a stalled client whose pipeline does not fit into memory; split the pipeline',
      ),
    clientsEvicted: (count) =>
      log.warn(
        { count },
        'closed clients whose buffers filled the client memory; read replies and finish requests sooner, or give the member more memory',
      ),
    outdated: () =>
      log.error('the shard was recovered without this member; restarting with an empty disk'),
    userRefused: (message) => log.error({ reason: message }, 'ignoring an unsupported user'),
  };
}
