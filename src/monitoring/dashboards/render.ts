/** Renders dashboards as Grafana JSON, in schema version 39 (Grafana 11 and later; Grafana 10 can also read it). */
import type {
  Column,
  Dashboard,
  Graph,
  Levels,
  Display,
  Annotation,
  Panel,
  Query,
  Row,
  Table,
  Variable,
  ValueText,
  ValueMappings,
} from './dashboard.ts';

const SOURCE = { type: 'prometheus', uid: '${datasource}' };
const UNKNOWN: ValueText = ['no data', 'gray'];
const EMPTY: ValueText = ['–', 'transparent'];
const COLUMNS = 24;
const HEIGHTS = { stat: 4, graph: 8, bands: 8, table: 7 };

export function renderDashboard(dashboard: Dashboard): string {
  const json = {
    uid: dashboard.uid,
    title: dashboard.title,
    description: dashboard.description,
    tags: ['holdfast'],
    schemaVersion: 39,
    editable: false,
    graphTooltip: 1,
    refresh: '30s',
    time: { from: 'now-1h', to: 'now' },
    timezone: 'browser',
    annotations: { list: (dashboard.annotations ?? []).map(annotation) },
    links: dashboard.links.map((link) => ({
      type: 'link',
      icon: 'dashboard',
      keepTime: true,
      includeVars: false,
      asDropdown: false,
      targetBlank: false,
      tags: [],
      tooltip: '',
      ...link,
    })),
    templating: { list: [dataSource(), ...dashboard.variables.map(variable)] },
    panels: layOut(dashboard.rows),
  };
  return `${JSON.stringify(json, null, 1)}\n`;
}

function dataSource(): object {
  return {
    type: 'datasource',
    name: 'datasource',
    label: 'Data source',
    query: 'prometheus',
    refresh: 1,
    hide: 0,
    regex: '',
  };
}

function variable({ name, label, query, multiple }: Variable): object {
  return {
    type: 'query',
    name,
    label,
    datasource: SOURCE,
    query,
    // Refresh when the time range changes, and sort alphabetically.
    refresh: 2,
    sort: 1,
    hide: 0,
    regex: '',
    ...(multiple
      ? { multi: true, includeAll: true, allValue: '.+', current: { text: 'All', value: '$__all' } }
      : {}),
  };
}

function annotation({ name, query, text }: Annotation): object {
  return {
    name,
    datasource: SOURCE,
    enable: true,
    iconColor: 'purple',
    expr: query,
    step: '1m',
    titleFormat: text,
  };
}

/** Lays out the panels from left to right below the title of their row. */
function layOut(rows: readonly Row[]): object[] {
  const all: object[] = [];
  const addPanel = (panel: object, x: number, y: number, w: number, h: number): void => {
    all.push({ id: all.length + 1, ...panel, gridPos: { x, y, w, h } });
  };
  let y = 0;
  for (const { title, panels } of rows) {
    addPanel({ type: 'row', title, collapsed: false, panels: [] }, 0, y, COLUMNS, 1);
    y += 1;
    let x = 0;
    let tallest = 0;
    for (const panel of panels) {
      const height = (panel.kind === 'table' ? panel.height : undefined) ?? HEIGHTS[panel.kind];
      if (x + panel.width > COLUMNS) {
        y += tallest;
        x = 0;
        tallest = 0;
      }
      addPanel(rendered(panel), x, y, panel.width, height);
      x += panel.width;
      tallest = Math.max(tallest, height);
    }
    y += tallest;
  }
  return all;
}

function rendered(panel: Panel): object {
  const { title, description } = panel;
  const common = { title, description, datasource: SOURCE };
  switch (panel.kind) {
    case 'stat':
      return {
        ...common,
        type: 'stat',
        targets: [target({ query: panel.query, name: title }, 0, { instant: true })],
        fieldConfig: { defaults: display({ none: UNKNOWN, ...panel }), overrides: [] },
        options: {
          colorMode: 'background',
          graphMode: 'none',
          textMode: 'value',
          reduceOptions: { calcs: ['lastNotNull'], fields: '', values: false },
        },
      };
    case 'graph':
      return {
        ...common,
        type: 'timeseries',
        targets: panel.queries.map((query, index) =>
          target(query, index, { range: true, ...minInterval(panel) }),
        ),
        fieldConfig: {
          defaults: { ...display(panel), ...lines(panel.levels, panel.max) },
          overrides: [],
        },
        options: {
          legend: { displayMode: 'list', placement: 'bottom', showLegend: true, calcs: [] },
          tooltip: { mode: 'multi', sort: 'desc' },
        },
      };
    case 'bands':
      return {
        ...common,
        type: 'state-timeline',
        targets: panel.queries.map((query, index) => target(query, index, { range: true })),
        fieldConfig: {
          defaults: {
            ...display(panel),
            // With threshold colors, Grafana shows merged values as threshold ranges and ignores the mappings.
            color: { mode: 'fixed', fixedColor: 'gray' },
            custom: { fillOpacity: 80, lineWidth: 0 },
          },
          overrides: [],
        },
        options: {
          mergeValues: true,
          showValue: 'auto',
          rowHeight: 0.9,
          legend: { displayMode: 'list', placement: 'bottom', showLegend: true, calcs: [] },
          tooltip: { mode: 'single', sort: 'none' },
        },
      };
    default:
      return { ...common, type: 'table', ...table(panel) };
  }
}

function target({ query, name }: Query, index: number, kind: object): object {
  return { refId: refId(index), datasource: SOURCE, expr: query, legendFormat: name, ...kind };
}

/** Sets the minimum interval, so that rate windows span several scrapes. */
function minInterval({ interval }: Graph): object {
  return interval === undefined ? {} : { interval };
}

function refId(index: number): string {
  return String.fromCharCode(65 + index);
}

function lines(levels: Levels | undefined, max: number | undefined): object {
  return {
    color: { mode: 'palette-classic' },
    min: 0,
    ...(max === undefined ? {} : { max }),
    custom: {
      fillOpacity: 10,
      showPoints: 'never',
      thresholdsStyle: { mode: levels === undefined ? 'off' : 'dashed' },
    },
  };
}

function display({
  unit,
  decimals,
  levels,
  valueMappings,
  none,
}: Display): Record<string, unknown> {
  return {
    unit,
    ...(decimals === undefined ? {} : { decimals }),
    color: { mode: 'thresholds' },
    thresholds: { mode: 'absolute', steps: steps(levels ?? ['transparent']) },
    mappings: [
      ...(valueMappings === undefined ? [] : [mapping(valueMappings)]),
      ...(none === undefined ? [] : [{ type: 'special', options: noDataMapping(none) }]),
    ],
  };
}

function noDataMapping([text, color]: ValueText): object {
  return { match: 'null+nan', result: { text, color } };
}

function steps([first, ...others]: Levels): object[] {
  return [{ value: null, color: first }, ...others.map(([value, color]) => ({ value, color }))];
}

function mapping(words: ValueMappings): object {
  const options = Object.entries(words).map(([value, [text, color]], index) => [
    value,
    { text, color, index },
  ]);
  return { type: 'value', options: Object.fromEntries(options) as object };
}

/** One instant query for each column, joined by their labels. */
function table({ labels, columns, sortBy, link }: Table): object {
  const values = columns.map((_, at) => (columns.length === 1 ? 'Value' : `Value #${refId(at)}`));
  const hidden = ['Time', ...values.filter((_, index) => columns[index].shows !== undefined)];
  const headings = columns.map(({ heading, shows }, index) => [shows ?? values[index], heading]);
  const renameByName = { ...labels, ...(Object.fromEntries(headings) as object) };
  const order = Object.keys(renameByName).map((name, index) => [name, index]);
  const [firstLabel] = Object.values(labels);
  return {
    targets: columns.map(({ query, heading }, index) =>
      target({ query, name: heading }, index, { instant: true, format: 'table' }),
    ),
    transformations: [
      // Grafana merges only frames that share a field. An empty result has no labels, so `Time` must still exist here.
      { id: 'merge', options: {} },
      {
        id: 'organize',
        options: {
          excludeByName: Object.fromEntries(hidden.map((name) => [name, true])) as object,
          indexByName: Object.fromEntries(order) as object,
          renameByName,
        },
      },
    ],
    fieldConfig: {
      defaults: { unit: 'string', custom: { align: 'left', cellOptions: { type: 'auto' } } },
      overrides: [
        ...columns.map(override),
        ...(link === undefined
          ? []
          : [{ matcher: byName(firstLabel), properties: [{ id: 'links', value: [link] }] }]),
      ],
    },
    options: {
      showHeader: true,
      sortBy: sortBy === undefined ? [] : [{ displayName: sortBy, desc: false }],
    },
  };
}

function override(column: Column): object {
  const colored = column.valueMappings !== undefined || column.levels !== undefined;
  const cellOptions = colored ? { type: 'color-background', mode: 'basic' } : { type: 'auto' };
  const properties = Object.entries(display({ none: EMPTY, ...column })).map(([id, value]) => ({
    id,
    value,
  }));
  return {
    matcher: byName(column.heading),
    properties: [...properties, { id: 'custom.cellOptions', value: cellOptions }],
  };
}

function byName(heading: string): object {
  return { id: 'byName', options: heading };
}
