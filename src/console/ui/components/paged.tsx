/** Renders one page of a list, with controls if there are more. */
import { Pagination } from '@mantine/core';
import { type ReactNode, useState } from 'react';

interface Props<Item> {
  readonly items: readonly Item[];
  readonly pageSize: number;
  readonly children: (page: readonly Item[]) => ReactNode;
}

export function Paged<Item>({ items, pageSize, children }: Props<Item>): ReactNode {
  const [chosen, setChosen] = useState(1);
  const total = Math.max(1, Math.ceil(items.length / pageSize));
  const page = Math.min(chosen, total);
  return (
    <>
      {children(items.slice((page - 1) * pageSize, page * pageSize))}
      <Pagination
        total={total}
        value={page}
        onChange={setChosen}
        size="sm"
        hideWithOnePage
        getControlProps={(control) => ({ 'aria-label': `${control} page` })}
      />
    </>
  );
}
