import type { ComponentChildren, VNode } from 'preact';
import type { Ensemble } from '../../admin/http/api-types.ts';
import type { Problem } from '../../problems/problem.ts';
import { useResource } from '../resource.ts';
import { Badge, Card } from '../ui/parts.tsx';

type Reason = Ensemble['reasons'][number];

/** The catalogue marks code with backticks. */
function withCode(text: string): ComponentChildren {
  return text.split('`').map((part, i) => (i % 2 === 0 ? part : <code key={part}>{part}</code>));
}

function Entry({ problem }: { problem: Problem }): VNode {
  const quoted = (texts: readonly string[]): string => texts.map((one) => `\`${one}\``).join(', ');
  const facts = {
    'Clients see': problem.clients,
    'Likely causes': problem.causes,
    Alerts: quoted(problem.alerts),
    'Log messages': quoted(problem.logs),
    Manual: quoted(problem.see),
  };
  return (
    <>
      <ol>
        {problem.steps.map((step) => (
          <li key={step}>{withCode(step)}</li>
        ))}
      </ol>
      {Object.entries(facts)
        .filter(([, text]) => text !== '')
        .map(([name, text]) => (
          <p key={name}>
            <b>{name}:</b> {withCode(text)}
          </p>
        ))}
    </>
  );
}

/** This server's reasons, each with its entry in the catalogue. */
export function Problems({ reasons }: { reasons: readonly Reason[] }): VNode {
  const catalogue = useResource('problems', () => import('../../problems/catalogue.ts'), {}).value;
  return (
    <Card title="Problems">
      {reasons.map(({ code, severity, message, advice }) => {
        // A page that outlives an upgrade may lack the entry, or be unable to load the catalogue.
        const [problem] = catalogue?.problemsNamed(code) ?? [];
        return (
          <details key={code} class="problem">
            <summary>
              <Badge tone={severity === 'warning' ? 'warning' : 'neutral'}>{code}</Badge> {message}
            </summary>
            {problem === undefined ? <p>{advice}</p> : <Entry problem={problem} />}
          </details>
        );
      })}
    </Card>
  );
}
