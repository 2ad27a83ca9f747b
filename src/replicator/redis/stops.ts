/** Lists the reasons for which following a Redis source stops permanently. No message contains a value. */
import { printable } from '#base/printable.ts';
import { StopFollowing } from '#replicator/target/stop.ts';

const MAX_NAME_LENGTH = 64;

function stop(code: string, fault: string, isInconsistent = false): StopFollowing {
  return new StopFollowing(code, `${fault}; create a new following cluster`, isInconsistent);
}

export function cannotResume(address: string): StopFollowing {
  return stop(
    'CannotResume',
    `${address} cannot continue its replication stream: it has restarted, possibly empty, or repl-backlog-size did not cover an interruption`,
  );
}

export function sourceDiverged(address: string): StopFollowing {
  return stop(
    'SourceDiverged',
    `the failover to ${address} lost writes that the target may have applied`,
  );
}

export function sourceResharded(evidence: string): StopFollowing {
  return stop(
    'SourceResharded',
    `the source has moved slots (${evidence}), so keys may be missing or outdated`,
    true,
  );
}

export function unsupportedCommand(name: string, quotedKey = ''): StopFollowing {
  return stop(
    'UnsupportedCommand',
    `the source sent ${printable(name.slice(0, MAX_NAME_LENGTH))}${quotedKey && ` ${quotedKey}`}, which Holdfast cannot replicate`,
  );
}

export function invalidStream(): StopFollowing {
  return stop('InvalidStream', 'the source sent a malformed replication stream');
}

export function transactionTooLarge(maxBytes: number): StopFollowing {
  return stop(
    'TransactionTooLarge',
    `the source sent a command or transaction of more than ${maxBytes} bytes`,
  );
}
