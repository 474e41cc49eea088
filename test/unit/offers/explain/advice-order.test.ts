import { expect, it } from 'vitest';
import { res } from '../fixtures.js';
import { constraints, ExplainCluster } from './plant.js';

it('advises a framework without offers on the reason that blocks the most agents', () => {
  const cluster = new ExplainCluster();
  for (const id of ['a', 'b', 'c']) cluster.agent(id, 'cpus:4;mem:4096');
  cluster.framework('hoarder', ['ops']).allocate();
  cluster.agent('d', 'cpus:4;mem:4096').quota('ml', { cpus: 4, mem: 4096 }).framework('f', ['eng']);
  const { firstStep, reasons } = cluster.ask({ frameworkId: 'f' });
  expect(reasons.map(({ agents, code }) => [code, agents])).toEqual([
    ['OFFERED', 3],
    ['HEADROOM', 1],
  ]);
  expect(firstStep).toMatch(/^Wait/);
});

it.each([
  ['cpus(ml):4;mem:4096', 'RESERVED'],
  ['cpus:1;mem:4096', 'TOO_SMALL'],
])('advises on the only agent that matches the constraints, which has %s', (resources, code) => {
  const cluster = new ExplainCluster();
  for (const id of ['a', 'b', 'c']) cluster.agent(id, 'cpus:4;mem:4096');
  cluster.agent('d', resources);
  const { findings, reasons } = cluster.ask({ wanted: res('cpus:2'), constraints: constraints('hostname=d.example') });
  expect(reasons.map((reason) => reason.code)).toEqual([code, 'CONSTRAINT']);
  expect(findings[0]?.agentId).toBe('d');
});
