import { readFileSync } from 'node:fs';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { readCommandLine, SUBCOMMANDS } from './command-line.ts';
import { formsOf, helpText } from './help.ts';
import { REFERENCE_PATH, renderReference } from './reference.ts';

// Help lines are longest with the name of the kubectl plugin.
beforeEach(() => {
  vi.stubEnv('HOLDFAST_CALLED', 'kubectl holdfast');
});

afterEach(() => {
  vi.unstubAllEnvs();
});

const NAMES = [...SUBCOMMANDS.keys()];
const FORMS = [...SUBCOMMANDS].flatMap(([name, subcommand]) =>
  formsOf(subcommand).map((form) => ({ name, form })),
);

function linesOf(topic: string): string[] {
  return helpText(SUBCOMMANDS, topic).trimEnd().split('\n');
}

test('the top-level help lists every subcommand in at most 24 lines', () => {
  const lines = linesOf('');
  expect(lines.length).toBeLessThanOrEqual(24);
  const isListed = (name: string): boolean =>
    lines.some((line) => new RegExp(`^  ${name} |^[\\w ]+:.* ${name}(?:,|$)`).test(line));
  expect(NAMES.filter((name) => !isListed(name))).toEqual([]);
});

test.each(['', ...NAMES])('the help for "%s" fits in 80 columns', (topic) => {
  expect(linesOf(topic).filter((line) => line.length > 80)).toEqual([]);
});

test.each(NAMES)('--help, -h and help select the help of %s instead of running it', (name) => {
  for (const args of [
    [name, '--help'],
    [name, 'shop', '-h'],
    ['help', name],
  ]) {
    expect(readCommandLine(args)).toEqual({ wants: 'help', topic: name });
  }
});

test('--help after -- is an operand', () => {
  expect(readCommandLine(['connect', 'shop', '--', '--help'])).toMatchObject({
    operands: ['shop', '--help'],
  });
});

test.each(FORMS)(
  'the help of $form.synopsis has its description, flags, defaults and examples',
  ({ name, form }) => {
    const text = helpText(SUBCOMMANDS, name).replaceAll(/\s+/g, ' ');
    const expected = [
      `Usage: kubectl holdfast ${form.synopsis}`,
      ...form.description,
      ...Object.entries(form.options).map(([long, flag]) =>
        flag.type === 'string'
          ? `--${long} ${flag.value} ${flag.help} Default: ${flag.fallback}.`
          : `--${long} ${flag.help} Default: off.`,
      ),
      ...form.examples.map((example) => `kubectl holdfast ${example}`),
    ];
    for (const part of expected) expect(text).toContain(part.replaceAll('`', ''));
    expect(form.description).not.toEqual([]);
  },
);

test.each(FORMS)('the examples of $form.synopsis parse as that form', ({ form }) => {
  expect(form.examples).not.toEqual([]);
  for (const example of form.examples) expect(readCommandLine(example.split(' ')).wants).toBe(form);
});

test('docs/reference/cli.md is current (run npm run generate)', () => {
  expect(readFileSync(REFERENCE_PATH, 'utf8')).toBe(renderReference());
});
