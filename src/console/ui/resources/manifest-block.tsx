/** Shows a manifest for copying, with a warning if parts of it are redacted. */
import { Alert, Stack } from '@mantine/core';
import type { ReactNode } from 'react';
import { CodeBlock } from '#console/ui/components/code-block.tsx';
import { REDACTED } from '#management/model/redact.ts';

export function ManifestBlock({ yaml }: { yaml: string }): ReactNode {
  return (
    <Stack gap="sm">
      {yaml.includes(REDACTED) && (
        <Alert color="yellow" role="note" p="sm">
          Values that may be secret appear as {REDACTED}. The console keeps the real values. If you
          copy the YAML, fill them in.
        </Alert>
      )}
      <CodeBlock title="YAML" code={yaml} />
    </Stack>
  );
}
