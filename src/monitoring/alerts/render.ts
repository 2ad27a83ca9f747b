/** Renders the alerts as a Prometheus rule file and as a runbook page. */
import type { Alert } from './alert.ts';
import { ARCHIVE_ALERTS } from './archive.ts';
import { CAPTURE_ALERTS } from './capture.ts';
import { FOLLOWING_ALERTS } from './following.ts';
import { MEMBER_ALERTS } from './members.ts';
import { OPERATOR_ALERTS } from './operator.ts';
import { TIERING_ALERTS } from './tiering.ts';

export const ALERTS: readonly Alert[] = [
  ...MEMBER_ALERTS,
  ...TIERING_ALERTS,
  ...CAPTURE_ALERTS,
  ...ARCHIVE_ALERTS,
  ...FOLLOWING_ALERTS,
  ...OPERATOR_ALERTS,
];

/** The runbook page, which has one section for each alert. */
const PAGE = 'docs/ALERTS.md';

type Texts = Readonly<Record<string, string>>;

/** An alerting rule in Prometheus' format. */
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

/** Returns the rule groups in the format shared by Prometheus rule files and the PrometheusRule resource. */
export function ruleGroups(alerts = ALERTS): { readonly groups: readonly RuleGroup[] } {
  const rulesOf = (ofOperator: boolean): readonly Rule[] =>
    alerts.filter((alert) => (alert.isOperatorAlert === true) === ofOperator).map(ruleOf);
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
    'The chart includes alert rules for the Prometheus Operator. Enable them with `metrics.prometheusRule.create: true`, together with `podMonitor` and `serviceMonitor`.',
    'Page on `critical` alerts: clients are affected now or within hours. `warning` alerts can wait for working hours.',
    '',
    'Alerts about a cluster have the labels `namespace` and `memorycluster`, and `shard` and `member` if they apply. The commands on this page omit',
    '`-n <namespace>`.',
    '',
    '| Alert | Severity | Fires after |',
    '|---|---|---|',
  ];
  for (const { name, severity, for: duration } of ALERTS) {
    lines.push(`| [${name}](#${name.toLowerCase()}) | ${severity} | ${duration} |`);
  }
  for (const { name, runbook } of ALERTS) {
    const { meaning, diagnose, fix, whenToIgnore } = runbook;
    lines.push(
      '',
      `## ${name}`,
      '',
      meaning,
      '',
      '**Diagnose:**',
      '',
      ...diagnose.map((line) => `- ${line}`),
    );
    lines.push(
      '',
      '**Fix:**',
      '',
      ...fix.map((line) => `- ${line}`),
      '',
      `**When to ignore:** ${whenToIgnore}`,
    );
  }
  return `${lines.join('\n')}\n`;
}
