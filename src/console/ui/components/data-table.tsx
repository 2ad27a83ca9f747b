/** A table that scrolls sideways on narrow screens, and shows long lists a page at a time. */
import { Paper, Table } from '@mantine/core';
import type { ReactNode } from 'react';
import { Paged } from './paged.tsx';

const PAGE_ROWS = 50;

interface Props<Row> {
  readonly label: string;
  readonly rows: readonly Row[];
  /** Required if cells have state. */
  readonly keyOf?: (row: Row) => string;
  /** The content of each column, by heading. */
  readonly columns: Readonly<Record<string, (row: Row) => ReactNode>>;
}

export function DataTable<Row>({ label, rows, keyOf, columns }: Props<Row>): ReactNode {
  const headings = Object.keys(columns);
  return (
    <Paged items={rows} pageSize={PAGE_ROWS}>
      {(page) => (
        <Paper role="region" aria-label={label} tabIndex={0} style={{ overflowX: 'auto' }}>
          <Table miw={headings.length * 150} horizontalSpacing="md">
            <Table.Thead>
              <Table.Tr>
                {headings.map((heading) => (
                  <Table.Th key={heading}>{heading}</Table.Th>
                ))}
              </Table.Tr>
            </Table.Thead>
            <Table.Tbody style={{ whiteSpace: 'nowrap' }}>
              {page.map((row, at) => (
                <Table.Tr key={keyOf?.(row) ?? at}>
                  {headings.map((heading) => (
                    <Table.Td key={heading}>{columns[heading](row)}</Table.Td>
                  ))}
                </Table.Tr>
              ))}
            </Table.Tbody>
          </Table>
        </Paper>
      )}
    </Paged>
  );
}
