/** Checks conventions that apply to every source file, and that generated files are up to date. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { renderArchiverMetrics } from '#backup/archiver/generate.ts';
import { generatedFiles as alertFiles } from '#monitoring/alerts/generate.ts';
import { DASHBOARDS } from '#monitoring/dashboards/all.ts';
import { renderDashboard } from '#monitoring/dashboards/render.ts';
import { renderMetrics } from '#node/admin/metrics/registry.ts';
import { renderOptions } from '#protocol/config/arguments.ts';
import { renderMetrics as renderOperatorMetrics } from '#operator/runtime/metrics.ts';
import { renderReplicatorMetrics } from '#replicator/runtime/generate.ts';
import { REPOSITORY_FILES, ROOT } from '../tiers/test-files.ts';

const sources = REPOSITORY_FILES.filter((file) =>
  /^(?:src|test|bench|tools)\/.*\.tsx?$/.test(file),
);
const productSources = sources.filter((file) => file.startsWith('src/'));

function read(file: string): string {
  return readFileSync(join(ROOT, file), 'utf8');
}

test('the options reference is up to date (npm run generate)', () => {
  expect(read('docs/reference/options.md')).toBe(renderOptions());
});

test('the member metrics reference is up to date (npm run generate)', () => {
  expect(read('docs/reference/metrics.md')).toBe(renderMetrics());
});

test('the operator metrics reference is up to date (npm run generate)', () => {
  expect(read('docs/reference/operator-metrics.md')).toBe(renderOperatorMetrics());
});

test('the archiver metrics reference is up to date (npm run generate)', () => {
  expect(read('docs/reference/archiver-metrics.md')).toBe(renderArchiverMetrics());
  expect(read('docs/reference/replicator-metrics.md')).toBe(renderReplicatorMetrics());
});

test("docs/ALERTS.md and the chart's alert rules are up to date (npm run generate)", () => {
  for (const [file, text] of alertFiles()) expect(read(file)).toBe(text);
});

test("the chart's dashboards are up to date (npm run generate)", () => {
  const folder = 'charts/holdfast/files/dashboards';
  const files = DASHBOARDS.map(({ uid }) => `${folder}/${uid}.json`);
  expect(REPOSITORY_FILES.filter((file) => file.startsWith(folder))).toEqual(files.toSorted());
  expect(files.map(read)).toEqual(DASHBOARDS.map(renderDashboard));
});

test('every source file starts with a header comment', () => {
  const bare = sources
    .filter((file) => !file.endsWith('.test.ts'))
    .filter((file) => !/^(?:\/\*\*|\/\/)/.test(read(file)));
  expect(bare).toEqual([]);
});

test('no file has a to-do marker or a focused or placeholder test', () => {
  const marks = /\b(?:TODO|FIXME|XXX)\b|\b(?:it|test|describe)\.(?:only|todo)\b/;
  const self = 'test/tidy/files.test.ts';
  expect(sources.filter((file) => file !== self && marks.test(read(file)))).toEqual([]);
});

test('no file is named utils, helpers, common or types', () => {
  const utilityFiles = productSources.filter((file) =>
    /\/(?:utils?|helpers?|common|types)\.ts$/.test(file),
  );
  expect(utilityFiles).toEqual([]);
});

test('no folder outside commands has more than 21 source files', () => {
  const files = productSources.filter((file) => !/\.test\.ts$|^src\/engine\/commands\//.test(file));
  const folders = [...Map.groupBy(files, (file) => dirname(file))];
  expect(folders.filter(([, inside]) => inside.length > 21).map(([folder]) => folder)).toEqual([]);
});

test('every Markdown file has one title', () => {
  const files = REPOSITORY_FILES.filter((file) => file.endsWith('.md'));
  const untitled = files.filter((file) => (read(file).match(/^# /gm) ?? []).length !== 1);
  expect(untitled.filter((file) => !hasCodeTitle(file))).toEqual([]);
});

/** Checks for exactly one title outside code blocks, in which a `# comment` looks like a title. */
function hasCodeTitle(file: string): boolean {
  const outside = read(file).replace(/^```[\s\S]*?^```/gm, '');
  return (outside.match(/^# /gm) ?? []).length === 1;
}
