/** Checks the rendered panels against the rules by which Grafana ignores a setting without an error. */
import { expect, test } from 'vitest';
import { DASHBOARDS } from './all.ts';
import { renderDashboard } from './render.ts';

interface FieldConfig {
  readonly unit?: string;
  readonly color?: { readonly mode: string };
  readonly mappings?: readonly unknown[];
  readonly thresholds?: { readonly steps: readonly { readonly value: number | null }[] };
  readonly custom?: { readonly thresholdsStyle?: { readonly mode: string } };
}

interface Panel {
  readonly type: string;
  readonly title: string;
  readonly targets: readonly {
    readonly instant?: boolean;
    readonly range?: boolean;
    readonly format?: string;
  }[];
  readonly options: { readonly sortBy?: readonly { readonly displayName: string }[] };
  readonly transformations: readonly {
    readonly id: string;
    readonly options: { readonly renameByName?: Readonly<Record<string, string>> };
  }[];
  readonly fieldConfig: {
    readonly defaults: FieldConfig;
    readonly overrides: readonly {
      readonly matcher: { readonly options: string };
      readonly properties: readonly { readonly id: string; readonly value: unknown }[];
    }[];
  };
}

/** Grafana shows an unknown unit as a suffix. These IDs are in its list of value formats. */
const UNITS = ['none', 'string', 'short', 's', 'ops', 'bytes', 'Bps', 'percent', 'percentunit'];

const panels = Object.values(DASHBOARDS)
  .flatMap((board) => (JSON.parse(renderDashboard(board)) as { panels: Panel[] }).panels)
  .filter(({ type }) => type !== 'row');
const ofType = (wanted: string): Panel[] => panels.filter(({ type }) => type === wanted);

function configsOf({ fieldConfig: { defaults, overrides } }: Panel): readonly FieldConfig[] {
  const columns = overrides.map(({ properties }) =>
    Object.fromEntries(properties.map(({ id, value }) => [id, value])),
  );
  return [defaults, ...columns.map((column) => ({ ...defaults, ...column }))];
}

test('the dashboards keep their UIDs and use only the panel types that are checked here', () => {
  expect(
    Object.values(DASHBOARDS)
      .map(({ uid }) => uid)
      .toSorted(),
  ).toEqual(['holdfast-cluster', 'holdfast-operator', 'holdfast-overview']);
  expect(new Set(panels.map(({ type }) => type))).toEqual(
    new Set(['stat', 'timeseries', 'state-timeline', 'table']),
  );
});

test('every unit is known, and thresholds ascend from a base step', () => {
  for (const { unit, thresholds } of panels.flatMap(configsOf)) {
    expect(UNITS).toContain(unit);
    const [base = null, ...steps] = thresholds?.steps.map(({ value }) => value) ?? [];
    expect([base, ...steps]).toEqual([
      null,
      ...steps.toSorted((one, other) => Number(one) - Number(other)),
    ]);
  }
});

test.each(ofType('state-timeline'))(
  'the state timeline $title has no threshold colors, which would replace its mappings',
  ({ fieldConfig, targets }) => {
    expect(fieldConfig.defaults.color?.mode).toBe('fixed');
    expect(fieldConfig.defaults.mappings).toMatchObject([{ type: 'value' }]);
    for (const target of targets) expect(target.range).toBe(true);
  },
);

test('a stat maps missing data, which would otherwise get the color of the base threshold', () => {
  for (const { fieldConfig, targets } of ofType('stat')) {
    expect(fieldConfig.defaults.color?.mode).toBe('thresholds');
    expect(fieldConfig.defaults.mappings?.at(-1)).toMatchObject({ options: { match: 'null+nan' } });
    expect(targets).toMatchObject([{ instant: true }]);
  }
});

test('a time series draws the thresholds that it has', () => {
  for (const {
    fieldConfig: { defaults },
  } of ofType('timeseries')) {
    const hasLevels = (defaults.thresholds?.steps.length ?? 0) > 1;
    expect(defaults.custom?.thresholdsStyle?.mode).toBe(hasLevels ? 'dashed' : 'off');
  }
});

test.each(ofType('table'))(
  'the table $title merges before it hides Time, the only field that an empty result shares',
  ({ transformations, targets }) => {
    expect(transformations).toMatchObject([
      { id: 'merge' },
      { id: 'organize', options: { excludeByName: { Time: true } } },
    ]);
    for (const target of targets) expect(target).toMatchObject({ instant: true, format: 'table' });
  },
);

test.each(ofType('table'))(
  'the overrides and the order of the table $title name its columns',
  ({ transformations, fieldConfig, options }) => {
    const headings = transformations.flatMap((one) =>
      Object.values(one.options.renameByName ?? {}),
    );
    expect(new Set(headings).size).toBe(headings.length);
    for (const { matcher } of fieldConfig.overrides) expect(headings).toContain(matcher.options);
    for (const { displayName } of options.sortBy ?? []) expect(headings).toContain(displayName);
  },
);
