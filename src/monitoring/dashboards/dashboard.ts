/**
 * Declares the types that describe a dashboard: rows of panels, each with its queries and display settings. `render.ts`
 * converts them to Grafana's JSON. Every panel has a title, a description and a unit, and the tests run every query.
 */

export interface Dashboard {
  /** The dashboard's ID in Grafana URLs. It must never change. */
  readonly uid: string;
  readonly title: string;
  readonly description: string;
  readonly variables: readonly Variable[];
  /** Annotations that are shown in every graph. */
  readonly annotations?: readonly Annotation[];
  readonly links: readonly Link[];
  readonly rows: readonly Row[];
}

/** A dashboard variable that selects among the values of a label. */
export interface Variable {
  readonly name: string;
  readonly label: string;
  readonly query: string;
  /** Whether the user can select several values, or all. */
  readonly multiple: boolean;
}

export interface Annotation {
  readonly name: string;
  readonly query: string;
  readonly text: string;
}

export interface Link {
  readonly title: string;
  readonly url: string;
}

export interface Row {
  readonly title: string;
  readonly panels: readonly Panel[];
}

interface PanelBase extends Display {
  readonly title: string;
  readonly description: string;
  /** The width in columns of the 24-column grid. */
  readonly width: number;
}

/** The display settings of a value. */
export interface Display {
  /** A Grafana unit ID. */
  readonly unit: string;
  readonly decimals?: number;
  /** Color thresholds. Without them, the value is not colored. */
  readonly levels?: Levels;
  /** Value mappings: the text and color to show for specific values. */
  readonly valueMappings?: ValueMappings;
  /** The text and color to show if there is no data. Without its own color, it would get the color of 0. */
  readonly none?: ValueText;
}

export type Color = 'green' | 'orange' | 'red' | 'blue' | 'purple' | 'gray' | 'transparent';

/** The base color, followed by thresholds in ascending order. */
export type Levels = readonly [Color, ...(readonly [from: number, color: Color])[]];

export type ValueText = readonly [text: string, color: Color];
export type ValueMappings = Readonly<Record<number, ValueText>>;

export interface Query {
  readonly query: string;
  /** The legend of a series. Grafana substitutes `{{label}}`. */
  readonly name: string;
}

/** A stat panel, which shows one large value. */
export interface Stat extends PanelBase {
  readonly kind: 'stat';
  readonly query: string;
}

/** A time series panel. */
export interface Graph extends PanelBase {
  readonly kind: 'graph';
  readonly queries: readonly Query[];
  readonly max?: number;
  /** The scrape interval of its metrics, if it differs from the default. */
  readonly interval?: string;
}

/** A state timeline panel, which shows one colored band for each series. */
export interface StateTimeline extends Omit<PanelBase, 'levels'> {
  readonly kind: 'bands';
  readonly queries: readonly Query[];
}

/** A table panel with one row for each object and its current values. */
export interface Table extends Omit<PanelBase, keyof Display> {
  readonly kind: 'table';
  /** The labels that join the columns, with their headings. */
  readonly labels: Readonly<Record<string, string>>;
  readonly columns: readonly Column[];
  /** The heading of the column to sort by, in ascending order. */
  readonly sortBy?: string;
  /** The link on the cells of the first label. */
  readonly link?: Link;
  readonly height?: number;
}

export interface Column extends Display {
  readonly heading: string;
  readonly query: string;
  /** Shows this label of the query result instead of its value. */
  readonly shows?: string;
}

export type Panel = Stat | Graph | StateTimeline | Table;
