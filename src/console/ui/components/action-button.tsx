/** A button that explains why it is disabled. It stays focusable, so that keyboard users also get the reason. */
import { Button, type ButtonProps, Tooltip } from '@mantine/core';
import type { ReactNode } from 'react';

interface Props extends ButtonProps {
  /** The reason that the action is unavailable, or null. */
  readonly denial: string | null;
  readonly onClick?: () => void;
  /** The form of a submit button must also check the denial. */
  readonly type?: 'submit';
}

export function ActionButton({ denial, onClick, ...button }: Props): ReactNode {
  const isDenied = denial !== null;
  return (
    <Tooltip
      label={denial}
      disabled={!isDenied}
      events={{ hover: true, focus: true, touch: true }}
      multiline
      maw={320}
      withArrow
    >
      <Button
        variant="default"
        {...button}
        data-disabled={isDenied || undefined}
        aria-disabled={isDenied}
        aria-description={denial ?? undefined}
        onClick={isDenied ? undefined : onClick}
      />
    </Tooltip>
  );
}
