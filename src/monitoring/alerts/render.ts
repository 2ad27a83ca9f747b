/** The alerts as a file of rules for Prometheus, and as the page for who is woken by them. */
import type { Alert } from './alert.ts';
import { MEMBER_ALERTS } from './members.ts';
import { OPERATOR_ALERTS } from './operator.ts';

export const ALERTS: readonly Alert[] = [...MEMBER_ALERTS, ...OPERATOR_ALERTS];

/** The page that has a chapter for each. */
const PAGE = 'docs/ALERTS.md';

type Texts = Readonly<Record<string, string>>;

/** As Prometheus has it. */
export interface Rule {
  readonly alert: string;
  readonly expr: string;
  readonly for: string;
  readonly labels: Texts;
  readonly annotations: Texts;
}

export interface RuleGroup {
  readonly name: string;
  readonly rules: readonly Rule[];
}

/** Groups of rules, in the form that both Prometheus and the kind PrometheusRule have. */
export function ruleGroups(alerts = ALERTS): { readonly groups: readonly RuleGroup[] } {
  const rulesOf = (ofOperator: boolean): readonly Rule[] =>
    alerts.filter((alert) => (alert.ofOperator === true) === ofOperator).map(ruleOf);
  return {
    groups: [
      { name: 'holdfast', rules: rulesOf(false) },
      { name: 'holdfast-operator', rules: rulesOf(true) },
    ],
  };
}

function ruleOf({ name, expression, severity, summary, description, ...rest }: Alert): Rule {
  return {
    alert: name,
    expr: expression,
    for: rest.for,
    labels: { severity },
    annotations: { summary, description, runbook: `${PAGE}#${name.toLowerCase()}` },
  };
}

export function renderAlerts(): string {
  const lines = [
    '# Alerts',
    '',
    '<!-- Written by `npm run generate` from src/monitoring/alerts. -->',
    '',
    'The chart brings rules for the Prometheus operator: `metrics.prometheusRule.create: true`, besides `podMonitor` and `serviceMonitor`.',
    '`critical` is worth waking somebody for: clients feel it, or will within hours. `warning` can wait for the morning.',
    '',
    'Each alert has the labels `namespace` and `memorycluster`, and where it is about one of them `shard` and `member`. Commands here leave out',
    '`-n <namespace>`.',
    '',
    '| alert | severity | after |',
    '|---|---|---|',
  ];
  for (const { name, severity, for: duration } of ALERTS) {
    lines.push(`| [${name}](#${name.toLowerCase()}) | ${severity} | ${duration} |`);
  }
  for (const { name, runbook } of ALERTS) {
    const { means, look, act, leave } = runbook;
    lines.push(
      '',
      `## ${name}`,
      '',
      means,
      '',
      '**Look:**',
      '',
      ...look.map((line) => `- ${line}`),
    );
    lines.push('', '**Do:**', '', ...act.map((line) => `- ${line}`), '', `**Leave it:** ${leave}`);
  }
  return `${lines.join('\n')}\n`;
}
