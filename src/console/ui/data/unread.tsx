/** Names the members that are missing from a merged result. */
import { Alert } from '@mantine/core';
import type { ReactNode } from 'react';
import { countOf } from '#console/ui/components/format.tsx';
import type { Unread } from '#management/model/data/views.ts';

const LISTED_FAILURES = 5;

export function UnreadMembers({ unread }: { unread: readonly Unread[] }): ReactNode {
  if (unread.length === 0) return null;
  return (
    <Alert color="yellow" title={`${countOf(unread.length, 'member')} could not be read`}>
      {unread.slice(0, LISTED_FAILURES).map(({ member, reason }) => (
        <div key={member} className="user-text">
          {member}: {reason}
        </div>
      ))}
    </Alert>
  );
}
