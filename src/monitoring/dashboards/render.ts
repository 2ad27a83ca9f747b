/** Renders dashboards as Grafana JSON, in schema version 39 (Grafana 11 and later; Grafana 10 can also read it). */
import type {
  Column,
  Dashboard,
  Graph,
  Levels,
  Look,
  Mark,
  Panel,
  Query,
  Row,
  Table,
  Variable,
  Word,
  Words,
} from './dashboard.ts';

const SOURCE = { type: 'prometheus', uid: '${datasource}' };
const UNKNOWN: Word = ['no data', 'gray'];
const EMPTY: Word = ['–', 'transparent'];
const COLUMNS = 24;
const HEIGHTS = { figure: 4, graph: 8, bands: 8, table: 7 };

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
    annotations: { list: (dashboard.marks ?? []).map(annotation) },
    links: dashboard.links.map((link) => ({
      type: 'link',
      icon: 'dashboard',
      keepTime: true,
      includeVars: false,
      asDropdown: false,
      targetBlank: false,
      tags: [],
      ...link,
    })),
    templating: { list: [dataSource(), ...dashboard.variables.map(variable)] },
    panels: placed(dashboard.rows),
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
    current: {},
  };
}

function variable({ name, label, query, several }: Variable): object {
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
    current: {},
    ...(several
      ? { multi: true, includeAll: true, allValue: '.+', current: { text: 'All', value: '$__all' } }
      : {}),
  };
}

function annotation({ name, query, text }: Mark): object {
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
function placed(rows: readonly Row[]): object[] {
  const all: object[] = [];
  const place = (panel: object, x: number, y: number, w: number, h: number): void => {
    all.push({ id: all.length + 1, ...panel, gridPos: { x, y, w, h } });
  };
  let y = 0;
  for (const { title, panels } of rows) {
    place({ type: 'row', title, collapsed: false, panels: [] }, 0, y, COLUMNS, 1);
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
      place(rendered(panel), x, y, panel.width, height);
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
    case 'figure':
      return {
        ...common,
        type: 'stat',
        targets: [target({ query: panel.query, name: title }, 0, { instant: true })],
        fieldConfig: { defaults: look({ none: UNKNOWN, ...panel }), overrides: [] },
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
          target(query, index, { range: true, ...pace(panel) }),
        ),
        fieldConfig: {
          defaults: { ...look(panel), ...lines(panel.levels, panel.max) },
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
          defaults: { ...look(panel), custom: { fillOpacity: 80, lineWidth: 0 } },
          overrides: [],
        },
        options: {
          mergeValues: true,
          showValue: 'auto',
          rowHeight: 0.9,
          legend: { displayMode: 'list', placement: 'bottom', showLegend: true },
          tooltip: { mode: 'single' },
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
function pace({ interval }: Graph): object {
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

function look({ unit, decimals, levels, words, none }: Look): Record<string, unknown> {
  return {
    unit,
    ...(decimals === undefined ? {} : { decimals }),
    color: { mode: 'thresholds' },
    thresholds: { mode: 'absolute', steps: steps(levels ?? ['transparent']) },
    mappings: [
      ...(words === undefined ? [] : [mapping(words)]),
      ...(none === undefined ? [] : [{ type: 'special', options: nothing(none) }]),
    ],
  };
}

function nothing([text, color]: Word): object {
  return { match: 'null+nan', result: { text, color } };
}

function steps([first, ...others]: Levels): object[] {
  return [{ value: null, color: first }, ...others.map(([value, color]) => ({ value, color }))];
}

function mapping(words: Words): object {
  const options = Object.entries(words).map(([value, [text, color]], index) => [
    value,
    { text, color, index },
  ]);
  return { type: 'value', options: Object.fromEntries(options) as object };
}

/** One instant query for each column, joined by their labels. */
function table({ labels, columns, leastFirst, link }: Table): object {
  const values = columns.map((_, at) => (columns.length === 1 ? 'Value' : `Value #${refId(at)}`));
  const hidden = values.filter((_, index) => columns[index].shows !== undefined);
  const headings = columns.map(({ heading, shows }, index) => [shows ?? values[index], heading]);
  const renameByName = { ...labels, ...(Object.fromEntries(headings) as object) };
  const order = Object.keys(renameByName).map((name, index) => [name, index]);
  const [firstLabel] = Object.values(labels);
  return {
    targets: columns.map(({ query, heading }, index) =>
      target({ query, name: heading }, index, { instant: true, format: 'table' }),
    ),
    transformations: [
      // Drop the timestamps, so that results from slightly different times merge into one row.
      { id: 'filterFieldsByName', options: { exclude: { names: ['Time'] } } },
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
      sortBy: leastFirst === undefined ? [] : [{ displayName: leastFirst, desc: false }],
    },
  };
}

function override(column: Column): object {
  const colored = column.words !== undefined || column.levels !== undefined;
  const cellOptions = colored ? { type: 'color-background', mode: 'basic' } : { type: 'auto' };
  const properties = Object.entries(look({ none: EMPTY, ...column })).map(([id, value]) => ({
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
