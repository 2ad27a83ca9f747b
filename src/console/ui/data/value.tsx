/** Renders one page of a value as text, a hex dump, JSON or a table. */
import { Alert, Code, SegmentedControl, Table, Text } from '@mantine/core';
import { memo, type ReactNode, useState } from 'react';
import { countOf } from '#console/ui/components/format.tsx';
import { ErrorAlert } from '#console/ui/components/states.tsx';
import { hexDump, unescapeBytes } from '#protocol/resp/escapes.ts';
import type { ElementTable, Excerpt, ValueContent } from '#management/model/data/views.ts';
import { size } from '#management/model/units.ts';
import classes from './data.module.css';
import { CollapsedText, ExcerptText, Remark } from './excerpt.tsx';

/** Memoized, because the cluster page renders after each poll. */
export const Value = memo(({ content, page }: { content: ValueContent; page: number }) => {
  if (content.kind === 'error') return <ErrorAlert error={new Error(content.message)} />;
  if (content.kind === 'table') return <Elements key={page} {...content} />;
  if (content.kind === 'bytes') return <Bytes {...content} />;
  return (
    <>
      <Block>
        <ExcerptText text={content.value.text} />
      </Block>
      <Truncation value={content.value} remedy="Enter a path to see another part." />
    </>
  );
});

function Block({ children }: { children: ReactNode }): ReactNode {
  return (
    <Code block tabIndex={0} className={classes.value}>
      {children}
    </Code>
  );
}

function Truncation({ value, remedy }: { value: Excerpt; remedy: string }): ReactNode {
  if (value.omittedBytes === 0) return null;
  return (
    <Text size="sm" c="dimmed">
      The last {size(value.omittedBytes)} are not shown. {remedy}
    </Text>
  );
}

function Bytes({ value, offset }: { value: Excerpt; offset: number }): ReactNode {
  const [format, setFormat] = useState('Text');
  return (
    <>
      <SegmentedControl
        aria-label="Format"
        size="xs"
        w="fit-content"
        data={['Text', 'Hex']}
        value={format}
        onChange={setFormat}
      />
      <Block key={offset}>
        {format === 'Hex' ? (
          hexDump(unescapeBytes(value.text), offset)
        ) : (
          <ExcerptText text={value.text} />
        )}
      </Block>
      <Truncation value={value} remedy="Further pages require permission to run GETRANGE." />
    </>
  );
}

function Elements({ columns, rows, omitted }: ElementTable): ReactNode {
  if (rows.length === 0) return <Remark>no elements</Remark>;
  return (
    <>
      <div role="group" aria-label="Elements" tabIndex={0} className={classes.value}>
        <Table stickyHeader verticalSpacing={6}>
          <Table.Thead>
            <Table.Tr>
              {columns.map((column) => (
                <Table.Th key={column} miw={column === 'ID' ? 170 : 110}>
                  {column}
                </Table.Th>
              ))}
            </Table.Tr>
          </Table.Thead>
          <Table.Tbody style={{ verticalAlign: 'top' }}>
            {rows.map((row, rowAt) => (
              <Table.Tr key={rowAt}>
                {columns.map((column, at) => (
                  <Table.Td key={column}>
                    {at < row.length ? <CollapsedText {...row[at]} /> : <Remark>not read</Remark>}
                  </Table.Td>
                ))}
              </Table.Tr>
            ))}
          </Table.Tbody>
        </Table>
      </div>
      {omitted > 0 && (
        <Alert color="yellow">This page is too large, so it omits {countOf(omitted, 'row')}.</Alert>
      )}
    </>
  );
}
