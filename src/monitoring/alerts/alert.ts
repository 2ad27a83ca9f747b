/** Declares the type of an alert: its Prometheus rule and its runbook. */

export interface Alert {
  /** Starts with `Holdfast`. It is also the heading of the alert's section in docs/ALERTS.md. */
  readonly name: string;
  /** `critical`: clients are affected now or within hours. `warning`: the alert can wait for working hours. */
  readonly severity: 'critical' | 'warning';
  /** How long the expression must be true before the alert fires, as a Prometheus duration. */
  readonly for: string;
  /** PromQL. The result must have the labels that the texts use, and no label that changes with a restart. */
  readonly expression: string;
  /** One line that names the object and the fault, as a Prometheus template. */
  readonly summary: string;
  /** The impact on clients and the first step to take, as a Prometheus template. */
  readonly description: string;
  readonly runbook: Runbook;
  /** The alert is about the operator of the same Helm release, and requires that operator's metrics. */
  readonly isOperatorAlert?: true;
}

/** The sections of a runbook, in Markdown. */
export interface Runbook {
  readonly meaning: string;
  readonly diagnose: readonly string[];
  readonly fix: readonly string[];
  readonly whenToIgnore: string;
}
