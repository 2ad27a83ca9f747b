/**
 * What a dashboard is here: rows of panels, each with what it asks and how its answer reads. `render.ts` makes
 * Grafana's JSON of it. Everything has a title, a description and a unit; the tests run every query.
 */

export interface Dashboard {
  /** Its address in Grafana, for good. */
  readonly uid: string;
  readonly title: string;
  readonly description: string;
  readonly variables: readonly Variable[];
  /** Moments that are marked in every graph. */
  readonly marks?: readonly Mark[];
  readonly links: readonly Link[];
  readonly rows: readonly Row[];
}

/** A choice at the top: the values that a label has. */
export interface Variable {
  readonly name: string;
  readonly label: string;
  readonly query: string;
  /** May several be chosen, and all? */
  readonly several: boolean;
}

export interface Mark {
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

interface PanelBase extends Look {
  readonly title: string;
  readonly description: string;
  /** Of 24 columns. */
  readonly width: number;
}

/** How values read. */
export interface Look {
  /** An id of Grafana's units. */
  readonly unit: string;
  readonly decimals?: number;
  /** Colors from a value on; below the first it is green, without any it says nothing. */
  readonly levels?: Levels;
  /** What single values mean. */
  readonly words?: Words;
  /** What is said where there is no value; without a color of its own it would have that of 0. */
  readonly none?: Word;
}

export type Color = 'green' | 'orange' | 'red' | 'blue' | 'purple' | 'gray' | 'transparent';

/** The color below the first step, then steps upwards. */
export type Levels = readonly [Color, ...(readonly [from: number, color: Color])[]];

export type Word = readonly [text: string, color: Color];
export type Words = Readonly<Record<number, Word>>;

export interface Query {
  readonly query: string;
  /** The name of a series; `{{label}}` is filled in by Grafana. */
  readonly name: string;
}

/** One value, large. */
export interface Figure extends PanelBase {
  readonly kind: 'figure';
  readonly query: string;
}

/** Lines over time. */
export interface Graph extends PanelBase {
  readonly kind: 'graph';
  readonly queries: readonly Query[];
  readonly max?: number;
  /** How often its metrics are scraped, where that is not the usual. */
  readonly interval?: string;
}

/** A colored band for each series, whose words say what it was when. */
export interface Bands extends PanelBase {
  readonly kind: 'bands';
  readonly queries: readonly Query[];
}

/** A line for each thing, and what is known of it now. */
export interface Table extends Omit<PanelBase, keyof Look> {
  readonly kind: 'table';
  /** Labels by which the columns belong together, with their headings. */
  readonly labels: Readonly<Record<string, string>>;
  readonly columns: readonly Column[];
  /** Heading of the column whose least value stands on top. */
  readonly leastFirst?: string;
  /** Where the first label leads. */
  readonly link?: Link;
  readonly height?: number;
}

export interface Column extends Look {
  readonly heading: string;
  readonly query: string;
  /** Shows this label of the answer rather than its value. */
  readonly shows?: string;
}

export type Panel = Figure | Graph | Bands | Table;
