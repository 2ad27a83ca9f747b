/** What an alert is, for who is woken by it: the rule for Prometheus, and the page that says what to do. */

export interface Alert {
  /** Begins with `Holdfast`; also the title of its chapter in docs/ALERTS.md. */
  readonly name: string;
  /** critical: clients feel it, or will within hours. warning: it can wait for the morning. */
  readonly severity: 'critical' | 'warning';
  /** Prometheus' duration: how long it has to be so. */
  readonly for: string;
  /** PromQL. What it gives has the labels that the texts name, and none that change with a restart. */
  readonly expression: string;
  /** One line, which says what is wrong with what. A template of Prometheus. */
  readonly summary: string;
  /** What that means for clients, and what to do first. A template, too. */
  readonly description: string;
  readonly runbook: Runbook;
  /** It tells of the operator that is installed with the rule, and needs that one's metrics. */
  readonly ofOperator?: true;
}

/** Paragraphs and lists of Markdown. */
export interface Runbook {
  readonly means: string;
  readonly look: readonly string[];
  readonly act: readonly string[];
  readonly leave: string;
}
